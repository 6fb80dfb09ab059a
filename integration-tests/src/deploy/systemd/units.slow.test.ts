/**
 * The commands of docs/DEPLOY.md under a real systemd. The steps build on each other, and each prints its failed calls.
 */
import assert from 'node:assert/strict';
import { X509Certificate } from 'node:crypto';
import { once } from 'node:events';
import { readFile, rm } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { connect } from 'node:tls';
import { eventually, ownNetwork } from '@herald/testbed';
import { openOperator } from '../canary/operator.ts';
import { printed, saveScripts } from '../canary/printed.ts';
import { hasCommit } from '../earlier-build.ts';
import { newestRelease } from '../releases.ts';
import { whyMissing } from '../tools.ts';
import { whyNoContainers } from './container.ts';
import { callersUrl, startFleet, type Host } from './fleet.ts';
import { underLoad } from './load.ts';
import { buildArchive, readInstall, readSection } from './manual.ts';

const { commit: earlierCommit, version: earlierVersion } = newestRelease;
const missing =
  (await whyNoContainers()) ??
  (await whyMissing('ip', '-V')) ??
  (await whyMissing('haproxy', '-v')) ??
  (await whyMissing('curl', '--version')) ??
  ((await hasCommit(earlierCommit))
    ? undefined
    : `NOT RUN, since the clone lacks ${earlierCommit}`);
if (missing === undefined) await buildArchive();
const network = missing === undefined ? ownNetwork() : undefined;

