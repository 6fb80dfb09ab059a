/**
 * `npm run reliability`: every row of the fault matrix, several times and on a larger cluster than in the tests,
 * and the table of docs/RELIABILITY.md from what was measured. Ends with 1 when a promise was broken, and then
 * the document stays as it was.
 *
 *   npm run reliability -- --row leader-killed --row partition --repeat 10
 */
import { readFile, writeFile } from 'node:fs/promises';
import { circumstancesOf } from '@herald/bench';
import { readFlags } from '@herald/testbed';
import { Cluster, clusterKinds, ttlSeconds } from '../test-support/cluster.ts';
import { describeOutcome, runRow, type RowOutcome } from './fault-row.ts';
import { faultRows } from './fault-rows.ts';
import { withTable } from './reliability-table.ts';

const usage = 'npm run reliability -- [--row ID]… [--repeat N] [--electors N] [--nodes N]';
const { values } = readFlags(usage, {
  options: {
    row: { type: 'string', multiple: true, default: faultRows.map(({ id }) => id) },
    repeat: { type: 'string', default: '5' },
    electors: { type: 'string', default: '3' },
    nodes: { type: 'string', default: '9' },
    document: { type: 'string' },
  },
});
const { row: ids, document } = values;
const [repeats, electors, nodes] = [values.repeat, values.electors, values.nodes].map(Number) as [
  ...[number, number, number],
];
const rows = faultRows.filter(({ id }) => ids.includes(id));
if (rows.length < new Set(ids).size)
  throw new Error(`--row: must be one of ${faultRows.map(({ id }) => id).join(', ')}`);

const outcomes: RowOutcome[] = [];
let etcdVersion = '';
for (const kind of clusterKinds) {
  const chosen = rows.filter(({ on = 'usual' }) => on === kind);
  if (chosen.length === 0) continue;
  await using cluster = await Cluster.start({ electors, nodes, kind });
  etcdVersion = cluster.etcd.version;
  for (let repeat = 1; repeat <= repeats; repeat++) {
    for (const row of chosen) {
      const outcome = await runRow(row, cluster);
      outcomes.push(outcome);
      console.log(describeOutcome(outcome));
    }
  }
}

if (outcomes.some(({ broken }) => broken.length > 0)) process.exitCode = 1;
else if (document !== undefined && rows.length === faultRows.length) {
  const table = withTable(await readFile(document, 'utf8'), outcomes, {
    ...circumstancesOf(etcdVersion),
    electors,
    nodes,
    repeats,
    ttlSeconds,
  });
  await writeFile(document, table);
  console.log(`written: ${document}`);
}
