/** Tests the page's routes with a real member and real sockets. */
import assert from 'node:assert/strict';
import { mkdir, symlink, writeFile } from 'node:fs/promises';
import { request, type IncomingMessage } from 'node:http';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { pathToFileURL } from 'node:url';
import { parseClusterName, parseElectionName, parseNodeId, type LeaderRecord } from '@herald/core';
import { createLogger } from '@herald/program/log';
import { startOperationsServer, type OperationsServerOptions } from '@herald/program/http';
import { temporaryFolder } from '@herald/testbed';
import type { VerdictFacts } from '@herald/page/contract';
import { createGossipNode, type GossipNode } from '../gossip-node.ts';
import { addNodeRoutes } from '../node-routes.ts';
import type { AskElector } from './ask-elector.ts';
import { addPageFiles } from './page-files.ts';

const listen = { host: '127.0.0.1', port: 0 };
const destination = { write: () => undefined };
const logger = createLogger({ name: 'test', level: 'fatal', destination });

const serve = (register: NonNullable<OperationsServerOptions['register']>) =>
  startOperationsServer({ listen, logger, register });

const history: AskElector['history'] = () => Promise.resolve({ leaderships: [] });

function startNode(name: string, seeds: GossipNode['address'][] = []): Promise<GossipNode> {
  const cluster = parseClusterName('page-tests');
  return createGossipNode({ cluster, nodeId: parseNodeId(name), listen, seeds });
}

function leader(id: string, epoch: bigint, validityMs: number): LeaderRecord {
  return {
    kind: 'leader',
    validityMs,
    election: parseElectionName('payments'),
    version: { lineage: 0, epoch, sequence: epoch, renewal: 0 },
    issuer: parseNodeId(id),
    leader: { id: parseNodeId(id), address: 'x:1', metadata: {} },
  };
}

interface Overview {
  verdict?: VerdictFacts;
  node?: { readonly cluster: string; readonly nodeId: string; readonly lab: boolean };
  elections?: readonly {
    readonly status: string;
    readonly version: { readonly epoch: string };
    readonly leader?: { readonly id: string };
    readonly sinceMs: number;
    readonly isSinceKnown: boolean;
  }[];
  members?: readonly { readonly id: string; readonly standing: string; readonly linked: boolean }[];
  timeline?: readonly { readonly kind: string; readonly members?: readonly string[] }[];
}

/** Reads events until the latest state satisfies the condition. */
async function readUntil(
  url: string,
  isWanted: (seen: Overview) => boolean | undefined,
): Promise<Overview> {
  const response = await fetch(`${url}/v1/overview`, { signal: AbortSignal.timeout(60_000) });
  const seen: Record<string, unknown> = {};
  let text = '';
  for await (const chunk of response.body!.pipeThrough(new TextDecoderStream())) {
    text += chunk;
    const blocks = text.split('\n\n');
    text = blocks.pop() ?? '';
    for (const block of blocks) {
      const [, event, data] = /^event: (.*)\ndata: (.*)$/.exec(block) ?? [];
      if (event !== undefined && data !== undefined) seen[event] = JSON.parse(data);
    }
    if (isWanted(seen) === true) return seen;
  }
  throw new Error(`ended with ${JSON.stringify(seen)}`);
}

describe('the overview', () => {
  test('sends the whole state first, and then the parts that change', async () => {
    await using node = await startNode('n1');
    await using server = await serve((routes) => addNodeRoutes(routes, node.member));
    node.member.publish(leader('a', 17n, 60_000));
    const first = await readUntil(server.url, ({ timeline }) => timeline !== undefined);
    assert.equal(first.node?.cluster, 'page-tests');
    assert.equal(first.node.lab, false);
    assert.deepEqual(
      first.elections?.map(({ status, version, leader }) => [status, version.epoch, leader?.id]),
      [['current', '17', 'a']],
    );
    assert.deepEqual(
      first.members?.map(({ id, standing }) => [id, standing]),
      [['n1', 'up']],
    );

    const expiry = readUntil(server.url, ({ elections, timeline }) => {
      return elections?.[0]?.status === 'expired' && timeline?.at(-1)?.kind === 'expired';
    });
    node.member.publish(leader('b', 18n, 100));
    const kinds = (await expiry).timeline?.map(({ kind }) => kind);
    assert.deepEqual(kinds, ['leader', 'leader', 'expired']);

    const joining = readUntil(server.url, ({ members, timeline }) => {
      const isLinked = members?.some(({ id, linked }) => id === 'n2' && linked);
      return isLinked === true && timeline?.at(-1)?.members?.includes('n2');
    });
    await using other = await startNode('n2', [node.address]);
    assert.ok(other.address);
    await joining;
  });

  test("has the node's own conditions in its verdict while they last", async () => {
    await using node = await startNode('n1');
    const askElector = { status: () => Promise.reject(new Error('unused')), history };
    await using server = await serve((routes) =>
      addNodeRoutes(routes, node.member, { askElector }),
    );
    const isNamed = ({ verdict }: Overview): boolean | undefined =>
      verdict?.findings.some(({ text }) => text.startsWith('n1: soon; '));
    node.member.conditions.set('CERTIFICATE_ENDS_SOON', { text: 'soon' });
    await readUntil(server.url, isNamed);
    node.member.conditions.clear('CERTIFICATE_ENDS_SOON');
    await readUntil(
      server.url,
      (seen) => seen.verdict?.kind === 'problem' && isNamed(seen) === false,
    );
  });

  test('P9.8: says that it cannot tell, if its node does not ask electors', async () => {
    await using node = await startNode('n1');
    await using server = await serve((routes) => addNodeRoutes(routes, node.member));
    const { verdict } = await readUntil(server.url, (seen) => seen.verdict !== undefined);
    assert.equal(verdict?.kind, 'unknown');
  });
});

