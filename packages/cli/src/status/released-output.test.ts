/**
 * Scripts read the texts, exit codes and JSON of `herald status`. `released-answers.json` has what electors of 0.11.0 answer,
 * and `released-output.txt` has what that release printed for them. An elector of 0.6.0 answers without the condition.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import type { Condition } from '@herald/wire';
import {
  clusterOf,
  leading,
  run,
  waiting,
  type Cluster,
  type Standing,
} from '../test-support/memory-cluster.ts';

interface Answer extends Standing {
  readonly condition: Condition;
  readonly noLastWillBecause?: string;
}

const read = (name: string): string =>
  readFileSync(new URL(`../../src/status/${name}`, import.meta.url), 'utf8');
const answers = JSON.parse(read('released-answers.json')) as Record<string, Answer>;
const recorded = read('released-output.txt').split(/^=== /m);

/** `elector-b` gives the answer. The other elector leads, unless that one does. */
function clusterWith({ condition, noLastWillBecause, ...own }: Answer, hasList: boolean): Cluster {
  const c =
    own.state === 'leading'
      ? clusterOf({ 'elector-a': waiting, 'elector-b': { ...leading, ...own } })
      : clusterOf({ 'elector-a': leading, 'elector-b': own });
  const status: Cluster['operator']['status'] = async (address, ...rest) => ({
    ...(await c.operator.status(address, ...rest)),
    ...(address === 'elector-b:1' && { noLastWillBecause }),
    ...(hasList && { conditions: address === 'elector-b:1' ? [condition] : [] }),
  });
  return { ...c, operator: { ...c.operator, status }, env: { HERALD_JOIN: 'node-1:1' } };
}

for (const [name, answer] of Object.entries(answers)) {
  for (const version of ['0.11.0', '0.6.0']) {
    const title = `${name}, from an elector of ${version}`;
    test(`status prints what it has always printed for ${title}`, async () => {
      const c = clusterWith(answer, version !== '0.6.0');
      const [text, gate, json] = await Promise.all(
        [[], ['--gate'], ['--json']].map((flags) => run(c, ['status', ...flags])),
      );
      const { conditions, electors, notes, problems, verdict } = JSON.parse(json!.stdout) as Record<
        string,
        unknown[]
      >;
      const printed = [
        title,
        `exit codes: ${text!.code}, ${gate!.code} with --gate, ${json!.code} with --json`,
        text!.stdout.slice(text!.stdout.indexOf('ELECTOR ')),
        `${JSON.stringify({ verdict, elector: electors?.[1], conditions, problems, notes })}\n`,
      ].join('\n');
      assert.equal(
        printed,
        recorded.find((each) => each.startsWith(`${title}\n`)),
      );
    });
  }
}
