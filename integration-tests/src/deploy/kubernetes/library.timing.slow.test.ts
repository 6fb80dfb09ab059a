/**
 * "The library on Kubernetes" of docs/DEPLOY.md on a real cluster (`cluster.ts`), while a caller makes 20 payments a
 * second with Herald's client. The slowest call of a step shows how long nobody served.
 */
import assert from 'node:assert/strict';
import { test } from 'node:test';
import { eventually } from '@herald/testbed';
import { givenCluster, isReady, rolloutLimits, withoutCluster, type Pod } from './cluster.ts';
import { withPayments } from './payments.ts';
import { assertAtMost, callFiguresOf, stepsOf } from './steps.ts';
import type { Calls } from './traffic.ts';

/** On a busy machine a call takes up to 200 ms, so this many can be in progress. */
const callsInProgressMax = 5;
/** The lease is 5 s, and is renewed every sixth of that. So without a last will, calls wait over 4 s. */
const lastWillMsMax = 3_000;
/** At 20 calls a second, this is longer than the 10 s after which a replica gives up on etcd by default. */
const callsDuringOutage = 240;
/** Sets the ids of the service and its guardian. `read` fails because these files end without a line break. */
const findProcesses = `read -r service _ </proc/1/task/1/children
read -r guardian _ <"/proc/$service/task/$service/children"`;

const restartsOf = ({ status }: Pod): number => status.containerStatuses?.[0]?.restartCount ?? 0;
const cluster = givenCluster();

test('on Kubernetes, with the library', { skip: !cluster && withoutCluster }, async (t) => {
  assert.ok(cluster);
  await withPayments(cluster, async ({ etcd, namespace, pods, settle, traffic }) => {
    const step = stepsOf(t, namespace, callFiguresOf);
    const during = async (event: () => Promise<unknown>): Promise<Calls> => {
      const from = traffic.position;
      await event();
      await traffic.served();
      return traffic.since(from);
    };
    const untilPod = (what: string, holds: (pod: Pod) => boolean): Promise<Pod> =>
      eventually(what, async () => (await pods()).find(holds), rolloutLimits);
    const leader = async (): Promise<Pod> => {
      const address = await traffic.served();
      return untilPod("the leader's pod", ({ status }) => status.podIP === address);
    };
    const killLeader = async (ids: string): Promise<void> => {
      const before = await leader();
      const { name } = before.metadata;
      // The container can end before the command has returned.
      await namespace.tryKubectl(
        'exec',
        name,
        '--',
        'sh',
        '-c',
        `${findProcesses}\nkill -9 ${ids}`,
      );
      await untilPod(
        `${name} to restart`,
        (pod) => pod.metadata.name === name && restartsOf(pod) > restartsOf(before),
      );
    };
    const openGate = (): Promise<string> =>
      eventually(
        'an open gate',
        (note) =>
          namespace
            .shell('kubectl exec payments-0 -- node_modules/.bin/herald status --gate')
            .catch(note),
        rolloutLimits,
      );

    await step('a rolling update fails no call, also of a new client', async () => {
      const before = new Set((await pods()).map(({ metadata }) => metadata.uid));
      const outcome = await during(() =>
        namespace.shell(`sed -i 's/cpu: 100m/cpu: 101m/' kubernetes.yaml
          kubectl apply --filename=kubernetes.yaml
          kubectl rollout status statefulset/payments`),
      );
      assert.deepEqual(outcome.failed, []);
      assert.ok((await pods()).every(({ metadata }) => !before.has(metadata.uid)));
      return outcome;
    });

    await step('a crashed leader is replaced before its lease ends', async () => {
      const outcome = await during(() => killLeader('"$service"'));
      assertAtMost(outcome, callsInProgressMax);
      assert.deepEqual(
        outcome.calls.filter(({ tookMs }) => tookMs > lastWillMsMax),
        [],
      );
      return outcome;
    });

    await step("killing all of the leader's container fails only the calls in flight", async () => {
      const outcome = await during(() => killLeader('"$guardian" "$service"'));
      assertAtMost(outcome, callsInProgressMax);
      return outcome;
    });

    await step('an outage of etcd restarts no pod, not even one that starts in it', async () => {
      // The containers that were just killed have not been probed yet.
      await settle();
      const restarts = async (): Promise<readonly number[]> => (await pods()).map(restartsOf);
      const [, ...others] = await restarts();
      const outcome = await during(async () => {
        await etcd.stop('SIGKILL');
        try {
          await namespace.kubectl('delete', 'pod', 'payments-0');
          const waits = async (): Promise<boolean | undefined> =>
            (await namespace.tryKubectl('logs', 'payments-0'))?.includes('waiting for etcd');
          await eventually('the new pod to wait for etcd', waits, rolloutLimits);
          await traffic.next(callsDuringOutage);
          assert.deepEqual((await pods()).map(isReady), [false, true, true]);
          // The cluster's DNS answers with these, but its cache can still hold an earlier answer.
          const published = '--output=jsonpath={.items[*].endpoints[*].conditions.ready}';
          assert.equal(
            await namespace.kubectl('get', 'endpointslices', published),
            'true true true',
          );
        } finally {
          await etcd.start();
        }
      });
      await settle();
      assert.deepEqual(await restarts(), [0, ...others]);
      await openGate();
      return outcome;
    });
  });
});
