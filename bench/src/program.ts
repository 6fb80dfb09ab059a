/** `npm run bench`: lists the benchmarks, and runs the one that is named. */
import { heraldVersion, type ProgramDefinition } from '@herald/program';
import { changes } from './changes.ts';
import { client } from './client/client.ts';
import { coldStart } from './cold-start.ts';
import { crashes } from './crashes.ts';
import { deployment } from './deployment/deployment.ts';
import { elections } from './elections/elections.ts';
import { services } from './elections/services.ts';
import { hop } from './hop/hop.ts';
import { largeFleet } from './large-fleet.ts';
import { overload } from './overload/overload.ts';
import { page } from './page.ts';
import { projection } from './projection.ts';
import { rivals } from './rivals/rivals.ts';
import { staleness } from './staleness/staleness.ts';
import { start } from './start.ts';
import { steadiness } from './steadiness/steadiness.ts';
import { storm } from './storm.ts';

export const program: ProgramDefinition = {
  name: 'npm run bench --',
  summary: 'Measures Herald on this machine, beside what one would do without it.',
  version: heraldVersion,
  commands: [
    ...[
      rivals,
      staleness,
      steadiness,
      storm,
      overload,
      hop,
      projection,
      crashes,
      deployment,
      elections,
      services,
      changes,
      client,
      start,
      coldStart,
      largeFleet,
    ],
    page,
  ],
};
