import assert from 'node:assert/strict';
import { test } from 'node:test';
import { withoutCredentials } from './credentials.ts';
import { describeGiven } from './errors.ts';
import { redactedMessage } from './thrown.ts';

test('K12: credentials are removed from URLs, and the rest stays', () => {
  for (const [text, cleaned] of [
    ['GET http://app:s3cret@db/x failed', 'GET http://…@db/x failed'],
    ['redis://:s3cret@[::1]:6379', 'redis://…@[::1]:6379'],
    ['https://s3cret@git/x.git', 'https://…@git/x.git'],
    ['https://s3cret==@git/x.git', 'https://…@git/x.git'],
    ['https://a#s3cret@git/x.git', 'https://…@git/x.git'],
    ['https://a#b=s3cret@git/x.git', 'https://…@git/x.git'],
    ['postgres://app:s3/cr@e#t@db/x', 'postgres://…@db/x'],
    ['postgres://me@srv:a@b/s3cret@db/x', 'postgres://…@db/x'],
    [String.raw`"https:\/\/app:s3cret@db\/x"`, String.raw`"https:\/\/…@db\/x"`],
    ['{"u":"https://h/?key=s3cret","error":"boom"}', '{"u":"https://h/?key=…","error":"boom"}'],
    ['postgres://app:correct horse staple@db/x', 'postgres://…@db/x'],
    [
      'http://app:2024/Spring@db or redis://:12 34@cache.example',
      'http://…@db or redis://…@cache.example',
    ],
    ['postgres://app:1.a?b=s3cret@db/x', 'postgres://…@db/x'],
    ['postgres://app:1-a?b=s3cret@db/x', 'postgres://…@db/x'],
    ['postgres://app:7)a?b=s3cret@db/x', 'postgres://…@db/x'],
    ['postgres://app:7;s3"cret@db/x', 'postgres://…@db/x'],
    ['postgres://app:7{s3cret/@db/x', 'postgres://…@db/x'],
    ['postgres://app:7?a=s3cret@db/x', 'postgres://…@db/x'],
    ['postgres://app:7/a! s3cret@db/x', 'postgres://…@db/x'],
    ['postgres://app://s3/cret@db/x', 'postgres://…@db/x'],
    ['postgres://app:7/a?s3cret@db/x', 'postgres://…@db/x'],
    ['postgres://app:p@ss?a=s3cret@db/x', 'postgres://…@db/x'],
    ['postgres://app:p@s/s=s3cret@db/x', 'postgres://…@db/x'],
    ['postgres://app:p@s/s?s3cret@db/x', 'postgres://…@db/x'],
    ['postgres://app:p@s/s?a=s3cret@db/x', 'postgres://…@db/x'],
    ['postgres://app:p@s"s@:s3cret@db/x', 'postgres://…@db/x'],
    ['postgres://app:p@s"s3cret@db/x', 'postgres://…@db/x'],
    ['{"u":"http://a:s3cret@h","to":"bob@x"}', '{"u":"http://…@h","to":"bob@x"}'],
    ['postgres://app:7&a b s3cret@db/x', 'postgres://…@db/x'],
    ['redis://app:pw@cache?password=P@s3cret', 'redis://…@'],
    ['redis://cache/0?password=P@s3cret', 'redis://cache/0?password=…'],
    ["https://h/?password=a's3cret&b=1", 'https://h/?password=…&b=1'],
    ['https://h/?password=a"s3cret&b=1', 'https://h/?password=…&b=1'],
    ['https://a?s3cret@git/x.git', 'https://…@git/x.git'],
    ['redis://app:12?ab@cache', 'redis://…@cache'],
    ['postgres://app:s3"cret@db/x', 'postgres://…@db/x'],
    ['amqp://a:s3cret@one,amqp://a:s3cret@two', 'amqp://…@one,amqp://…@two'],
    ['"http://h/p?deep=1&access_token=s3cret".', '"http://h/p?deep=1&access_token=…".'],
    ['http://h?X-Amz-Signature=s3cret&a=1', 'http://h?X-Amz-Signature=…&a=1'],
    ['jdbc:sqlserver://h;user=a;Password=s3cret;', 'jdbc:sqlserver://h;user=a;Password=…;'],
    [
      'a -----BEGIN EC PRIVATE KEY-----\ns3cret\n-----END EC PRIVATE KEY----- b',
      'a -----BEGIN EC PRIVATE KEY-----… b',
    ],
  ] as const) {
    assert.equal(withoutCredentials(text), cleaned);
  }
});

