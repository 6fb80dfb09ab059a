/**
 * Tests that commands accept a service's variables, because operators run `herald` in its pod or with its unit's
 * variables.
 */
import assert from 'node:assert/strict';
import { readFileSync } from 'node:fs';
import { test } from 'node:test';
import { parseEnv } from 'node:util';
import type { Environment } from '@herald/program';
import { runHere } from '@herald/program/test-support';
import { temporaryFolder } from '@herald/testbed';
import { createProgram } from './program.ts';
import { ofOptions, variables } from './variables.ts';

const program = createProgram();
const commands = await Promise.all(program.commands.map((listed) => listed.load()));
const io = commands.filter((command) => command.variables !== undefined);
const needingOneElection = ['leader', 'watch', 'convergence', 'trace', 'step-down'];

/** Parses a command's options without running it, and prints the election that it would ask about. */
async function read(name: string, env: Environment, ...flags: string[]) {
  const command = io.find((each) => each.name === name);
  assert.ok(command);
  const run: typeof command.run = ({ options, print }) => {
    print(`${JSON.stringify(options['election'] ?? null)}\n`);
    return Promise.resolve();
  };
  const listed = { name, summary: '', load: () => Promise.resolve({ ...command, run }) };
  const argv = [...name.split(' '), ...flags];
  const { stderr, stdout } = await runHere({ ...program, commands: [listed] }, argv, env);
  return { stderr, stdout };
}

function unitVariables(role: string): Environment {
  const file = new URL(`../../../deploy/systemd/${role}.env`, import.meta.url);
  return parseEnv(readFileSync(file, 'utf8').replaceAll('#HERALD_', 'HERALD_'));
}

test('every command that queries a cluster accepts the variables of a service without a warning', async () => {
  await using folder = await temporaryFolder('herald-variables');
  await runHere(program, ['certs', '--cluster', 'prod', '--elector', 'e', '--out', folder.path]);
  const pod = {
    HERALD_ADDRESS: 'own-address:8080',
    HERALD_ADVERTISE: 'own-address:7400',
    HERALD_ELECTION: 'payments=own-address:8080',
    HERALD_ETCD: 'https://etcd.example.com:2379',
    HERALD_HTTP_LISTEN: '[::]:9400',
    HERALD_ID: 'machine-1',
    HERALD_JOIN: 'herald-elector.default.svc:7400',
    HERALD_STATE: '/state',
  };
  assert.ok(io.length >= 13);
  for (const { name, options } of io) {
    const own = Object.values(options).map((option) => option.env as string);
    const unread = variables.filter((variable) => !own.includes(variable));
    const everything = Object.fromEntries(unread.map((variable) => [variable, 'any']));
    const node = { ...unitVariables('node'), HERALD_ELECTION: 'payments' };
    for (const service of [pod, unitVariables('elector'), node, { ...pod, ...everything }]) {
      const env = { ...service, HERALD_KEYS: `${folder.path}/e` };
      const stdout = 'election' in options ? '"payments"' : 'null';
      assert.deepEqual({ name, ...(await read(name, env)) }, { name, stderr: '', stdout });
    }
  }
});

test('if HERALD_ELECTION names several elections, a command shows all or requires --election', async () => {
  const env = { HERALD_INSECURE: 'true', HERALD_ELECTION: 'payments=[::1]:8080, reports' };
  for (const { name } of io) {
    const ended = await read(name, env);
    if (!needingOneElection.includes(name)) {
      assert.deepEqual(ended, { stderr: '', stdout: 'null' });
      continue;
    }
    const problem = 'names several elections; choose one with --election, got "payments,reports"';
    assert.ok(ended.stderr.includes(`HERALD_ELECTION: ${problem}`), ended.stderr);
    const chosen = await read(name, env, '--election', 'reports');
    assert.deepEqual(chosen, { stderr: '', stdout: '"reports"' });
  }
});

test('the settings of docker-compose.yml are not taken for typos', async () => {
  const ports = { HERALD_PORT: '7411', HERALD_HTTP_PORT: '9411', HERALD_PORT_PREFIX: '175' };
  const { stderr } = await read('status', { HERALD_INSECURE: 'true', ...ports });
  assert.equal(stderr, '');
});

test('the list of variables is complete, and a typo still gets a warning', async () => {
  const options = commands.flatMap((command) => Object.values(command.options));
  const names = options.flatMap(({ env }) => env?.replace('HERALD_', '') ?? []);
  // Every service also gets the options of its log.
  assert.deepEqual(new Set(ofOptions.split(/\s+/)), new Set([...names, 'LOG_FORMAT', 'LOG_LEVEL']));
  const { stderr } = await read('status', { HERALD_INSECURE: 'true', HERALD_JION: 'a:1' });
  assert.match(stderr, /HERALD_JION is ignored; did you mean HERALD_JOIN\?/);
});

test('no command defines a flag or a variable twice', () => {
  for (const { name, options, service } of commands) {
    const ofLog = ['--log-level', '--log-format', 'HERALD_LOG_LEVEL', 'HERALD_LOG_FORMAT'];
    const names = ['--help', '--version', ...(service ? ofLog : [])];
    for (const { env, flag } of Object.values(options)) {
      // A switch can also be negated.
      if (flag.includes(' ')) names.push(flag.slice(0, flag.indexOf(' ')));
      else names.push(flag, flag.replace('--', '--no-'));
      if (env !== undefined) names.push(env);
    }
    const twice = names.filter((each, index) => names.indexOf(each) !== index);
    assert.deepEqual({ name, twice }, { name, twice: [] });
  }
});
