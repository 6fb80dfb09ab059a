/** `npm run sim`: the scenarios of the gossip, and that of the electors. */
import { runSimulator } from '@herald/simulator';
import { electorsScenario } from './electors-scenario.ts';

process.exitCode = await runSimulator({ electors: electorsScenario });
