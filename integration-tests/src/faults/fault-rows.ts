/** The rows of the fault matrix, in the order of the table. */
import type { FaultRow } from './fault-row.ts';
import { backerRows } from './rows/backers.ts';
import { deploymentRow } from './rows/deployment.ts';
import { etcdRows } from './rows/etcd.ts';
import { leaderRows } from './rows/leader.ts';
import { surroundingRows } from './rows/surroundings.ts';
import { tierRows } from './rows/tier.ts';

export const faultRows: readonly FaultRow[] = [
  ...leaderRows,
  ...etcdRows,
  ...tierRows,
  deploymentRow,
  ...surroundingRows,
  ...backerRows,
];
