/**
 * A service with an embedded elector, in which minutes pass without an event. It logs how often Node was asked to
 * parse, spawn or read in that time. Arguments: the elector's options as JSON, with `etcd.tls`, and the number of
 * seconds.
 */
import childProcess from 'node:child_process';
import crypto from 'node:crypto';
import fs from 'node:fs';
import http2 from 'node:http2';
import { syncBuiltinESMExports } from 'node:module';
import os from 'node:os';
import { mock } from 'node:test';
import { setImmediate as nextTurn } from 'node:timers/promises';
import tls from 'node:tls';
import type { ElectorOptions } from '@herald/elector';
import type { EtcdMaterial } from '@herald/wire';

type Given = Omit<ElectorOptions, 'etcd'> & {
  readonly etcd: { readonly endpoints: string; readonly tls: EtcdMaterial };
};
const options = JSON.parse(process.argv[2] ?? '') as Given;
const seconds = Number(process.argv[3]);
const stepMs = 100;

let counts: Record<string, number> = {};
const count = (name: string): number => (counts[name] = (counts[name] ?? 0) + 1);

/** Calls that are counted by their function, or by the file that they read. */
const watched: readonly (readonly [object, string, 'by file'?])[] = [
  [crypto, 'X509Certificate'],
  [crypto, 'createPrivateKey'],
  [crypto, 'createPublicKey'],
  [tls, 'createSecureContext'],
  [childProcess, 'spawn'],
  [childProcess, 'spawnSync'],
  [fs, 'openSync', 'by file'],
  [fs, 'readFileSync', 'by file'],
  [fs.promises, 'open', 'by file'],
  [fs.promises, 'readFile', 'by file'],
];
for (const [owner, name, byFile] of watched) {
  const counting = new Proxy(Reflect.get(owner, name) as (...args: unknown[]) => object, {
    apply: (target, self, args: unknown[]): unknown => {
      count(byFile ? `read ${String(args[0]).split('/').at(-1)}` : name);
      return Reflect.apply(target, self, args);
    },
    construct: (target, args): object => {
      count(name);
      return Reflect.construct(target, args) as object;
    },
  });
  Reflect.set(owner, name, counting);
}

/** The time stands still while etcd owes an answer, other than to the watch. */
let awaitedCount = 0;
const { connect } = http2;
mock.method(http2, 'connect', (...args: Parameters<typeof connect>) => {
  const session = connect(...args);
  const [request, ping] = [session.request.bind(session), session.ping.bind(session)];
  session.request = (headers, more) => {
    const stream = request(headers, more);
    if (String((headers as Record<string, unknown>)[':path']).endsWith('/Watch')) return stream;
    awaitedCount++;
    return stream.once('close', () => awaitedCount--);
  };
  mock.method(session, 'ping', (then: Parameters<typeof ping>[1]) => {
    awaitedCount++;
    return ping((...results) => {
      awaitedCount--;
      then(...results);
    });
  });
  return session;
});

const realInterval = { set: setInterval, clear: clearInterval };
const beganMs = Date.now();
mock.timers.enable({ apis: ['setTimeout', 'setInterval', 'Date'], now: beganMs });
const passedMs = (): number => Date.now() - beganMs;
mock.method(performance, 'now', passedMs);
mock.method(process.hrtime, 'bigint', () => BigInt(passedMs()) * 1_000_000n);
mock.method(os, 'uptime', () => passedMs() / 1_000);
syncBuiltinESMExports();

const isWaiting = (): boolean =>
  awaitedCount > 0 || process.getActiveResourcesInfo().some((it) => /^(FS|Close)Req/.test(it));
const starting = realInterval.set(() => isWaiting() || mock.timers.tick(10), 10);
const { createElector } = await import('@herald/elector');
const ask = (): EtcdMaterial => {
  count('etcd.tls');
  return options.etcd.tls;
};
const elector = await createElector({ ...options, etcd: { ...options.etcd, tls: ask } });
await elector.election('work').leadership().next();
const { conditions } = elector.member;
realInterval.clear(starting);

async function pass(ms: number): Promise<void> {
  for (let leftMs = ms; leftMs > 0; leftMs -= stepMs) {
    mock.timers.tick(stepMs);
    do await nextTurn();
    while (isWaiting());
  }
}
await pass(10_000);
counts = {};
await pass(seconds * 1_000);
const remedies = conditions.list().map(({ code, remedy }) => `${code}: ${remedy}`);
console.log(JSON.stringify({ msg: 'rested', counts, remedies }));
