import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test, type TestContext } from 'node:test';
import { parseElectionName } from '@herald/core';
import { Conditions } from './conditions.ts';
import { conditionKinds, type ConditionCode } from './table.ts';

const [a, b] = [parseElectionName('a'), parseElectionName('b')];

function setUp(t: TestContext) {
  t.mock.timers.enable({ apis: ['setInterval'] });
  const [lines, warnings]: [string[], string[]] = [[], []];
  let nowMs = 0;
  const log = (level: string) => (fields: object, message: string) => {
    lines.push(`${level} ${message} ${JSON.stringify(fields)}`);
  };
  const conditions = new Conditions({
    nowMs: () => nowMs,
    logger: { info: log('info'), warn: log('warn') },
    warn: (field, text) => warnings.push(`${field}: ${text}`),
  });
  /** @param timersMs The part of that time in which timers fire. */
  const pass = (ms: number, timersMs = ms): void => {
    nowMs += ms;
    t.mock.timers.tick(timersMs);
  };
  return { conditions, lines, pass, warnings };
}

test('a condition keeps its start while its text changes, and is logged when it begins and ends', (t) => {
  const { conditions, lines, pass } = setUp(t);
  const { begins, ends, remedy } = conditionKinds.ETCD_WITHOUT_AUTH;
  conditions.set('ETCD_WITHOUT_AUTH', { text: 'first', fields: { more: 1 } });
  pass(60_000);
  conditions.set('ETCD_WITHOUT_AUTH', { text: 'second' });
  assert.deepEqual(conditions.list(), [
    {
      code: 'ETCD_WITHOUT_AUTH',
      variant: undefined,
      severity: 'info',
      elections: [],
      text: 'second',
      remedy,
      forMs: 60_000,
    },
  ]);
  conditions.clear('ETCD_WITHOUT_AUTH');
  conditions.clear('ETCD_WITHOUT_AUTH');
  assert.deepEqual(conditions.list(), []);
  assert.deepEqual(lines, [
    `warn ${begins} {"more":1}`,
    `info ${ends} {"condition":"ETCD_WITHOUT_AUTH"}`,
  ]);
});

