import { formatMs } from '@herald/lab';
import { countOption, defineBenchmark } from '../benchmark.ts';
import { grouped, tableOf, timeAt } from '../figures.ts';
import { brokenInDeployment } from '../promises.ts';
import { grpcStub, haproxy, observer, withLeader } from './fronts.ts';
import { restartInTurn } from './rolling-restart.ts';
import type { FrontCosts, Setting } from './rolling-restart.ts';

const tcpMode = 'HAProxy, TCP';

const settings: readonly Setting[] = [
  { library: 'etcd3', protocol: 'http', fronts: { "etcd3's `Election`": observer } },
  {
    library: 'herald',
    protocol: 'http',
    fronts: {
      '`withLeader`': withLeader,
      'HAProxy, HTTP': haproxy('haproxy-http.cfg'),
      [tcpMode]: haproxy('haproxy.cfg'),
    },
  },
  { library: 'herald', protocol: 'grpc', fronts: { 'gRPC stub': grpcStub } },
];

export const deployment = defineBenchmark({
  name: 'deployment',
  description: 'what a rolling restart of three replicas costs their work and their callers',
  options: { rounds: countOption('rounds', 10, 'How often all three are restarted') },
  run: async (bench) => {
    const costs: Record<string, FrontCosts> = {};
    for (const setting of settings) {
      bench.log(Object.keys(setting.fronts).join('; '));
      const measured = await restartInTurn(bench, setting, bench.options.rounds);
      const isHerald = setting.library === 'herald';
      for (const [front, each] of Object.entries(measured)) {
        // Callers of etcd3 fail instead of waiting, so their waits cannot be compared.
        costs[front] = isHerald ? each : { ...each, waitsMs: [] };
        if (isHerald) bench.noteBroken(brokenInDeployment(each, front !== tcpMode), front);
      }
    }
    return tableOf(costs, {
      'changes of leader': ({ changes }) => grouped(changes),
      'time in which two replicas worked': ({ overlapMs }) => formatMs(overlapMs),
      'pieces and runs cut off, or done twice': ({ spoiledWork }) => grouped(spoiledWork),
      calls: ({ calls }) => grouped(calls),
      'calls in flight at SIGTERM': ({ inFlight }) => grouped(inFlight),
      'calls cut off, or done twice': ({ spoiledCalls }) => grouped(spoiledCalls),
      'failed calls': ({ failures }) => grouped(failures.length),
      'longest wait of a successful call: median': ({ waitsMs }) => timeAt(0.5, waitsMs),
      'longest wait of a successful call: maximum': ({ waitsMs }) => timeAt(1, waitsMs),
    });
  },
});