test('K12: a host is hidden if it cannot be told from a part of a password', () => {
  for (const [text, cleaned] of [
    ['redis://app:pw@cache/0?password=P@s3cret', 'redis://…@'],
    ['http://a:s3cret@h/?email=bob@example.com', 'http://…@example.com'],
    ['http://h:8080?email=bob@example.com', 'http://…@example.com'],
  ] as const) {
    assert.equal(withoutCredentials(text), cleaned);
  }
});

test('K12: the usual names of secret parameters are known', () => {
  const names =
    'pass passwd db_pwd sslpassphrase secret_key accessKey auth jwt code X-Amz-Credential';
  const prefixed =
    'db_pass dbPass license_key licenseKey x-auth url.sig auth_code otp_code passcode idJwt licensekey dbpass oauth password2 device_code appcode';
  for (const name of `${names} ${prefixed}`.split(' '))
    assert.equal(withoutCredentials(`https://h/?${name}=s3cret`), `https://h/?${name}=…`);
});

test('texts that only resemble credentials stay as they are', () => {
  for (const text of [
    'at file:///app/node_modules/@grpc/grpc-js/index.js:1:2',
    'http://registry:4873/@scope/name and mail to ops@example.com',
    'http://[::1]:8080/users/@me?page=2&monkeys=3',
    '{"url":"https://api.example.com","status":403,"user":"bob@example.com"}',
    'http://h:8080/x?page=1&email=bob@example.com',
    'http://h?email=bob@example.com',
    'redis://cache:6379 failed, ask ops@example.com',
    'GET http://h:8080/users: bob@example.com is unknown',
    '[http://etcd:2379] herald@web.service failed',
    'fetch http://registry:4873/ lodash@4.17.21',
    "GET 'http://h:8080/login' bob@example.com",
    'Error (http://h:8080) bob@example.com',
    'http://one,http://two failed, ask ops@example.com',
    'http://db:5432...failed, ask ops@example.com',
    'http://h:80(ECONNREFUSED) at /app/node_modules/@grpc/x',
    '{"url":"http://h:80","user":"bob@example.com"}',
    'the token 0:17 is stale; key=value',
  ]) {
    assert.equal(withoutCredentials(text), text);
  }
});

test('K12: a text is cleaned before it is shortened', () => {
  const long = `${'x'.repeat(4_070)} http://app:s3cret${'y'.repeat(9_000)}@db`;
  assert.doesNotMatch(redactedMessage(new Error(long)), /s3cret/);
  assert.equal(describeGiven(`http://app:${'s3cret'.repeat(20)}@db`), '"http://…@db"');
  assert.equal(describeGiven('app:s3cret@db:2379'), '"…@db:2379"');
  assert.equal(describeGiven('https://app:12/s3 cret@db'), '"https://…@db"');
});

test('K7: a URL of many megabytes is cleaned too', () => {
  const long = 'x'.repeat(12_000_000);
  assert.equal(withoutCredentials(`http://app:${long}@db?key=${long}`), 'http://…@db?key=…');
});

test('K7: only the ends of a huge message, and the start of a huge list, are read', () => {
  const unread = { toString: () => assert.fail('it was read') };
  assert.match(redactedMessage([...Array<string>(10_000).fill('row'), unread]), /^row,.*….*,row$/);
  // Cleaning all of it would remove everything after the key's first line.
  const half = ' '.repeat(100_000);
  assert.match(
    redactedMessage(`start${half}-----BEGIN PRIVATE KEY-----${half}end`),
    /^start +… +end$/,
  );
});
