import { oneOf } from '@herald/program';
import { countOption, defineBenchmark } from '../benchmark.ts';
import { eventNames } from './routes/events.ts';
import { measureRoutes } from './routes/measure-routes.ts';

export const deployment = defineBenchmark({
  name: 'deployment',
  description:
    'what a change of leader costs the callers on each route; needs Linux, npm, haproxy, nginx, caddy and traefik',
  options: {
    repeats: countOption('repeats', 5, 'How often the routes go through each event'),
    event: {
      flag: '--event <name>',
      schema: oneOf(eventNames),
      optional: true,
      description: `Only this event: ${eventNames.join(', ')}`,
    },
  },
  run: (bench) => {
    const { repeats, event } = bench.options;
    return measureRoutes(bench, event === undefined ? eventNames : [event], repeats);
  },
});