test('the units work under systemd as docs/DEPLOY.md says', { skip: missing }, async (t) => {
  assert.ok(network);
  const parts: AsyncDisposable[] = [];
  t.after(async () => {
    for (const part of parts.toReversed()) await part[Symbol.asyncDispose]();
  });
  const { home, hosts, makeKeys } = await startFleet(network, (part) => {
    parts.push(part);
    return part;
  });
  const [first, second, earlier] = hosts;
  const [page, earlierPage] = [await readSection(), await readSection(earlierCommit)];
  const reload = 'systemctl reload herald-elector';

  let hasFailed = false;
  /** After a failure the fleet is in an unknown state, so later steps fail at once instead of timing out. */
  const step = async (title: string, act: () => Promise<void>): Promise<void> => {
    assert.ok(!hasFailed, 'a step failed');
    await t.test(title, () =>
      act().catch(async (error: unknown) => {
        hasFailed = true;
        for (const host of hosts)
          t.diagnostic(await host.run("journalctl -n 25 -u 'herald-*'").catch(String));
        throw error;
      }),
    );
  };
  const measure = async (event: string, act: () => Promise<void>) => {
    const { calls, failed, gapMs } = await underLoad(callersUrl, act);
    console.log(`| ${event} | ${failed.length} of ${calls} | ${(gapMs / 1_000).toFixed(1)} s |`);
    return failed;
  };
  const withoutFailure = async (event: string, act: () => Promise<void>): Promise<void> => {
    assert.deepEqual(await measure(event, act), []);
  };
  const serves = async (host: Host): Promise<boolean> =>
    (await host.status('/leader')) === 200 && (await host.notes()).at(-1) === 'started';
  /** Hands the leadership to `host`, using the unit's variables as an operator on that machine would. */
  const handTo = async (host: Host): Promise<void> => {
    await host.ready();
    const { name } = host.machine;
    const stepDown = `herald step-down --keys keys/operator --to ${name}`;
    await eventually(`${name} to lead`, async () => {
      if ((await host.status('/leader')) === 200) return true;
      return host.succeeds(`set -a; . /etc/herald/elector.env; ${stepDown}`);
    });
    await eventually(`${name} to serve`, () => serves(host));
  };
  /** The notes that the leader's program writes until it exits. */
  const notesOf = async (host: Host, act: () => Promise<unknown>): Promise<readonly string[]> => {
    const { length } = await host.notes();
    await act();
    return (await host.notes()).slice(length).filter((note) => note !== 'started');
  };
  const runProgram = async (host: Host, override: string): Promise<void> => {
    const variables = ['HERALD_ELECTION', 'HERALD_ADDRESS'].map((name) => page.phrase(`${name}=`));
    await host.configure('elector', ...variables);
    await host.edit(override);
  };

  /** The earlier units run this build, because building another takes longer than the whole test. */
  const installEarlier = async (): Promise<void> => {
    await earlier.run(await readInstall());
    await earlier.run(earlierPage.block('useradd'));
    const files = earlierPage.block('elector.env').replaceAll('/opt/herald/', 'earlier/');
    await earlier.run(earlier.adapt(files));
  };

  await step('the port is open and a reload is safe as soon as the start returns', async () => {
    await Promise.all([
      ...[first, second].map(async (host) => {
        await host.run(await readInstall());
        await host.run(page.block('useradd'));
        await host.run(host.adapt(page.block('elector.env')));
        await host.configure('elector');
        await host.run(
          'systemd-run --unit=payments --uid=herald -p StateDirectory=herald payments',
        );
        await host.run(host.adapt(page.block('enable --now')));
      }),
      installEarlier(),
    ]);
    await second.run(`systemctl restart herald-elector; ${reload}; curl -f 10.0.0.2:9400/livez`);
    assert.equal(await second.property('NRestarts'), '0');
    await second.ready();
    const leader = await first.run('set -a; . /etc/herald/elector.env; herald leader 2>&1');
    assert.match(leader, /^payments\b.*elector-[12]/);
  });

  await step('a program runs under herald run, also in the earlier unit', async () => {
    // With this lease, a successor that leads within the test's patience proves the last will.
    await first.configure('elector', 'HERALD_TTL=5m');
    for (const host of [first, second]) {
      await runProgram(host, page.block('herald run'));
      await host.run('systemctl stop herald-elector payments; systemctl start herald-elector');
    }
    await runProgram(earlier, earlierPage.block('herald run'));
    await earlier.run('systemctl enable --now herald-elector');
    await handTo(earlier);
  });

  await step('a machine of the earlier page keeps its keys and its override in an upgrade', () =>
    withoutFailure(`upgrade from the units of ${earlierVersion}`, async () => {
      const upgrade = () => earlier.run(page.block('daemon-reload'));
      assert.deepEqual(await notesOf(earlier, upgrade), ['SIGTERM', 'finished']);
      await earlier.ready();
    }),
  );

  await step('a rolling restart fails no call, and a program gets SIGTERM once', () =>
    withoutFailure('rolling restart, each machine as the leader', async () => {
      for (const host of hosts) {
        await handTo(host);
        const restart = () => host.run('systemctl restart herald-elector');
        assert.deepEqual(await notesOf(host, restart), ['SIGTERM', 'finished']);
      }
    }),
  );

  await step(
    'a killed leader gives its lease back, and its program gets SIGTERM once',
    async () => {
      await handTo(first);
      await withoutFailure('the leader is killed', async () => {
        const notes = await notesOf(first, async () => {
          await first.run('systemctl kill --kill-who=main --signal=KILL herald-elector');
          await eventually('a successor', async () => (await serves(second)) || serves(earlier));
        });
        assert.deepEqual(notes, ['SIGTERM', 'finished']);
        // In a container, systemd can miss that any unit's last process has ended. Then it waits for `TimeoutStopSec`.
        await first.ready();
      });
    },
  );

  await step('with KillSignal, a killed leader still gives its lease back', async () => {
    const restartWith = async (...settings: string[]): Promise<void> => {
      await first.edit(['[Service]', ...settings].join('\n'), 'signal');
      await first.run('systemctl restart herald-elector');
      await first.ready();
    };
    await restartWith(
      'Environment=HERALD_STOP_SIGNAL=SIGQUIT',
      'KillSignal=SIGQUIT',
      'SuccessExitStatus=131',
    );
    await handTo(first);
    const notes = await notesOf(first, async () => {
      await first.run('systemctl kill --kill-who=main --signal=KILL herald-elector');
      await eventually('a successor', async () => (await serves(second)) || serves(earlier));
    });
    assert.deepEqual(notes, ['SIGQUIT', 'finished']);
    await first.ready();
    await restartWith();
  });

  await step('a node beside an elector leaves the keys of the elector alone', () =>
    withoutFailure('a node is installed beside an elector', async () => {
      const forNode = (words: string): string =>
        page
          .block(words)
          .replace(/elector(-1)?/g, 'node')
          .replace('10.0.0.1:9400', page.phrase(':9410'));
      await second.run(forNode('elector.env'));
      await second.configure('node');
      await second.run(forNode('enable --now'));
      await second.run('systemctl restart herald-elector');
      await second.ready();
    }),
  );

  await step(
    'new certificates are used without a restart, and a reload sends no signal',
    async () => {
      await handTo(first);
      const pid = await first.property('MainPID');
      await rm(join(home, 'keys/elector-1/cert.pem'));
      await makeKeys();
      const { serialNumber } = new X509Certificate(
        await readFile(join(home, 'keys/elector-1/cert.pem')),
      );
      const [install = ''] = page.block('elector.env').split('\n');
      await withoutFailure('new certificates and a reload', async () => {
        const notes = await notesOf(first, async () => {
          await first.run(`${install}; ${reload}`);
          const isNew = async () => (await serialAt(first, home)) === serialNumber;
          await eventually('the new certificate', isNew);
        });
        assert.deepEqual([notes, await first.property('MainPID')], [[], pid]);
      });
    },
  );

  await step('a lost machine fails only calls in flight, and joins again at its boot', async () => {
    await handTo(second);
    let lostMs = 0;
    const failed = await measure("the leader's machine is lost", async () => {
      await network.cutOff(second.machine);
      lostMs = performance.now();
      await second.powerOff();
    });
    assert.deepEqual(
      failed.filter(({ beganMs }) => beganMs > lostMs),
      [],
    );
    await network.cutOff();
    await second.boot();
    await second.ready();
    assert.equal(await second.property('ActiveState', 'herald-node'), 'active');
  });

  await step('the unit restarts after its program ended with 2', async () => {
    await handTo(earlier);
    await fetch(`http://${earlier.machine.address}:8080/panic`);
    await eventually('a restart', async () => (await earlier.property('NRestarts')) === '1');
    await earlier.ready();
  });

  await step('a canary keeps a broken release from the other machines', async () => {
    using operator = await openOperator(home, (address, command) =>
      (hosts.find(({ machine }) => machine.address === address) ?? assert.fail(address)).run(
        command,
      ),
    );
    await saveScripts(home, 'ROLLOUT', 'replace.sh');
    for (const host of hosts) {
      await host.configure('elector', page.phrase('HERALD_CHECK='));
      await host.run(`for each in v1 v2; do install -D /usr/local/bin/payments /opt/payments/$each/payments; done
        install -D /usr/bin/false /opt/payments/broken/payments
        ln -sf /opt/payments/v1/payments /usr/local/bin/payments`);
    }
    const command = await printed('ROLLOUT', 'sh deploy.sh payments');
    const [gate = ''] = command.split('&&');
    for (const [release, exit, installed] of [
      ['broken', 1, 'v1'],
      ['v2', 0, 'v2'],
    ] as const) {
      await eventually('an open gate', async () => (await operator.start(gate).ended()) === 0);
      await withoutFailure(`a canary of the release "${release}"`, async () => {
        const script = operator.start(command.replace('v2', release));
        assert.equal(await script.ended(), exit, `${script.stdout}\n${script.stderr}`);
        assert.match(script.stdout, /stepped down from payments/);
      });
      for (const host of hosts) {
        assert.equal(
          await host.run('readlink /usr/local/bin/payments'),
          `/opt/payments/${installed}/payments`,
        );
      }
    }
  });

  await step('a stop may take as long as the options of Herald allow', async () => {
    await first.edit('[Service]\nTimeoutStopSec=3\n', 'impatient');
    await first.configure('elector', 'HERALD_STOP_TIMEOUT=1m');
    await first.run('systemctl restart herald-elector');
    await handTo(first);
    await fetch(`http://${first.machine.address}:8080/finish-in/7000`);
    const stop = () => first.run('systemctl stop herald-elector');
    assert.deepEqual(await notesOf(first, stop), ['SIGTERM', 'finished']);
    assert.equal(await first.property('Result'), 'success');
  });

  await step('bad options keep the unit down, and the journal has priorities', async () => {
    const journal = (options: string): Promise<string> =>
      first.run(`journalctl --sync; journalctl -o cat -t herald ${options}`);
    await first.configure('elector', 'HERALD_TTL=soon');
    assert.equal(await first.succeeds('systemctl start herald-elector'), false);
    const state = await Promise.all(['SubState', 'ExecMainStatus'].map((n) => first.property(n)));
    assert.deepEqual(state, ['failed', '2']);
    assert.match(await journal('-p err..err'), /HERALD_TTL: must be a duration/);

    for (const format of ['json', 'text']) {
      await first.configure(
        'elector',
        'HERALD_TTL=10s',
        'HERALD_JION=a',
        `HERALD_LOG_FORMAT=${format}`,
      );
      await first.run('systemctl restart herald-elector');
    }
    await eventually('both warnings', async () => {
      const warnings = await journal('-p warning..warning');
      return /^\{"level":"warn".*JION/m.test(warnings) && /^\S+ +warn .*JION/m.test(warnings);
    });
    assert.match(await journal('-p info..info'), /"msg":"starting"/);
    assert.doesNotMatch(await journal('-p info..info'), /"level":"(warn|error)"/);
  });
});

/** The serial number of the certificate that an elector shows to a client. */
async function serialAt({ machine }: Host, home: string): Promise<string> {
  const [ca, cert, key] = await Promise.all(
    ['ca.pem', 'cert.pem', 'cert.key'].map((name) => readFile(join(home, 'keys/client', name))),
  );
  // Herald's certificates name a role, not a host.
  const checkServerIdentity = (): undefined => undefined;
  const socket = connect(7400, machine.address, { ca, cert, key, checkServerIdentity });
  try {
    await once(socket, 'secureConnect');
    return socket.getPeerCertificate().serialNumber;
  } finally {
    socket.destroy();
  }
}
