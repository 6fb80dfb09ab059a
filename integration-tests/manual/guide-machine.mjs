/** One machine of a guide, with the reader's shell and the programs that the reader has started on it. */
import assert from 'node:assert/strict';
import { writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { eventually } from '@herald/testbed';
import { ETCD_SERVES, execute, runBlock, startsEtcd } from '../../scripts/documents.mjs';

/** etcd hands over its own leadership at once, but then waits 7 s for its clients' watches to end. */
const ETCD_GRACE_MS = 1_000;

export class GuideMachine {
  #host;
  #variables = { CLONE: process.cwd() };
  /** Each command that has to go on running, with its process. */
  #programs = new Map();
  #stopped = [];

  constructor(host) {
    this.#host = host;
  }

  save(file, text) {
    writeFileSync(join(this.#host.home, file), text);
  }

  receive(source, file, destination) {
    return this.#host.receive(join(source.#host.home, file), join(this.#host.home, destination));
  }

  /** Lets a shell work out the values, and keeps them for later blocks. */
  async export(text) {
    const names = text.match(/(?<= )\w+(?==)/g);
    const script = `${text}printenv ${names.join(' ')}`;
    const values = (await this.#host.output(['bash', '-ec', script], this.#shell)).split('\n');
    for (const [at, name] of names.entries()) this.#variables[name] = values[at];
  }

  run(use, program) {
    const { enter, home, name } = this.#host;
    const variables = Object.entries(this.#variables).map((pair) => pair.join('='));
    const options = { enter: [...enter, ...variables, 'env', `--chdir=${home}`] };
    return runBlock(use, program, options).catch((error) => {
      const { message, stderr = message, stdout = '' } = error;
      throw new Error(`This failed on ${name}:\n${program}\n${stdout}${stderr}`);
    });
  }

  /** Runs each line once, as cron does when it is due, and saves the output as `mail`. */
  async runCrontab(text) {
    assert.doesNotMatch(text, /%/, 'cron ends a command at a percent sign');
    await this.#installGlobally();
    const variables = Array.from(text.matchAll(/^(\w+)=(.*)/gm), (match) => match.slice(1));
    const env = { PATH: '/usr/bin:/bin', ...Object.fromEntries(variables) };
    for (const [, command] of text.matchAll(/^[\d*]\S* +(?:\S+ +){4}(.*)/gm)) {
      const script = `{ ${command}\n} >>mail 2>&1 || { cat mail; exit 1; }`;
      await this.#host.output(['/bin/sh', '-c', script], { env, cwd: this.#host.home });
    }
  }

  async start(lines) {
    for (const line of lines) {
      const name = `"${line}" on ${this.#host.name}`;
      const program = this.#host.start(['bash', '-c', line], { ...this.#shell, name });
      this.#programs.set(line, program);
      if (!startsEtcd(line)) continue;
      // A reader sees etcd come up before going on. An elector waits for it only ten seconds.
      const serves = () => ETCD_SERVES.test(program.stdout + program.stderr);
      await eventually(`${name} to serve`, () => serves() || !program.isRunning);
      this.checkPrograms();
    }
  }

  async stop() {
    const programs = [...this.#programs];
    this.checkPrograms();
    this.#programs.clear();
    this.#stopped.push(...programs.map(([line]) => line));
    const stop = ([line, each]) => each.stop(startsEtcd(line) ? { graceMs: ETCD_GRACE_MS } : {});
    await Promise.all(programs.map(stop));
  }

  startAgain() {
    return this.start(this.#stopped.splice(0));
  }

  checkPrograms() {
    for (const each of this.#programs.values()) assert.ok(each.isRunning, `${each.name} has ended`);
  }

  describePrograms() {
    const describe = ({ exit, name, stderr, stdout }) =>
      `--- ${name} ${exit === undefined ? 'runs' : `has ended with ${exit}`}, and last printed:\n` +
      `${stdout.slice(-500)}${stderr.slice(-1_000)}`;
    return [...this.#programs.values()].map(describe).join('\n');
  }

  async switchOff() {
    await Promise.all([...this.#programs.values()].map((each) => each[Symbol.asyncDispose]()));
  }

  get #shell() {
    return { env: this.#variables, cwd: this.#host.home };
  }

  /** Puts `herald` and `node` where `npm install --global` and Node's installer put them. */
  async #installGlobally() {
    const programs = dirname(await this.#host.output(['sh', '-c', 'command -v herald']));
    const [command, ...args] = this.#host.enterAsRoot;
    await execute(command, [...args, 'mount', '--rbind', programs, '/usr/local/bin']);
  }
}
