import assert from 'node:assert/strict';
import { test } from 'node:test';
import { parseAddress, parseClusterName, parseElectionName, parseNodeId } from '@herald/core';
import { startOperationsServer } from '@herald/program/http';
import { createLogger } from '@herald/program/log';
import { patienceMs } from '@herald/testbed';
import { addMemberRoutes } from './member-routes.ts';

const extra = { unpublished: true };
const nodeId = parseNodeId('a');
const member = {
  contact: { nodeId, generation: 7, address: parseAddress('a:1'), role: 'node', ...extra },
  linked: true,
  self: false,
  roundTripMs: 1.5,
  inTree: false,
  ...extra,
} as const;
const facts = {
  status: 'up',
  reachability: 'unreachable',
  suspected: true,
  unreachableForMs: 2.5,
  zone: 'z',
  build: '1.2.3',
  metadata: { rack: '7' },
  ...extra,
} as const;
const version = { lineage: 1, epoch: 17n, sequence: 19n, renewal: 0, ...extra };
const census = {
  election: parseElectionName('payments'),
  counted: 2,
  applied: 1,
  behind: [{ nodeId, version: undefined, hops: 0, ageMs: 0, parent: undefined, ...extra }],
  entries: [{ nodeId, version, hops: 1, ageMs: 4, parent: parseNodeId('b'), ...extra }],
  newest: version,
  live: 3,
  nodeId,
  ...extra,
};

test('members and convergence have the described fields in their order, and none that the messages have gained', async () => {
  await using server = await startOperationsServer({
    listen: { host: '127.0.0.1', port: 0 },
    logger: createLogger({ name: 'test', level: 'fatal', destination: { write: () => undefined } }),
    register: (routes) => {
      addMemberRoutes(routes, {
        members: () => ({
          cluster: parseClusterName('prod'),
          members: [member, { ...member, facts }],
          ...extra,
        }),
        convergence: () => Promise.resolve(census),
      });
    },
  });
  const textOf = async (path: string): Promise<string> =>
    (await fetch(`${server.url}${path}`, { signal: AbortSignal.timeout(patienceMs) })).text();

  const listed =
    '"nodeId":"a","generation":7,"address":"a:1","role":"node",' +
    '"linked":true,"self":false,"roundTripMs":1.5,"inTree":false';
  assert.equal(
    await textOf('/v1/members'),
    `{"cluster":"prod","total":2,"members":[{${listed}},{${listed},` +
      '"facts":{"status":"up","reachability":"unreachable","suspected":true,"unreachableForMs":2,' +
      '"zone":"z","build":"1.2.3","metadata":{"rack":"7"}}}]}',
  );
  const newest = '{"lineage":1,"epoch":"17","sequence":"19","renewal":0}';
  assert.equal(
    await textOf('/v1/elections/payments/convergence'),
    '{"election":"payments","counted":2,"applied":1,"behind":[{"nodeId":"a","hops":0,"ageMs":0}],' +
      `"entries":[{"nodeId":"a","version":${newest},"hops":1,"ageMs":4,"parent":"b"}],` +
      `"newest":${newest},"live":3,"nodeId":"a"}`,
  );
});
