/** `npm run sim`: the scenarios of the gossip, of the clients and of the electors. */
import { clientsScenario, runSimulator } from '@herald/simulator';
import { electorsScenario, outagesScenario } from './electors-scenario.ts';

process.exitCode = await runSimulator({
  clients: clientsScenario,
  electors: electorsScenario,
  outages: outagesScenario,
});
