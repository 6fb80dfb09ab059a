/** The recipes of docs/INTEGRATIONS.md that use the middleware. */
import { after, before, describe, test } from 'node:test';
import { startEtcd, type EtcdServer } from '@herald/testbed';
import { replaceCopies } from './samples.ts';

let etcd: EtcdServer;
before(async () => {
  etcd = await startEtcd();
});
after(() => etcd[Symbol.asyncDispose]());

describe('P12: the samples of a shutdown', { concurrency: 2 }, () => {
  for (const heading of ['NestJS', 'Express', 'node:http']) {
    test(`copies on ${heading} are replaced without a failed call`, async (t) => {
      await replaceCopies(t, etcd, heading);
    });
  }
});
