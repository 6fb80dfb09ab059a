/** A real HAProxy with a file that operators copy, and its callers. */
import assert from 'node:assert/strict';
import { once } from 'node:events';
import { readFile, writeFile } from 'node:fs/promises';
import { request, type IncomingMessage, type ServerResponse } from 'node:http';
import { connect, type Socket } from 'node:net';
import { join } from 'node:path';
import { text } from 'node:stream/consumers';
import { eventually, startProgram, takeFreePorts, temporaryFolder } from '@herald/testbed';
import { deployFolder } from './tools.ts';

/** The ports that the shipped files use. */
export const servicePort = 8080;
export const checkPort = 9400;

/** The headers with which a browser asks for each kind of stream. The key is the sample of RFC 6455. */
export const streamHeaders = {
  events: { accept: 'text/event-stream' },
  webSocket: {
    connection: 'upgrade',
    upgrade: 'websocket',
    'sec-websocket-key': 'dGhlIHNhbXBsZSBub25jZQ==',
  },
};

/** The answer to that key. */
export const webSocketAccept = 's3pPLMBiTxaQ9kYGzzhZRbK+xOo=';

/** Begins the stream that the request asks for, and leaves it silent. */
export function beginStream({ headers }: IncomingMessage, response: ServerResponse): void {
  const accepted = { 'sec-websocket-accept': webSocketAccept };
  if (headers.upgrade === undefined) response.writeHead(200, { 'content-type': headers.accept });
  else response.writeHead(101, { connection: 'upgrade', upgrade: 'websocket', ...accepted });
  response.flushHeaders();
}

type Headers = Readonly<Record<string, string>>;

export interface Haproxy extends AsyncDisposable {
  readonly port: number;
  /** A POST over a new connection. Resolves with the status and the body, as `200 a`, or with the error. */
  call(path: string, body?: string, headers?: Headers): Promise<string>;
  /** A connection that has been served once, and stays open. */
  hold(path?: string, headers?: Headers): Promise<Socket>;
}

/**
 * @param hosts Replace the file's servers.
 * @param edit Any further change to the file.
 */
export async function startHaproxy(
  file: 'haproxy.cfg' | 'haproxy-http.cfg',
  hosts: readonly string[],
  edit = (configuration: string): string => configuration,
): Promise<Haproxy> {
  const [port = 0] = await takeFreePorts(1);
  const shipped = await readFile(join(deployFolder, 'haproxy', file), 'utf8');
  const configuration = shipped
    .replace('bind :8080', `bind 127.0.0.1:${port}`)
    .replaceAll(/^ {2}server .* (10\.0\.0\.(\d)):.*\n/gm, (line, sample: string, number) => {
      const host = hosts[Number(number) - 1];
      return host === undefined ? '' : line.replace(sample, host);
    });
  await using folder = await temporaryFolder('herald-haproxy');
  const path = join(folder.path, file);
  await writeFile(path, edit(configuration));
  const program = startProgram(['haproxy', '-db', '-f', path]);
  await eventually('HAProxy to listen', (note) => {
    assert.ok(program.isRunning, program.stderr);
    const socket = connect(port, '127.0.0.1');
    return once(socket, 'connect').then(() => socket.destroy(), note);
  });
  return {
    port,
    call: (path, body = '', headers = {}) => post(port, path, body, headers).catch(String),
    hold: async (path = '/', headers = {}) => {
      const socket = connect(port, '127.0.0.1');
      socket.on('error', () => undefined); // a reset is one way to end it
      const lines = Object.entries(headers).map(([name, value]) => `${name}: ${value}\r\n`);
      socket.write(`GET ${path} HTTP/1.1\r\nhost: leader\r\n${lines.join('')}\r\n`);
      const [answer] = (await once(socket, 'data')) as [Buffer];
      // HAProxy also keeps a connection open after its own 503.
      assert.match(String(answer), /^HTTP\/1\.1 [12]/);
      return socket.resume();
    },
    [Symbol.asyncDispose]: () => program[Symbol.asyncDispose](),
  };
}

async function post(port: number, path: string, body: string, headers: Headers): Promise<string> {
  const call = request({
    host: '127.0.0.1',
    port,
    path,
    method: 'POST',
    headers,
    agent: false,
  }).end(body);
  call.on('error', () => undefined); // the answer may come before all of the body was sent
  const [response] = (await once(call, 'response')) as [IncomingMessage];
  return `${response.statusCode} ${await text(response)}`;
}
