import assert from 'node:assert/strict';
import { request, type ClientRequest, type IncomingMessage, type ServerResponse } from 'node:http';
import { describe, test } from 'node:test';
import { eventually } from '@herald/testbed';
import { createLogger } from '../log/logger.ts';
import { startOperationsServer } from './operations-server.ts';
import { EventStreams, type ServerEvent } from './event-stream.ts';

const logger = createLogger({
  name: 'test',
  level: 'fatal',
  destination: { write: () => undefined },
});

type Source = (signal: AbortSignal, raw: ServerResponse) => AsyncIterable<ServerEvent>;

function start(streams: EventStreams, source: Source) {
  return startOperationsServer({
    listen: { host: '127.0.0.1', port: 0 },
    logger,
    register: (routes) => {
      routes.addHook('preClose', () => streams.close());
      routes.get('/events', (_request, reply) => {
        streams.serve(reply, (signal) => source(signal, reply.raw));
        return reply;
      });
    },
  });
}

/** Opens the stream without reading from it. */
async function open(url: string): Promise<{ asked: ClientRequest; response: IncomingMessage }> {
  const asked = request(`${url}/events`);
  const response = await new Promise<IncomingMessage>((resolve, reject) => {
    asked.once('response', resolve).once('error', reject).end();
  });
  response.on('error', () => undefined);
  return { asked, response };
}

async function readUntil(response: IncomingMessage, pattern: RegExp): Promise<string> {
  let text = '';
  for await (const chunk of response.iterator({ destroyOnReturn: false })) {
    text += String(chunk);
    if (pattern.test(text)) return text;
  }
  throw new Error(`ended before ${String(pattern)}: ${text}`);
}

const aborted = (signal: AbortSignal): Promise<void> =>
  new Promise((resolve) => {
    signal.addEventListener('abort', () => resolve(), { once: true });
    if (signal.aborted) resolve();
  });

describe('event streams', () => {
  test('send events with their ids, and heartbeats while there are none', async () => {
    const streams = new EventStreams({ heartbeatMs: 10 });
    await using server = await start(streams, async function* (signal) {
      yield { id: '0.1.1.0', data: { n: 1 } };
      yield { event: 'change', data: 'no id' };
      await aborted(signal);
    });
    const { asked, response } = await open(server.url);
    assert.equal(response.headers['content-type'], 'text/event-stream; charset=utf-8');
    assert.equal(response.headers['cache-control'], 'no-store');
    const text = await readUntil(response, /\n:\n\n:\n\n/);
    assert.ok(
      text.startsWith(
        'retry: 1000\n\nid: 0.1.1.0\ndata: {"n":1}\n\nevent: change\ndata: "no id"\n\n:\n\n',
      ),
      text,
    );
    asked.destroy();
  });

  test('request the next event only after the previous one was sent', async () => {
    const waiting: number[] = [];
    const sent: number[] = [];
    const large = 'x'.repeat(4_194_304);
    const streams = new EventStreams();
    let latest = 0;
    await using server = await start(streams, async function* (signal, raw) {
      while (!signal.aborted) {
        sent.push(latest);
        yield { id: String(latest), data: large };
        waiting.push(raw.writableLength);
        latest++;
      }
    });
    const { asked, response } = await open(server.url);
    // The reader is idle. The socket buffers fill, then one event waits and no further one is
    // requested.
    await readUntil(response, /id: 0\n/);
    response.pause();
    let [before, quiet] = [-1, 0];
    const hasStopped = () => {
      quiet = sent.length === before ? quiet + 1 : 0;
      before = sent.length;
      return quiet >= 20;
    };
    await eventually('the events to stop', hasStopped, { pollMs: 10 });
    assert.ok(sent.length < 20, `${sent.length} events of 4 MiB without a reader`);
    assert.ok(
      waiting.every((bytes) => bytes === 0),
      'nothing waits when the next is asked for',
    );
    asked.destroy();
  });

  test('disconnect a reader that reads nothing for too long', async () => {
    const streams = new EventStreams({ stallTimeoutMs: 100 });
    const ended = new Promise<void>((resolve) => {
      void start(streams, async function* (signal, raw) {
        raw.once('close', resolve);
        const large = 'x'.repeat(16_777_216);
        while (!signal.aborted) yield { data: large };
      }).then(async (server) => {
        const { response } = await open(server.url);
        response.pause();
        await ended;
        await server.close();
      });
    });
    await ended;
  });

  test('are bounded, and a reader that leaves makes room', async () => {
    const streams = new EventStreams({ streamsMax: 1 });
    await using server = await start(streams, async function* (signal) {
      yield { data: 1 };
      await aborted(signal);
    });
    assert.equal(streams.isFull, false);
    const { asked } = await open(server.url);
    assert.equal(streams.isFull, true);
    asked.destroy();
    await eventually('the place to be free again', () => !streams.isFull);
  });

  test('end gracefully, without a reset, when the server closes', async () => {
    const streams = new EventStreams();
    const server = await start(streams, async function* (signal) {
      yield { data: 1 };
      await aborted(signal);
    });
    const { response } = await open(server.url);
    await readUntil(response, /data: 1\n\n/);
    const end = new Promise<boolean>((resolve) => {
      response.resume().once('close', () => resolve(response.complete));
    });
    await server.close();
    assert.equal(await end, true);
  });

  test('disconnect their reader when the source fails', async () => {
    const streams = new EventStreams();
    await using server = await start(streams, async function* () {
      yield { data: 1 };
      throw new Error('no more');
    });
    const { response } = await open(server.url);
    const complete = await new Promise<boolean>((resolve) => {
      response.resume().once('close', () => resolve(response.complete));
    });
    assert.equal(complete, false);
    assert.equal(streams.isFull, false);
  });
});