test('a condition that comes and goes is logged at a limited rate, and again if it stays', (t) => {
  const { conditions, lines, pass } = setUp(t);
  conditions.watch(() => undefined);
  for (let time = 0; time < 10; time++) {
    conditions.clear('ETCD_WITHOUT_AUTH');
    conditions.set('ETCD_WITHOUT_AUTH', { text: 'open' });
  }
  assert.equal(lines.length, 2);
  pass(10_000);
  assert.match(lines.slice(2).join(), /^warn [^{]*\{\}$/);
});

test('a thousand elections with one condition are one item, one warning and one line', (t) => {
  const { conditions, lines, pass, warnings } = setUp(t);
  const elections = Array.from({ length: 1_000 }, (_, index) => parseElectionName(`e${index}`));
  conditions.watch(() => {
    for (const election of elections)
      conditions.set('HISTORY_NOT_WRITTEN', { election, text: 'no' });
  });
  pass(60_000, 3_000);
  assert.deepEqual(
    conditions.list().map((each) => each.elections),
    [elections],
  );
  assert.deepEqual([lines.length, warnings], [1, ['history: no']]);
});

test('a line that the caller of set writes is due in each election, and at a limited rate in each', (t) => {
  const { conditions } = setUp(t);
  const elections = Array.from({ length: 1_000 }, (_, index) => parseElectionName(`e${index}`));
  const countDue = (): number =>
    elections.filter((election) => conditions.set('UNHEALTHY', { election, text: 'down' })).length;
  assert.deepEqual([countDue(), countDue()], [1_000, 0]);
  for (const election of elections) conditions.clear('UNHEALTHY', election);
  assert.equal(countDue(), 0);
});

test('different texts are different items, unless they have one topic', (t) => {
  const { conditions } = setUp(t);
  for (const election of [a, b]) {
    conditions.set('JOB_BLOCKED', { election, text: election });
    conditions.set('ETCD_FULL', { election, text: election, topic: 'one' });
  }
  const items = conditions.list();
  assert.deepEqual(
    items.map(({ elections }) => elections),
    [[a], [b], [a, b]],
  );
  assert.match(items[1]?.remedy ?? '', /herald runs b$/);
});

test("the list of one election has its own conditions and the member's", (t) => {
  const { conditions } = setUp(t);
  for (const election of [a, b]) conditions.set('UNHEALTHY', { election, text: 'down' });
  conditions.set('CRASH_LOOP', { election: b, text: 'crash' });
  conditions.set('ETCD_FULL', { text: 'full' });
  const shown = conditions.list(a).map(({ code, elections }) => [code, ...elections].join(' '));
  assert.deepEqual(shown, ['UNHEALTHY a', 'ETCD_FULL']);
});

test('an activity has one condition at a time, which can be excused', (t) => {
  const { conditions } = setUp(t);
  let isExcused = false;
  const finding = { activity: 'campaigning', text: 'no', isExcused: () => isExcused } as const;
  conditions.set('ETCD_UNREACHABLE', finding);
  conditions.set('ETCD_FULL', finding);
  assert.deepEqual(
    conditions.list().map(({ code }) => code),
    ['ETCD_FULL'],
  );
  isExcused = true;
  assert.deepEqual([conditions.list(), conditions.find('campaigning')], [[], undefined]);
});

test('a warning waits for its patience, and comes once', (t) => {
  const { conditions, pass, warnings } = setUp(t);
  const slow = { text: 'slow', patienceMs: 30_000 };
  conditions.set('UNHEALTHY', { text: 'ill', warning: false });
  for (let time = 0; time < 2; time++) {
    conditions.clear('STATE_UNUSABLE');
    conditions.set('STATE_UNUSABLE', slow);
    pass(29_000);
  }
  assert.equal(warnings.length, 0);
  pass(1_000);
  conditions.clear('STATE_UNUSABLE');
  conditions.set('STATE_UNUSABLE', { text: 'gone' });
  assert.deepEqual(warnings, ['state: slow']);
});

test('a closed list neither checks nor warns', (t) => {
  const { conditions, pass, warnings } = setUp(t);
  const check = t.mock.fn<() => void>();
  conditions.watch(check);
  pass(1_000);
  conditions[Symbol.dispose]();
  conditions.set('STATE_UNUSABLE', { text: 'gone' });
  pass(5_000);
  assert.deepEqual([check.mock.callCount(), warnings], [2, []]);
});

test('a list without checks and warnings starts no timer, as the simulator needs', (t) => {
  const timers = t.mock.method(globalThis, 'setInterval');
  const conditions = new Conditions({ nowMs: () => 0 });
  conditions.set('UNHEALTHY', { text: 'ill' });
  conditions.list();
  assert.equal(timers.mock.callCount(), 0);
});

test('each code leads to a section of the guide', () => {
  const guide = readFileSync(new URL('../../../../docs/TROUBLE.md', import.meta.url), 'utf8');
  const anchors = Array.from(guide.matchAll(/^#+ (.*)$/gm), ([, title = '']) =>
    title.toLowerCase().replaceAll(' ', '-'),
  );
  for (const { section } of Object.values(conditionKinds))
    assert.ok(anchors.includes(section), section);
});

/** Without a logger. `pass` lets time pass, and returns all warnings so far. */
function unlogged() {
  let nowMs = 0;
  const warnings: string[] = [];
  const warn = (field: string, text: string) => warnings.push(`${field}: ${text}`);
  const conditions = new Conditions({ nowMs: () => nowMs, warn, advice: 'ask status' });
  const pass = (ms: number): readonly string[] => {
    nowMs += ms;
    conditions.list();
    return warnings;
  };
  return { conditions, pass, [Symbol.dispose]: () => conditions[Symbol.dispose]() };
}

test('without a logger, each problem that lasts causes one warning with its cause', () => {
  for (const [code, { severity }] of Object.entries(conditionKinds)) {
    if (severity !== 'problem') continue;
    using f = unlogged();
    f.conditions.set(code as ConditionCode, { text: 'why' });
    f.pass(30_000);
    assert.match(f.pass(30_000).join('\n'), /^\w+: why; ask status$/, code);
  }
});

test('an outage of etcd causes no warning within 30 s, and one afterwards, whatever its errors', () => {
  using f = unlogged();
  const fail = (topic: string) =>
    f.conditions.set('ETCD_UNREACHABLE', { activity: 'campaigning', topic, text: topic });
  for (let restart = 0; restart < 3; restart++) {
    fail('refused');
    assert.deepEqual(f.pass(29_999), []);
    f.conditions.clear('campaigning');
  }
  for (const topic of ['refused', 'late', 'refused']) {
    fail(topic);
    f.pass(15_000);
  }
  assert.deepEqual(f.pass(0), ['ETCD_UNREACHABLE: late; ask status']);
});

test('the time for which a problem is excused does not count towards its warning', () => {
  using f = unlogged();
  let isExcused = true;
  f.conditions.set('ETCD_UNREACHABLE', { text: 'a symptom', isExcused: () => isExcused });
  f.pass(60_000);
  isExcused = false;
  assert.deepEqual(f.pass(1_000), []);
  assert.equal(f.pass(29_000).length, 1);
});
