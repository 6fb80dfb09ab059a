/** A real Celery worker with a pool under `herald run`. Its broker is a folder. */
import assert from 'node:assert/strict';
import { spawnSync } from 'node:child_process';
import { existsSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, test } from 'node:test';
import { eventually, processRuns, temporaryFolder } from '@herald/testbed';
import { RunScene, skip as notLinux } from '../test-support/run-scene.ts';

const isInstalled = spawnSync('sh', ['-c', 'command -v celery']).status === 0;
const skip = notLinux || (!isInstalled && 'Celery is not installed');

/** The worker sends itself a task, which lasts until it is released. */
const tasks = `import os, time
from celery import Celery, signals

app = Celery("tasks", broker="filesystem://")
os.makedirs("queue", exist_ok=True)
app.conf.broker_transport_options = {"data_folder_in": "queue", "data_folder_out": "queue"}

def note(event):
    with open("events", "a") as file:
        print(event, file=file)

@app.task
def work():
    note(f"begins {os.getpid()}")
    while not os.path.exists("released"):
        time.sleep(0.05)
    note("ends")

@signals.worker_ready.connect
def send(**_):
    work.delay()

@signals.worker_shutting_down.connect
def asked(**_):
    note("asked")
`;
/** A killed Celery leaves temporary files behind, so they go into its own folder. */
const worker = `cd "$0" && TMPDIR="$0" celery -A tasks worker --concurrency 1 --without-mingle --without-gossip; :`;

describe('Celery under a script without exec', { skip, concurrency: 3 }, () => {
  let scene: RunScene;
  before(async () => {
    scene = await RunScene.start();
  });
  after(() => scene[Symbol.asyncDispose]());

  for (const [signal, event, outcome] of [
    ['SIGTERM', 'a deployment', 'finishes'],
    ['SIGKILL', 'a crash of "herald run"', 'finishes'],
    ['SIGSTOP', 'a lost lease', 'is killed'],
  ] as const) {
    test(`P1.10: in ${event}, the task ${outcome} before the next copy leads`, async () => {
      await using folder = await temporaryFolder('herald-celery');
      const file = (name: string): string => join(folder.path, name);
      const events = (): string =>
        existsSync(file('events')) ? readFileSync(file('events'), 'utf8') : '';
      writeFileSync(file('tasks.py'), tasks);
      const { inLine, run, runOther } = scene.newElection(['sh', '-c', 'exec sleep 600']);
      const ttl = outcome === 'finishes' ? '10m' : '5s';
      await using first = runOther(
        ['sh', '-c', worker, folder.path],
        'a',
        ...['--stop-timeout', '1m', '--ttl', ttl],
      );
      await first.logged('command starts');
      await using next = run('b');
      await inLine(2);
      const pool = Number(await eventually('the task', () => /begins (\d+)/.exec(events())?.[1]));

      first.signal(signal);
      if (outcome === 'finishes') {
        await eventually('its warm shutdown', () => events().includes('asked'));
        writeFileSync(file('released'), '');
      }
      await next.logged('leadership started');
      assert.equal(await processRuns(pool), false);
      assert.equal(events().includes('ends'), outcome === 'finishes');
      first.signal('SIGKILL');
    });
  }
});
