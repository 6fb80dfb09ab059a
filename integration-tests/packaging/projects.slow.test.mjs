/**
 * Tests the packages in typical user projects. Each project installs the tarballs, leads on a real etcd, and asks the
 * client for the leader. The files of the projects are in `integration-tests/packaging/projects/`.
 */
import assert from 'node:assert/strict';
import { spawn } from 'node:child_process';
import { randomUUID } from 'node:crypto';
import { once } from 'node:events';
import {
  appendFileSync,
  cpSync,
  existsSync,
  readdirSync,
  readFileSync,
  realpathSync,
  renameSync,
  rmSync,
  writeFileSync,
} from 'node:fs';
import { join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import {
  foundCluster,
  eventually,
  startEtcd,
  startProgram,
  takeFreePorts,
  temporaryFolder,
} from '@herald/testbed';
import { execute, readDocument } from '../../scripts/documents.mjs';
import { assemblePackage } from '../../scripts/pack.mjs';
import { bun, deno, esbuildVersion, runtimeVersions } from './runtimes.mjs';

const INSTALL_MS = 10 * 60_000;
/** Shorter than the lease in `lead.cjs`. */
const RUN_MS = 2 * 60_000;

const toolVersions = [
  '@arethetypeswrong/cli@0.18.6',
  '@vercel/ncc@0.45.0',
  ...runtimeVersions,
  esbuildVersion,
  'jest@30.5.2',
  'pnpm@10.34.10',
  'newest-pnpm@npm:pnpm@12.32.0',
  'publint@0.3.25',
  'typescript@5.9.3',
  'vitest@5.1.2',
  'yarn@1.22.22',
  'yarn-4@npm:@yarnpkg/cli-dist@4.19.0',
];

const { path: scratch } = await temporaryFolder('herald-projects');

/** The tools send no reports, look for no updates, and keep their caches in `scratch`. */
const environment = {
  ...process.env,
  BUN_RUNTIME_TRANSPILER_CACHE_PATH: '0',
  DENO_DIR: join(scratch, 'deno-cache'),
  DENO_NO_UPDATE_CHECK: '1',
  DO_NOT_TRACK: '1',
  NEXT_IGNORE_INCORRECT_LOCKFILE: '1',
  NEXT_TELEMETRY_DISABLED: '1',
  NO_COLOR: '1',
  npm_config_update_notifier: 'false',
  TMPDIR: scratch,
  YARN_CACHE_FOLDER: join(scratch, 'yarn-cache'),
};

let etcd, tarballs, tools, shared;

before(async () => {
  const [herald, client] = [await pack('packages/cli'), await pack('packages/client')];
  tarballs = { herald, client };
  [tools, shared] = await Promise.all([
    install('tools', ...toolVersions),
    install('shared', herald, client, '@types/node@26.6.13'),
  ]);
  etcd = await startEtcd();
});

after(async () => {
  await etcd?.[Symbol.asyncDispose]();
});

/** Packs outside of `dist-packages`, which another test rewrites meanwhile. */
async function pack(source) {
  const folder = await assemblePackage(source, 'dist/for-projects');
  const file = await run(scratch, ['npm', 'pack', folder, '--loglevel=error']);
  return join(scratch, file.trim());
}

/** Runs a command and returns its output. A failure includes the output, because compilers report there. */
async function run(cwd, [program, ...words], { env, timeout = INSTALL_MS } = {}) {
  const options = { cwd, env: { ...environment, ...env }, timeout, killSignal: 'SIGKILL' };
  const { stdout } = await execute(program, words, options).catch((error) => {
    error.message += error.stdout;
    throw error;
  });
  return stdout;
}

/** A CommonJS project, with nothing installed yet. */
function project(name) {
  const cwd = join(scratch, name);
  cpSync('integration-tests/packaging/projects', cwd, { recursive: true });
  writeFileSync(join(cwd, 'package.json'), JSON.stringify({ private: true }));
  return cwd;
}

async function install(name, ...packages) {
  const cwd = project(name);
  const options = ['--prefer-offline', '--no-audit', '--ignore-scripts', '--save-exact'];
  await run(cwd, ['npm', 'install', ...options, ...packages]);
  return cwd;
}

const tool = (name, cwd = tools) => join(cwd, 'node_modules/.bin', name);

/** For tools that are installed in two versions, of which only one can be in `.bin`. */
const toolFile = (path) => join(tools, 'node_modules', path);

/** The variables that `lead.cjs` reads. */
async function settings(given) {
  const [port] = await takeFreePorts(1);
  return { ETCD: etcd.endpoint, ELECTION: randomUUID(), LISTEN: `127.0.0.1:${port}`, ...given };
}

const LEADS = /^127\.0\.0\.1:8080 leads$/m;

/** Checks that the command becomes the leader, and then exits by itself. */
async function leads(cwd, command, given) {
  const env = await settings(given);
  assert.match(await run(cwd, command, { env, timeout: RUN_MS }), LEADS);
}

/** Moves a build's output to a folder of its own. For the rest of the test the project is gone, as on a server. */
function deploy(t, cwd, output) {
  const server = join(scratch, randomUUID());
  renameSync(join(cwd, output), server);
  renameSync(cwd, `${cwd}-gone`);
  t.after(() => renameSync(`${cwd}-gone`, cwd));
  return server;
}

describe('Herald leads in Node', () => {
  it('as an ES module', () => leads(shared, ['node', 'import.mjs']));

  it('with `require`', () => leads(shared, ['node', 'require.cjs']));

  it('with both in one process, which get the same classes', () =>
    leads(shared, ['node', 'both.mjs']));

  it('in a worker thread', () => leads(shared, ['node', 'worker.mjs']));
});

describe("under Node's permission model", () => {
  const withoutNet = () => ['node', '--permission', `--allow-fs-read=${realpathSync(shared)}`];
  const node = (...words) => [...withoutNet(), '--allow-net', ...words];
  const crashed = { signal: 'SIGKILL', killed: false };

  it('Herald leads', () => leads(shared, node('import.mjs')));

  it('createElector rejects without `--allow-net`, and names that flag', async () => {
    const code = `require('herald').createElector({ elections: ['a'], insecure: true })
      .catch((error) => console.log(error.code, error.message))`;
    const stdout = await run(shared, [...withoutNet(), '--eval', code]);
    assert.match(stdout, /^LISTEN_FAILED .*--allow-net/);
  });

  it('the client can be imported alone', () =>
    run(shared, node('--eval', "require('@herald/client')")));

  it('`lastWill` warns once, and names the remedy', async () => {
    const error = await leads(shared, node('import.mjs'), { CRASH: 'yes' }).catch((each) => each);
    const warnings = error.stderr.match(/HeraldWarning.*/g);
    assert.equal(warnings.length, 1);
    assert.match(warnings[0], /no last will.*--allow-child-process/);
  });

  it('the last will works with that remedy', async () => {
    const [command, ELECTION] = [node('--allow-child-process', 'import.mjs'), randomUUID()];
    const silently = { ...crashed, stderr: /^(?![^]*HeraldWarning)/ };
    await assert.rejects(leads(shared, command, { ELECTION, CRASH: 'yes' }), silently);
    await leads(shared, command, { ELECTION });
  });
});

describe('Herald leads in another runtime', () => {
  it('Bun', () =>
    leads(shared, [join(tools, 'node_modules', bun, 'bin/bun'), '--no-install', 'import.mjs']));

  it('Deno', () => {
    const words = ['run', '--allow-all', '--cached-only', 'import.mjs'];
    return leads(shared, [join(tools, 'node_modules', deno, 'deno'), ...words]);
  });
});

describe('Herald leads in a test', () => {
  const words = ['--no-watchman', `--testTimeout=${RUN_MS}`, 'jest.spec.js'];

  it('of Jest 29, in CommonJS', async () =>
    leads(shared, [tool('jest', await install('jest-29', 'jest@29.7.0')), ...words]));

  it('of Jest 30, in CommonJS', () => leads(shared, [tool('jest'), ...words]));

  it('of Vitest', () => {
    const options = ['--globals', `--testTimeout=${RUN_MS}`, '--disableConsoleIntercept'];
    return leads(shared, [tool('vitest'), 'run', ...options, 'vitest.spec.mjs']);
  });
});

describe("Herald fits the tools of a user's tests and logs", () => {
  let cwd;
  before(async () => {
    const runners = ['jest@30.5.2', 'jest-environment-jsdom@30.5.2', 'vitest@5.1.2'];
    const mocks = [
      'msw@3.0.13',
      'nock@14.0.10',
      'nock-15@npm:nock@15.0.7',
      'node-mocks-http@1.18.1',
    ];
    cwd = await install('beside', tarballs.herald, ...runners, ...mocks, 'winston@3.19.0');
  });

  it("under Jest's jsdom the test elector works, and the real one names its environment", () =>
    run(cwd, [tool('jest', cwd), '--no-watchman', '--env=jsdom', 'jsdom.spec.js']));

  it("under Vitest's jsdom it leads", () => {
    const options = ['--globals', `--testTimeout=${RUN_MS}`, '--disableConsoleIntercept'];
    const words = ['run', ...options, '--environment=jsdom', 'vitest.spec.mjs'];
    return leads(cwd, [tool('vitest', cwd), ...words]);
  });

  it('the guard takes a mocked request, and etcd starts under msw and nock', () =>
    run(cwd, ['node', 'mocks.cjs']));

  it("winston causes one warning, and keeps each line's text through the reference's adapter", () => {
    const { blocks } = readDocument('docs/reference/elector-library.md');
    const { file, text } = blocks.find((each) => each.file === 'winston-adapter.mjs');
    writeFileSync(join(cwd, file), text);
    return run(cwd, ['node', 'winston.mjs'], { env: { ETCD: etcd.endpoint } });
  });
});

describe('Herald has types, and leads, in TypeScript 5', () => {
  for (const module of ['commonjs', 'node16']) {
    it(`with \`module: ${module}\``, async () => {
      const options = ['--module', module, '--target', 'es2021', '--strict', '--skipLibCheck'];
      await run(shared, [tool('tsc'), ...options, 'typed.ts']);
      await leads(shared, ['node', 'typed.js']);
    });
  }
});

describe('Herald leads in a bundle', () => {
  const esbuild = ['--bundle', '--platform=node', '--outfile=out/index.js'];
  const bundlers = {
    'esbuild, from CommonJS': ['esbuild', 'require.cjs', ...esbuild],
    'esbuild, from an ES module and minified': ['esbuild', 'import.mjs', '--minify', ...esbuild],
    ncc: ['ncc', 'build', 'require.cjs', '--out', 'out'],
  };

  for (const [name, [bundler, ...words]] of Object.entries(bundlers)) {
    it(`of ${name}`, async (t) => {
      await run(shared, [tool(bundler), ...words]);
      const server = deploy(t, shared, 'out');
      const command = ['node', bundler === 'ncc' ? 'index.cjs' : 'index.js'];
      await leads(server, command);

      await t.test('whose last will frees the leadership after a crash', async () => {
        const ELECTION = randomUUID();
        const crashed = { signal: 'SIGKILL', killed: false };
        await assert.rejects(leads(server, command, { ELECTION, CRASH: 'yes' }), crashed);
        await leads(server, command, { ELECTION });
      });
    });
  }

  it("of Next's standalone output", async (t) => {
    const next = ['next@16.5.3', 'react@19.3.1', 'react-dom@19.3.1'];
    const cwd = await install('next', tarballs.herald, ...next);
    // Next would set up TypeScript for it.
    rmSync(join(cwd, 'typed.ts'));
    await run(cwd, [tool('next', cwd), 'build']);

    const [port] = await takeFreePorts(1);
    const server = spawn('node', ['server.js'], {
      cwd: deploy(t, cwd, '.next/standalone'),
      env: { ...environment, ...(await settings({ HOSTNAME: '127.0.0.1', PORT: port })) },
      stdio: ['ignore', 'ignore', 'inherit'],
    });
    const ended = once(server, 'exit');
    t.after(async () => {
      server.kill('SIGKILL');
      await ended;
    });

    const request = { method: 'POST', signal: AbortSignal.timeout(RUN_MS) };
    const answer = () => fetch(`http://127.0.0.1:${port}`, request).catch(() => undefined);
    const response = await eventually('Next answers', answer, { timeoutMs: RUN_MS });
    assert.match(await response.text(), LEADS);
  });
});

describe('Herald leads in a project', () => {
  for (const version of ['1.10.11', '1.12.6']) {
    it(`that has grpc-js ${version}`, async () => {
      const cwd = await install(`grpc-${version}`, `@grpc/grpc-js@${version}`, tarballs.herald);
      const own = readFileSync(join(cwd, 'node_modules/@grpc/grpc-js/package.json'), 'utf8');
      assert.equal(JSON.parse(own).version, version);
      await leads(cwd, ['node', '--require', '@grpc/grpc-js', 'import.mjs']);
    });
  }

  it('of Yarn 1, which rejects dependencies that need a later Node', async () => {
    const cwd = project('yarn');
    const registry = await run(cwd, ['npm', 'config', 'get', 'registry']);
    const env = { YARN_DISABLE_SELF_UPDATE_CHECK: 'true', YARN_REGISTRY: registry.trim() };
    await run(cwd, [toolFile('yarn/bin/yarn.js'), 'add', '--non-interactive', tarballs.herald], {
      env,
    });
    await leads(cwd, ['node', 'import.mjs']);
  });

  it("of Yarn 4 with Plug'n'Play", async (t) => {
    const cwd = project('yarn-4');
    writeFileSync(join(cwd, 'yarn.lock'), '');
    const registry = new URL((await run(cwd, ['npm', 'config', 'get', 'registry'])).trim());
    const env = {
      YARN_ENABLE_TELEMETRY: '0',
      YARN_GLOBAL_FOLDER: join(scratch, 'yarn-4-global'),
      YARN_NPM_REGISTRY_SERVER: registry.href.replace(/\/$/, ''),
      YARN_UNSAFE_HTTP_WHITELIST: registry.hostname,
    };
    const yarn = [process.execPath, toolFile('yarn-4/bin/yarn.js'), '--cwd', cwd];
    await run(cwd, [...yarn, 'add', `herald@file:${tarballs.herald}`], { env });
    assert.ok(existsSync(join(cwd, '.pnp.cjs')));
    await leads(cwd, [...yarn, 'node', 'import.mjs'], env);

    await t.test('where the command of `herald run` ends if that is killed', async () => {
      const script = `trap 'echo ended; exit' TERM; echo "runs under $PPID"
        for _ in $(seq 600); do sleep 0.1; done`;
      const options = ['--insecure', '--etcd', etcd.endpoint, '--listen', '127.0.0.1:0'];
      const words = ['run', '--id', 'a', ...options, '--election', randomUUID(), '--ttl', '60s'];
      const variables = Object.entries(env).map((pair) => pair.join('='));
      const command = ['env', ...variables, ...yarn, 'herald', ...words, '--', 'sh', '-c', script];
      const program = startProgram(command);
      t.after(() => program[Symbol.asyncDispose]());
      const started = () => /runs under (\d+)/.exec(program.stdout)?.[1];
      process.kill(Number(await eventually('the command', started)), 'SIGKILL');
      await eventually('its end', () => /^ended$/m.test(program.stdout));
    });

    await t.test('where Herald reads and writes each of its files', async (t) => {
      const at = (...names) => join(cwd, ...names);
      const variables = { ...env, HERALD_CONFIG: at('cluster.env') };
      const herald = (...words) => run(cwd, [...yarn, 'herald', ...words], { env: variables });
      await herald('certs', '--cluster', 'prod', '--out', 'keys');
      await foundCluster(etcd, 'prod');
      writeFileSync(at('password'), 'first');
      const [port] = await takeFreePorts(1);
      const address = `127.0.0.1:${port}`;
      const words = ['run', '--id', 'a', '--election', 'files', '--etcd', etcd.endpoint];
      words.push('--listen', address, '--advertise', address, '--keys', 'keys/elector');
      words.push('--etcd-username', 'root', '--etcd-password-file', 'password');
      words.push('--state', 'state', '--standby', 'leads', '--log-level', 'info');
      const assignments = Object.entries(variables).map((pair) => pair.join('='));
      const start = async () => {
        const command = ['--', 'sh', '-c', 'echo "runs under $PPID"; exec sleep 600'];
        const program = startProgram([
          'env',
          ...assignments,
          ...yarn,
          'herald',
          ...words,
          ...command,
        ]);
        t.after(() => program[Symbol.asyncDispose]());
        const pid = await eventually(
          'the command',
          () => /runs under (\d+)/.exec(program.stdout)?.[1],
        );
        await eventually('the file of --standby', () => existsSync(at('leads')));
        const log = () => program.stdout + program.stderr;
        const stop = async () => {
          process.kill(Number(pid), 'SIGTERM');
          await program.ended();
          assert.ok(!existsSync(at('leads')));
          assert.doesNotMatch(log(), /state folder|previous files stay/);
        };
        return { log, stop };
      };

      const first = await start();
      await herald('use', '--join', address, '--keys', 'keys/operator');
      assert.match(await herald('leader', '--election', 'files'), /files/);
      writeFileSync(at('password'), 'second');
      appendFileSync(at('keys/elector/ca.pem'), '\n');
      for (const name of ['password', 'ca.pem']) {
        const replaced = new RegExp(`files were replaced: .*${name}`);
        await eventually(`the new ${name}`, () => replaced.test(first.log()));
      }
      await first.stop();
      assert.ok(readdirSync(at('state')).some((name) => !name.endsWith('.part')));
      // The second start reads the state folder.
      await (await start()).stop();

      writeFileSync(at('job'), '#!/no/such/interpreter\n', { mode: 0o755 });
      const once = ['once', '--insecure', '--etcd', etcd.endpoint, '--schedule', '* * * * *'];
      await assert.rejects(herald(...once, 'job', '--', './job'), /correct its first line/);
    });

    await t.test('where `yarn bin herald-init` prints a path that can be started', async (t) => {
      const init = await run(cwd, [...yarn, 'bin', 'herald-init'], { env });
      // Outside a container it ends only when no guardian is left on the whole machine.
      const program = startProgram([init.trim(), 'echo', 'started']);
      t.after(() => program[Symbol.asyncDispose]());
      await eventually('its output', () => /^started$/m.test(program.stdout));
    });
  });

  const pnpms = {
    10: ['pnpm/bin/pnpm.cjs'],
    // It fails unless it is told what to do with the install script of this library, which gRPC needs.
    12: ['newest-pnpm/bin/pnpm.mjs', '--allow-build=protobufjs'],
  };
  for (const [version, [file, ...options]] of Object.entries(pnpms)) {
    it(`of pnpm ${version}`, async () => {
      const cwd = project(`pnpm-${version}`);
      const folders = ['store', 'cache'].map(
        (name) => `--config.${name}-dir=${scratch}/pnpm-${name}`,
      );
      await run(cwd, ['node', toolFile(file), 'add', ...folders, ...options, tarballs.herald]);
      await leads(cwd, ['node', 'import.mjs']);
    });
  }
});

for (const name of ['herald', 'client']) {
  describe(`the tarball of ${name}`, () => {
    it('passes publint', () => run(scratch, [tool('publint'), '--strict', tarballs[name]]));

    it('has the right types for every module resolution', () => {
      // `herald/program` is the path of the executable, and exports nothing.
      const options = ['--no-definitely-typed', '--exclude-entrypoints', 'program'];
      return run(scratch, [tool('attw'), tarballs[name], ...options]);
    });
  });
}