test('the history of a known election names the problem if no elector can be asked', async () => {
  await using node = await startNode('n1');
  const askElector = { status: () => Promise.reject(new Error('unused')), history };
  await using server = await serve((routes) => addNodeRoutes(routes, node.member, { askElector }));
  const url = `${server.url}/v1/elections/payments/history`;
  assert.equal((await fetch(url)).status, 404);
  node.member.publish(leader('a', 17n, 60_000));
  const problem = 'this node can reach no elector';
  assert.deepEqual(await (await fetch(url)).json(), {
    election: 'payments',
    leaderships: [],
    problem,
  });
});

/** `fetch` undoes encodings by itself. */
async function get(url: string, acceptEncoding: string): Promise<IncomingMessage> {
  const headers = { 'accept-encoding': acceptEncoding };
  return new Promise((resolve, reject) => {
    request(url, { headers }, resolve).once('error', reject).end();
  });
}

async function textOf(response: IncomingMessage): Promise<string> {
  return (await response.toArray()).join('');
}

describe('the files of the page', () => {
  test('are served with a content security policy, and compressed if the browser accepts that', async () => {
    const { path: folder } = await temporaryFolder('herald-page');
    await mkdir(join(folder, 'assets'));
    await writeFile(join(folder, 'index.html'), '<!doctype html>');
    await writeFile(join(folder, 'assets', 'main-1a2b.js'), 'plain');
    await writeFile(join(folder, 'assets', 'main-1a2b.js.br'), 'packed');
    const url = pathToFileURL(`${folder}/`);
    await using server = await serve((routes) => addPageFiles(routes, url));
    const page = await get(server.url, 'br');
    assert.equal(await textOf(page), '<!doctype html>');
    assert.equal(page.headers['content-type'], 'text/html; charset=utf-8');
    assert.match(String(page.headers['content-security-policy']), /default-src 'none'.*frame-anc/);
    assert.equal(page.headers['x-content-type-options'], 'nosniff');
    const script = `${server.url}/assets/main-1a2b.js`;
    for (const [accepted, text] of [
      ['gzip, br;q=0.5', 'packed'],
      ['gzip, br;q=0', 'plain'],
    ] as const) {
      const response = await get(script, accepted);
      assert.equal(await textOf(response), text);
      assert.equal(response.headers['content-encoding'], text === 'packed' ? 'br' : undefined);
      assert.match(response.headers['cache-control'] ?? '', /immutable/);
    }
    for (const path of ['other.js', '..%2findex.html', '%2e%2e%2findex.html', '']) {
      assert.equal((await get(`${server.url}/assets/${path}`, '')).statusCode, 404, path);
    }
  });

  test('are read again after a read has failed', async () => {
    const { path: folder } = await temporaryFolder('herald-page');
    await symlink('target', join(folder, 'index.html'));
    await using server = await serve((routes) => addPageFiles(routes, pathToFileURL(`${folder}/`)));
    assert.equal((await get(server.url, '')).statusCode, 500);
    await writeFile(join(folder, 'target'), '<!doctype html>');
    assert.equal(await textOf(await get(server.url, '')), '<!doctype html>');
  });

  test('are replaced by instructions if they were not built', async () => {
    const nowhere = new URL('no-such-folder/', import.meta.url);
    await using server = await serve((routes) => addPageFiles(routes, nowhere));
    const response = await get(server.url, '');
    assert.equal(response.statusCode, 404);
    assert.match(await textOf(response), /npm run build/);
  });
});
