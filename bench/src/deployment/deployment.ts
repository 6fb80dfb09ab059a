import { formatMs } from '@herald/lab';
import { oneOf } from '@herald/program';
import { countOption, defineBenchmark, type BenchContext } from '../benchmark.ts';
import { grouped, stacked, type Table } from '../figures.ts';
import { brokenInDeployment } from '../promises.ts';
import { grpcStub, withLeader } from './fronts.ts';
import { restartInTurn, type Setting } from './rolling-restart.ts';
import { eventNames } from './routes/events.ts';
import { measureRoutes } from './routes/measure-routes.ts';

export const deployment = defineBenchmark({
  name: 'deployment',
  description: 'what a change of leader costs three replicas, and their callers on each route',
  options: {
    part: {
      flag: '--part <name>',
      schema: oneOf(['restart', 'routes']),
      optional: true,
      description:
        'Only this part: restart, or routes, which needs Linux, npm, haproxy, nginx, caddy and traefik',
    },
    rounds: countOption('rounds', 10, 'How often all three are restarted'),
    repeats: countOption('repeats', 5, 'How often the routes go through each event'),
    event: {
      flag: '--event <name>',
      schema: oneOf(eventNames),
      optional: true,
      description: `Only this event for the routes: ${eventNames.join(', ')}`,
    },
  },
  run: async (bench) => {
    const { part, rounds, repeats, event } = bench.options;
    const tables: Table[] = [];
    if (part !== 'routes') tables.push(await measureRestarts(bench, rounds));
    if (part !== 'restart')
      tables.push(await measureRoutes(bench, event === undefined ? eventNames : [event], repeats));
    return stacked(tables);
  },
});

function measureRestarts(bench: BenchContext, rounds: number): Promise<Table> {
  const side = (setting: Setting) => async () => {
    const costs = await restartInTurn(bench, setting, rounds);
    bench.noteBroken(brokenInDeployment(costs), setting.protocol);
    return costs;
  };
  return bench.compare(
    {
      '`withLeader`': side({ protocol: 'http', open: withLeader }),
      'gRPC stub': side({ protocol: 'grpc', open: grpcStub }),
    },
    {
      'changes of leader': ({ changes }) => grouped(changes),
      'time in which two replicas worked': ({ overlapMs }) => formatMs(overlapMs),
      'pieces and runs cut off, or done twice': ({ spoiledWork }) => grouped(spoiledWork),
      calls: ({ calls }) => grouped(calls),
      'calls in flight at SIGTERM': ({ inFlight }) => grouped(inFlight),
      'calls cut off, or done twice': ({ spoiledCalls }) => grouped(spoiledCalls),
      'failed calls': ({ failures }) => grouped(failures.length),
    },
  );
}
