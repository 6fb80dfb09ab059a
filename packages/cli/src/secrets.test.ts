/** A marked secret goes into every option and variable that can hold one, and must come out nowhere. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { createClient } from '@herald/client';
import { createElector } from '@herald/elector';
import { createLogger } from '@herald/program/log';
import { ProgramHere, runHere } from '@herald/program/test-support';
import { eventually, patienceMs, startEtcd, takeFreePorts, temporaryFolder } from '@herald/testbed';
import { listCommands } from './commands.ts';
import { createProgram } from './program.ts';

const mark = 'S3CRET';
const base64 = `MC4CAQAw${mark}${'a/'.repeat(20)}${mark}`;
const pem = `-----BEGIN PRIVATE KEY-----\n${base64}\n-----END PRIVATE KEY-----\n`;
const url = `http://app:${mark}@127.0.0.1:1/x`;

function assertClean(text: string, where: string): void {
  const leak = text.split('\n').find((line) => line.includes(mark));
  assert.equal(leak, undefined, `${where}: ${leak}`);
}

const herald = (argv: readonly string[], env = {}) => runHere(createProgram(), argv, env);

test('K12: no command prints a key or a password that is given in place of a path or an address', async () => {
  const tried = new Set<string>();
  for (const listed of listCommands()) {
    for (const { env, flag: usage } of Object.values((await listed.load()).options)) {
      const [flag = ''] = usage.split(' ');
      const isPath = /key|cert|-ca$|password/.test(flag) && usage.includes('<');
      const isAddress = /^--(etcd|join|check)$/.test(flag) && listed.name !== 'certs';
      const paths = flag.includes('password') ? [mark, `/${mark}/x`, pem] : [pem, base64];
      const addresses = [url.replace('http', 'ftp'), url.replace('http://', '')];
      for (const secret of isPath ? paths : isAddress ? addresses : []) {
        const command = listed.name.split(' ');
        const ways = [[flag, secret], [`${flag}=${secret}`], [flag, ...secret.split(/\s/)]];
        for (const words of ways) {
          const { exit, stderr, stdout } = await herald([...command, ...words]);
          assertClean(stdout + stderr, `${listed.name} ${flag}`);
          assert.ok(exit === 2 && stderr.includes(`${flag}: `), stderr);
        }
        if (env === undefined) continue;
        const { stderr, stdout } = await herald(command, { [env]: secret });
        assertClean(stdout + stderr, `${listed.name} ${env}`);
        if (stderr.includes(`${env}: `)) tried.add(env);
      }
    }
  }
  for (const name of ['SIGNING_KEY', 'TLS_KEY', 'ETCD_KEY', 'ETCD_PASSWORD_FILE', 'KEYS', 'CHECK'])
    assert.ok(tried.has(`HERALD_${name}`), name);
  for (const argv of [
    ['keys', 'show', pem],
    ['keys', 'show', base64],
    ['keys', 'show', '--', pem],
    ['elector', '--etcd-password', mark],
    ['elector', '--etcd-password', `-${mark}`],
    ['elector', '--id', '--etcd-password', mark],
  ]) {
    const { exit, stderr, stdout } = await herald(argv);
    assertClean(stdout + stderr, argv.join(' '));
    assert.equal(exit, 2);
  }
});

test('a mistyped path is easy to find', async () => {
  const { path } = await temporaryFolder('herald-secrets');
  const elector = ['elector', '--insecure', '--election', 'a', '--etcd-username', 'a'];
  const said = async (file: string) =>
    (await herald([...elector, '--etcd-password-file', file])).stderr;
  assert.ok((await said(join(path, 'no', 'pasword'))).includes(join(path, 'no', 'pasword')));
  assert.match(await said('/etcc/password'), /no file or folder in \/ \(did you mean \/etc\?\)/);
  const long = 'secrets/production/herald/electors/first/signing.key';
  assert.ok((await herald(['keys', 'show', long])).stderr.includes(long));
});

test('K12: the library quotes no secret that is given in the wrong place', async () => {
  const elections = ['a'];
  for (const start of [
    () => createElector({ elections, keys: pem }),
    () => createElector({ elections, keys: base64 }),
    () => createElector({ elections, tls: pem as never }),
    () => createElector({ elections, insecure: true, etcd: url }),
    () =>
      createElector({
        elections,
        etcd: { endpoints: 'http://127.0.0.1:1', user: `root:${mark}` as never },
      }),
    () => createClient({ election: 'a', seeds: ['127.0.0.1:1'], keys: pem }),
    () => createClient({ election: 'a', seeds: [url], insecure: true }),
  ]) {
    await assert.rejects(
      async () => await start(),
      (error) => !inspect(error, { depth: 9 }).includes(mark),
    );
  }
});

test('K12: the credentials in failures of checks and jobs reach no log, etcd, route or command', async () => {
  await using etcd = await startEtcd();
  const { path } = await temporaryFolder('herald-secrets');
  const [grpc, http, service] = (await takeFreePorts(3)).map((port) => `127.0.0.1:${port}`) as [
    string,
    string,
    string,
  ];
  const shared = [
    '--insecure',
    '--etcd',
    etcd.endpoint,
    '--log-level',
    'debug',
    '--check-interval',
    '100ms',
    '--check-timeout',
    '20s',
    '--ttl',
    '60s',
  ];
  await using checked = new ProgramHere(
    createProgram(),
    ['elector', ...shared, '--election', 'command', '--listen', grpc, '--http-listen', http],
    {
      HERALD_CHECK_COMMAND: `test ! -e ${path}/broken || { echo "no ${url}"; env | grep ${mark}; false; }`,
    },
  );
  // The other elector's port answers 404.
  await using asking = new ProgramHere(
    createProgram(),
    ['elector', ...shared, '--election', 'url', '--listen', service, '--join', grpc],
    { HERALD_CHECK: `http://app:${mark}@${http}/missing?q=${mark}` },
  );
  let log = '';
  const destination = { write: (line: string) => void (log += line) };
  const thrown: unknown[] = [];
  const logger = createLogger({ name: 'library', level: 'debug', destination });
  const error = logger.error.bind(logger);
  // A program's own logger gets the fields as they are.
  const child = () =>
    Object.assign(Object.create(logger) as typeof logger, {
      error: (fields: object, text: string) => {
        thrown.push(fields);
        error(fields, text);
      },
    });
  let isBroken = false;
  const fail = (): never => {
    throw Object.assign(new Error(`cannot reach ${url}`), { config: { url } });
  };
  await using library = await createElector({
    ...{ insecure: true, listen: '127.0.0.1:0', join: [grpc], ttlSeconds: 60 },
    etcd: { endpoints: etcd.endpoints, waitMs: patienceMs },
    elections: ['job', 'health'],
    health: ({ election }) => election === 'job' || !isBroken || fail(),
    handleSignals: false,
    logger: Object.assign(Object.create(logger) as typeof logger, { child }),
  });
  library.election('job').schedule('* * * * *', fail, { since: new Date(0) });
  const patiently = ['--insecure', '--timeout', '20s'];
  const stored = async () => JSON.stringify((await etcd.keys('herald/')).map(({ value }) => value));
  await checked.logged('leadership started');
  await herald([
    'step-down',
    ...patiently,
    '--elector',
    grpc,
    '--election',
    'command',
    '--reason',
    `move to ${url}`,
  ]);
  await eventually(
    'both lead',
    () =>
      checked.stdout.split('leadership started').length > 2 &&
      library.election('health').isLeader(),
  );
  isBroken = true;
  writeFileSync(join(path, 'broken'), '');
  await eventually('each failure is stored or logged', async () => {
    const text = await stored();
    const causes = ['move to http://…@', 'no http://…@'];
    const isRecorded = text.split('cannot reach http://…@').length > 2;
    return (
      causes.every((cause) => text.includes(cause)) &&
      isRecorded &&
      asking.stdout.includes('answered 404')
    );
  });

  assertClean(await stored(), 'etcd');
  assertClean(checked.stdout + checked.stderr + asking.stdout + asking.stderr + log, 'a log');
  assert.match(inspect(thrown, { depth: 9 }), /cannot reach/);
  assertClean(inspect(thrown, { depth: 9 }), "the program's logger");
  const elections = ['command', 'url', 'job', 'health'];
  const ofElections = elections.flatMap((name) =>
    ['history', 'leader', 'convergence'].map((part) => `v1/elections/${name}/${part}`),
  );
  for (const route of [
    'leader',
    'livez',
    'readyz',
    'metrics',
    'v1/elections',
    'v1/members',
    ...ofElections,
  ])
    assertClean(await (await fetch(`http://${http}/${route}`)).text(), route);
  for (const argv of [['status'], ['status', '--json'], ['runs', 'job'], ['history', 'health']]) {
    const { stderr, stdout } = await herald([...argv, ...patiently, '--join', grpc]);
    assert.match(stdout, /http:\/\/…@/);
    assertClean(stdout + stderr, argv.join(' '));
  }
});

test('Git ignores the folders that Herald creates for keys, and no others', async () => {
  const { path } = await temporaryFolder('herald-secrets');
  mkdirSync(join(path, 'mine'));
  writeFileSync(join(path, 'mine', 'notes'), '');
  await herald(['certs', '--cluster', 'a', '--etcd', 'etcd-1', '--out', join(path, 'mine')]);
  await herald(['keys', 'new', '--out', join(path, 'new', 'pair')]);
  assert.ok(readdirSync(join(path, 'new', 'pair')).includes('signing.key'));
  const added = execFileSync('sh', ['-c', 'git init -q && git add . && git ls-files'], {
    cwd: path,
    env: { PATH: process.env['PATH'] },
  });
  assert.equal(String(added), 'mine/notes\n');
});
