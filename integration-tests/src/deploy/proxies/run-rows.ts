/**
 * Makes a test of each row of the contract. The rows need the machine to themselves. The shipped files give a
 * connection 100 ms and a check 200 ms, and a replica that shares its core cannot accept 150 connections a second
 * within those.
 */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { join } from 'node:path';
import { after, test } from 'node:test';
import { deployFolder } from '../tools.ts';
import { names, namesWithPlain, whyNotRun, type Edit, type Name } from './configurations.ts';
import type { Limit, Row } from './contract.ts';
import { etcd } from './site.ts';
import { Stage, type Lie } from './stage.ts';

const page = await readFile(join(deployFolder, '../docs/PROXIES.md'), 'utf8');
const sectionOf = (heading: string): string =>
  page.split(/^## /m).find((section) => section.startsWith(`${heading}\n`)) ?? '';
const limits = sectionOf('Limits of proxies');
const tables =
  `${sectionOf('Traefik, Caddy and nginx')}${limits}`.match(/^\|.*/gm)?.join('\n') ?? '';

export async function testRows(rows: readonly Row[]): Promise<void> {
  const skips = await Promise.all(namesWithPlain.map(whyNotRun));
  const present = namesWithPlain.filter((_, index) => skips[index] === undefined);
  for (const [index, name] of namesWithPlain.entries()) {
    if (!present.includes(name))
      void test(`P9: ${name} keeps the contract`, { skip: skips[index] });
  }
  after(() => etcd[Symbol.asyncDispose]());
  const runnable = rows.filter((row) => proxiesOf(row, present).length > 0);
  for (const row of runnable) {
    const { sharedStage } = row;
    const sharing = runnable.filter((each) => each.sharedStage === sharedStage);
    if (sharedStage === undefined) {
      void test(`P9: ${row.title}`, () => checkAlone(row, present));
    } else if (row === sharing[0]) {
      const titles = sharing.map(({ title }) => title).join('; ');
      void test(`P9: ${titles}`, () => checkTogether(sharing, present));
    }
  }
}

type Wanted = readonly [Name, Edit | undefined];

/** The shipped proxies of a row, and a further one for each setting that lifts a limit. */
function proxiesOf(row: Row, present: readonly Name[]): readonly Wanted[] {
  const shipped = (row.proxies ?? names).filter((name) => present.includes(name));
  return [
    ...shipped.map((name): Wanted => [name, undefined]),
    ...shipped.map((name): Wanted => [name, limitOf(row, name)?.lift]).filter(([, lift]) => lift),
  ];
}

function limitOf({ limits = [] }: Row, name: Name): Limit | undefined {
  return limits.find(({ of }) => of.includes(name));
}

function isAmong(all: readonly Wanted[], [name, lift]: Wanted): boolean {
  return all.some((each) => each[0] === name && each[1] === lift);
}

function distinct(all: readonly Wanted[]): readonly Wanted[] {
  return all.filter((each, index) => !isAmong(all.slice(0, index), each));
}

async function checkAlone(row: Row, present: readonly Name[]): Promise<void> {
  const all = proxiesOf(row, present);
  // Proxies of one kind load the leader together, so a setting has to be tried without the shipped ones.
  const isApart = distinct(all).length < all.length;
  const groups = isApart
    ? [all.filter(([, lift]) => !lift), all.filter(([, lift]) => lift)]
    : [all];
  for (const group of groups.filter(({ length }) => length > 0)) {
    await using stage = new Stage(row);
    await stage.start(group);
    await row.run(stage);
    const faults = findFaults(row, stage, await stage.findLies());
    assert.ok(faults.length === 0, faults.join('\n'));
  }
}

async function checkTogether(rows: readonly Row[], present: readonly Name[]): Promise<void> {
  await using stage = new Stage({});
  await stage.start(distinct(rows.flatMap((row) => proxiesOf(row, present))));
  const parts = rows.map((row) => {
    const wanted = proxiesOf(row, present);
    const own = stage.proxies.filter(({ name, lift }) => isAmong(wanted, [name, lift]));
    assert.equal(own.length, wanted.length);
    return { row, part: stage.part(own) };
  });
  await Promise.all(parts.map(({ row, part }) => row.run(part)));
  const lies = await stage.findLies();
  const faults = parts.flatMap(({ row, part }) =>
    findFaults(row, part, lies).map((fault) => `${row.title}: ${fault}`),
  );
  assert.ok(faults.length === 0, faults.join('\n'));
}

function findFaults(row: Row, stage: Stage, lies: readonly Lie[]): readonly string[] {
  return stage.proxies.flatMap((proxy) => {
    const limit = proxy.lift ? undefined : limitOf(row, proxy.name);
    const own = limit?.isLie === true ? [] : lies.filter((each) => each.proxy === proxy);
    const found = own.slice(0, 3).map(({ lie }) => lie);
    const hasFailed = stage.failures.has(proxy);
    if (limit === undefined && hasFailed) found.push(String(stage.failures.get(proxy)));
    if (limit !== undefined && !hasFailed && limit.isRace !== true) found.push('its limit is gone');
    if (limit !== undefined && !tables.includes(limit.named))
      found.push(`the manual lacks ${limit.named}`);
    return found.map((text) => `${proxy.name}${proxy.lift ? ', with the setting' : ''}: ${text}`);
  });
}
