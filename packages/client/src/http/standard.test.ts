/** Sends the same requests through the standard `fetch` and `client.fetch`, and compares both ends. */
import assert from 'node:assert/strict';
import { createHash } from 'node:crypto';
import { Readable } from 'node:stream';
import { after, test } from 'node:test';
import { gzipSync } from 'node:zlib';
import { createTestTier } from '../memory/test-tier.ts';
import { serve, type Handler } from '../test-support/http-service.ts';
import { clientLimits } from '../base/tuning.ts';

let seen: string[] = [];

/** `/STATUS?to=LOCATION` answers with that status and location. */
const answer: Handler = ({ headers, method, rawHeaders, url = '' }, response, body) => {
  const [, boundary = '\0\0'] = /boundary=(.+)/.exec(headers['content-type'] ?? '') ?? [];
  const plain = (text: string): string => text.replaceAll(boundary, 'BOUNDARY');
  const lines = rawHeaders.flatMap((name, at) =>
    at % 2 === 1 || name.startsWith('herald-') ? [] : plain(`${name}: ${rawHeaders[at + 1]}`),
  );
  const digest = createHash('sha1')
    .update(plain(body.toString('latin1')))
    .digest('hex');
  seen.push(`${method} ${url}`, ...lines.sort(), digest);
  const { pathname, searchParams } = new URL(url, 'http://any');
  const location = searchParams.get('to');
  if (location !== null) response.setHeader('location', Buffer.from(location).toString('latin1'));
  response.sendDate = false;
  response.writeHead(Number(pathname.slice(1)) || 200, { 'content-encoding': 'gzip' });
  response.end(gzipSync('answer'));
};

const [leader, other] = await Promise.all([serve(answer), serve(answer)]);
const tier = createTestTier({ election: 'payments' });
tier.elect({ address: leader.address });
const client = tier.createClient({ timeoutMs: 60_000 });
after(async () => {
  await client.close();
  leader.kill();
  other.kill();
});

type Arguments = Parameters<typeof fetch>;

async function outcomeOf(send: typeof fetch, given: Arguments): Promise<object> {
  seen = [];
  const got = await send(...given).then(
    async (response) => {
      const { headers, ok, redirected, status, statusText, url } = response;
      const text = await response.text();
      return { headers: [...headers], ok, redirected, status, statusText, text, url };
    },
    (error: unknown) => (error as Error).name,
  );
  return { seen, got };
}

async function compare(name: string, make: () => Arguments): Promise<void> {
  const standard = await outcomeOf(fetch, make());
  assert.deepEqual({ name, ...(await outcomeOf(client.fetch, make())) }, { name, ...standard });
}

const at = (path: string): string => `http://${leader.address}${path}`;
const streamOf = (text: string) => new Blob([text]).stream();

const bodies: Record<string, (text: string) => NonNullable<RequestInit['body']>> = {
  text: (text) => text,
  'a Buffer': (text) => Buffer.from(text),
  'an ArrayBuffer': (text) => new TextEncoder().encode(text).buffer,
  'a part of a buffer': (text) => new DataView(new TextEncoder().encode(`..${text}`).buffer, 2),
  'a Blob': (text) => new Blob([text], { type: 'text/csv' }),
  URLSearchParams: (text) => new URLSearchParams({ text }),
  FormData: (text) => {
    const form = new FormData();
    form.append('no"te', 'ä\nb');
    form.append('file', new Blob([text], { type: 'text/csv' }), 'ä.csv');
    form.append('file', new Blob(['second']));
    return form;
  },
  'a web stream': streamOf,
  'a stream of Node': (text) => Readable.from([Buffer.from(text)]),
  'another object': (text) => [text] as never,
};

/** The body types that are also tested above the buffer limit, one for each way of storing or reading a body. */
const alsoLong = ['a Buffer', 'a Blob', 'FormData', 'a web stream', 'a stream of Node'];

for (const [name, bodyOf] of Object.entries(bodies)) {
  test(`client.fetch sends the same body as the global fetch: ${name}`, async () => {
    const long = alsoLong.includes(name) ? [clientLimits.fetchBodyBytesMax + 1] : [];
    for (const size of [0, 5, ...long]) {
      const init = () =>
        ({ method: 'POST', body: bodyOf('x'.repeat(size)), duplex: 'half' }) as const;
      await compare(`${size} bytes`, () => [at('/'), init()]);
      await compare(`${size} bytes in a Request`, () => [new Request(at('/'), init())]);
    }
  });
}

test('client.fetch sends the same methods, URLs and headers as the global fetch', async () => {
  const headers = { 'X-Own': 'a', Accept: 'text/csv', 'Content-Type': 'text/csv' };
  const options = { headers, cache: 'no-store', referrer: 'http://shop.test/a' } as const;
  // The referrer is empty, because the global `fetch` of Node 26.0 drops that of a `Request`.
  const put = () =>
    new Request(at('/'), { ...options, referrer: '', method: 'PUT', body: 'order' });
  const table: Record<string, () => Arguments> = {
    'no options': () => [at('/ä b?c=ä#d')],
    'an empty query': () => [new URL(at('/a?'))],
    'a path with two slashes': () => [at('//a//b')],
    HEAD: () => [at('/'), { method: 'head' }],
    'a POST without a body': () => [at('/204'), { method: 'POST' }],
    'a status of 500': () => [at('/500'), { method: 'DELETE' }],
    options: () => [at('/'), options],
    'a type of its own': () => [at('/'), { headers, method: 'PUT', body: new URLSearchParams() }],
    'a Request': () => [put()],
    'a clone': () => [put().clone()],
    'a Request with other headers': () => [put(), { headers: { other: 'b' } }],
    'a Request with another body': () => [put(), { method: 'POST', body: 'other' }],
    'a referrer that options reset': () => [new Request(at('/'), options), { method: 'GET' }],
    'a Request as options': () => [at('/a'), new Request(at('/'), options)],
    'a GET with a body': () => [at('/'), { body: 'order' }],
  };
  for (const [name, make] of Object.entries(table)) await compare(name, make);
});

test('client.fetch follows redirects like the global fetch', async () => {
  const headers = { authorization: 'secret', 'content-language': 'en' };
  for (const status of [301, 302, 303, 307, 308]) {
    for (const to of ['/ä?b#c', `http://${other.address}/`]) {
      const url = at(`/${status}?to=${encodeURIComponent(to)}`);
      for (const redirect of ['follow', 'manual', 'error'] as const) {
        // The redirect's target matters only with `redirect: 'follow'`.
        if (redirect !== 'follow' && to.startsWith('http:')) continue;
        const name = `${status} to ${to}, ${redirect}`;
        const init = { headers, redirect, body: 'order', duplex: 'half' } as const;
        await compare(`GET, ${name}`, () => [url, { headers, redirect }]);
        await compare(`PUT, ${name}`, () => [new Request(url, { ...init, method: 'PUT' })]);
        // Skip the cases in which `client.fetch` differs from the standard. The README lists them.
        if (redirect !== 'follow' || status < 307)
          await compare(`POST, ${name}`, () => [url, { ...init, method: 'POST' }]);
        await compare(`a Blob, ${name}`, () => [
          url,
          { ...init, method: 'PUT', body: new Blob(['order']) },
        ]);
        if (redirect !== 'follow' || status === 303)
          await compare(`a stream, ${name}`, () => [
            url,
            { ...init, method: 'POST', body: streamOf('order') },
          ]);
      }
    }
  }
  await compare('no location', () => [at('/302')]);
  await compare('no HTTP URL', () => [at('/302?to=ftp://a')]);
});
