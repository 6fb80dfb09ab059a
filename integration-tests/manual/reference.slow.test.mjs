/** Checks the reference against the real metrics, alerts and JSON output. */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { before, describe, it } from 'node:test';
import { createGrpcTransport } from '@herald/client';
import { createTestTier } from '@herald/client/testing';
import { runCommandLine } from '@herald/program';
import ts from 'typescript';
import { showCluster } from '../src/test-support/shown-cluster.ts';
import { overGrpc } from '../../packages/cli/src/ask/command-io.ts';
import { createProgram } from '../../packages/cli/src/program.ts';
import { describeLibraries } from '../../scripts/reference-of-libraries.mjs';
import { generate, parseMetrics } from '../../scripts/reference.mjs';

const read = (path) => readFileSync(path, 'utf8');

/** The fields that the reference promises, by command. */
const [, section] = /\n## JSON output\n(.*?)(?:\n## |$)/s.exec(read('docs/reference/commands.md'));
const codesIn = (text) => [...text.matchAll(/`(.+?)`/g)].map(([, code]) => code);
const promised = [...section.matchAll(/^\| (`.+?) +\| (`.+?) +\|$/gm)].flatMap(
  ([, names, fields]) => codesIn(names).map((name) => [name, codesIn(fields)]),
);

const operands = {
  runs: ['payments'],
  history: ['payments'],
  pause: ['a'],
  resume: ['a'],
  ...Object.fromEntries(
    ['leader', 'convergence', 'trace', 'step-down'].map((name) => [
      name,
      ['--election', 'payments'],
    ]),
  ),
};

/** Whether each object at the path has the field. */
function has(value, [field, ...path]) {
  if (field === undefined) return true;
  const name = field.replace('[]', '');
  if (typeof value !== 'object' || !(name in value)) return false;
  const next = value[name];
  return field === name ? has(next, path) : next.every((each) => has(each, path));
}

process.setMaxListeners(0); // each command has a log that ends with the process

/** Collects the JSON output of each command. */
async function askAll({ address, keys, metrics }) {
  const answers = new Map();
  const transports = [];
  const transport = (security) => {
    transports.push(createGrpcTransport(security));
    return transports.at(-1);
  };
  const program = createProgram({ ...overGrpc, transport });
  for (const [name] of promised) {
    const where = [name === 'lineage raise' ? '--elector' : '--join', address];
    const argv = [
      ...name.split(' '),
      ...(operands[name] ?? []),
      '--json',
      '--keys',
      keys,
      ...where,
    ];
    let printed = '';
    const print = (text) => (printed += text);
    const { signal } = new AbortController();
    await runCommandLine(program, { argv, env: {}, print, note: print, signal });
    answers.set(name, printed);
  }
  // Commands leave their transports open until the process exits.
  for (const each of transports) await each[Symbol.asyncDispose]();
  return { answers, metrics };
}

describe('the reference', () => {
  let answers, metrics, shown;
  before(async () => {
    ({ answers, metrics } = await showCluster(askAll));
    shown = new Map([...parseMetrics(metrics.elector), ...parseMetrics(metrics.node)]);
  });

  it('matches the programs and libraries; if not, run "npm run reference"', () => {
    for (const [path, text] of generate(metrics)) assert.equal(read(path), text);
  });

  it('has every option of the libraries and every field of a leader, including inherited ones, and no internals', async () => {
    const declaredIn = (path, type) => {
      const { statements } = ts.createSourceFile(path, read(path), ts.ScriptTarget.Latest);
      const { members } = statements.find((each) => each.name?.text === type);
      return members.map(({ name }) => name.text);
    };
    const tier = createTestTier({ election: 'payments' });
    const client = tier.createClient();
    tier.elect({ address: 'one:80' });
    const fields = {
      ElectorOptions: [
        ...declaredIn('services/elector/src/options/options.ts', 'ElectorOptions'),
        ...declaredIn('services/elector/src/options/credentials.ts', 'ProtectionOptions'),
      ],
      EtcdUser: declaredIn('services/elector/src/etcd/sign-in.ts', 'EtcdUser'),
      ClientOptions: [
        ...declaredIn('packages/client/src/options/client-options.ts', 'ClientOptions'),
        ...declaredIn('packages/client/src/options/security-options.ts', 'SecurityOptions'),
      ],
      LeaderResult: Object.keys(await client.getLeader()),
    };
    await client.close();
    const page = ['elector-library', 'client-library']
      .map((name) => read(`docs/reference/${name}.md`))
      .join('');
    const sectionOf = (type) => page.split(/^#+ /m).find((each) => each.startsWith(`${type}\n`));
    const missing = Object.entries(fields)
      .flatMap(([type, names]) => names.map((name) => [type, name]))
      .filter(([type, name]) => !new RegExp(`^- \`(\\w+, )*${name}\\b`, 'm').test(sectionOf(type)));
    assert.deepEqual(missing, []);
    assert.match(page, /Codes of HeraldClientError[^#]*\| `NO_LEADER` \|/);
    assert.doesNotMatch(sectionOf('Candidacy'), /`(move|start)\(/);
  });

  it('describes each function and member, and an inherited one only once', () => {
    const rows = describeLibraries()
      .flatMap(([, exported]) => exported)
      .flatMap(({ name, rows }) => rows.map(([text, about]) => [`${name}.${text}`, about]));
    assert.deepEqual(
      rows.filter(([, about]) => about === ''),
      [],
    );
    assert.equal(rows.filter(([name]) => name.includes('.getLeader(')).length, 1);
    assert.equal(rows.find(([name]) => /^Client\..*getLeader/.test(name))[1], 'See `Election`.');
  });

  it('lists only JSON fields that exist', () => {
    assert.ok(promised.length > 10);
    for (const [name, fields] of promised) {
      const answer = JSON.parse(answers.get(name));
      const missing = fields.filter((field) => !has(answer, field.split('.')));
      assert.deepEqual(missing, [], `herald ${name}: ${answers.get(name)}`);
    }
  });

  it('has metrics whose names and units follow the conventions of Prometheus', () => {
    assert.ok(shown.size > 30);
    for (const [name, { type, help }] of shown) {
      assert.match(name, /^(herald|process|nodejs)(_[a-z0-9]+)+$/);
      assert.equal(name.endsWith('_total'), type === 'counter', `${name} is a ${type}`);
      assert.doesNotMatch(
        name,
        /_(ms|milliseconds|minutes|hours|kb|mb|percent|count|sum|bucket)\b/,
      );
      assert.notEqual(help, '', name);
    }
  });

  it('has the metrics that alerts and dashboard ask for, and each alert has its remedy', () => {
    const alerts = read('deploy/prometheus/alerts.yml');
    const asked = `${alerts}${read('deploy/grafana/herald.json')}`.match(
      /\b(herald|process|nodejs)_\w+/g,
    );
    const names = new Set(asked.map((name) => name.replace(/_(bucket|count|sum)$/, '')));
    assert.ok(names.size > 20);
    assert.deepEqual(
      [...names].filter((name) => !shown.has(name)),
      [],
    );
    const sections = read('docs/TROUBLE.md').match(/(?<=^### )Herald\w+$/gm);
    assert.deepEqual(alerts.match(/(?<=alert: )\w+/g), sections);
    assert.doesNotMatch(alerts, /https?:/);
    const links = alerts.match(/(?<=description: .+\n +runbook: docs\/TROUBLE\.md#)\w+/g);
    assert.deepEqual(
      links,
      sections.map((section) => section.toLowerCase()),
    );
  });
});
