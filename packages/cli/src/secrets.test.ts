/** A marked secret goes into every option and variable that can hold one, and must come out nowhere. */
import assert from 'node:assert/strict';
import { execFileSync } from 'node:child_process';
import { mkdirSync, readdirSync, readFileSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { inspect } from 'node:util';
import { createClient } from '@herald/client';
import { createElector } from '@herald/elector';
import { createLogger } from '@herald/program/log';
import { ProgramHere, runHere } from '@herald/program/test-support';
import {
  eventually,
  foundCluster,
  patienceMs,
  startEtcd,
  takeFreePorts,
  temporaryFolder,
} from '@herald/testbed';
import { listCommands } from './commands.ts';
import { createProgram } from './program.ts';

const mark = 'S3CRET';
const base64 = `MC4CAQAw${mark}${'a/'.repeat(20)}${mark}`;
const pem = `-----BEGIN PRIVATE KEY-----\n${base64}\n-----END PRIVATE KEY-----\n`;
const url = `http://app:${mark}@127.0.0.1:1/x`;

function assertClean(text: string, where: string): void {
  const leak = text.split('\n').find((line) => line.includes(mark));
  assert.equal(leak, undefined, `${where}: ${leak}`);
}

const herald = (argv: readonly string[], env = {}) => runHere(createProgram(), argv, env);

test('K12: no command prints a key or a password that is given in place of a path or an address', async () => {
  const tried = new Set<string>();
  for (const listed of listCommands()) {
    for (const { env, flag: usage } of Object.values((await listed.load()).options)) {
      const [flag = ''] = usage.split(' ');
      const isPath = /key|cert|-ca$|password/.test(flag) && usage.includes('<');
      const isAddress = /^--(etcd|join|check)$/.test(flag) && listed.name !== 'certs';
      const paths = flag.includes('password') ? [mark, `/${mark}/x`, pem] : [pem, base64];
      const addresses = [url.replace('http', 'ftp'), url.replace('http://', '')];
      for (const secret of isPath ? paths : isAddress ? addresses : []) {
        const command = listed.name.split(' ');
        const ways = [[flag, secret], [`${flag}=${secret}`], [flag, ...secret.split(/\s/)]];
        for (const words of ways) {
          const { exit, stderr, stdout } = await herald([...command, ...words]);
          assertClean(stdout + stderr, `${listed.name} ${flag}`);
          // A path that does not exist gives 3, because it may still appear.
          assert.ok((exit === 2 || (isPath && exit === 3)) && stderr.includes(`${flag}: `), stderr);
        }
        if (env === undefined) continue;
        const { stderr, stdout } = await herald(command, { [env]: secret });
        assertClean(stdout + stderr, `${listed.name} ${env}`);
        if (stderr.includes(`${env}: `)) tried.add(env);
      }
    }
  }
  for (const name of ['SIGNING_KEY', 'TLS_KEY', 'ETCD_KEY', 'ETCD_PASSWORD_FILE', 'KEYS', 'CHECK'])
    assert.ok(tried.has(`HERALD_${name}`), name);
  for (const argv of [
    ['keys', 'show', pem],
    ['keys', 'show', base64],
    ['keys', 'show', '--', pem],
    ['elector', '--etcd-password', mark],
    ['elector', '--etcd-password', `-${mark}`],
    ['elector', '--id', '--etcd-password', mark],
  ]) {
    const { exit, stderr, stdout } = await herald(argv);
    assertClean(stdout + stderr, argv.join(' '));
    assert.equal(exit, 2);
  }
});

test('a mistyped path is easy to find', async () => {
  const { path } = await temporaryFolder('herald-secrets');
  const elector = ['elector', '--insecure', '--election', 'a', '--etcd-username', 'a'];
  const said = async (file: string) =>
    (await herald([...elector, '--etcd-password-file', file])).stderr;
  assert.ok((await said(join(path, 'no', 'pasword'))).includes(join(path, 'no', 'pasword')));
  assert.match(await said('/etcc/password'), /no file or folder in \/ \(did you mean \/etc\?\)/);
  const long = 'secrets/production/herald/electors/first/signing.key';
  assert.ok((await herald(['keys', 'show', long])).stderr.includes(long));
});

test('K12: the library quotes no secret that is given in the wrong place', async () => {
  const elections = ['a'];
  for (const start of [
    () => createElector({ elections, keys: pem }),
    () => createElector({ elections, keys: base64 }),
    () => createElector({ elections, tls: pem as never }),
    () => createElector({ elections, insecure: true, etcd: url }),
    () =>
      createElector({
        elections,
        etcd: { endpoints: 'http://127.0.0.1:1', user: `root:${mark}` as never },
      }),
    () => createClient({ election: 'a', seeds: ['127.0.0.1:1'], keys: pem }),
    () => createClient({ election: 'a', seeds: [url], insecure: true }),
  ]) {
    await assert.rejects(
      async () => await start(),
      (error) => !inspect(error, { depth: 9 }).includes(mark),
    );
  }
});

/** A form that no pattern knows, and a password in a URL, which not even the log gets. */
const password = 'hunter 2';
const ownText = `tool -a ${mark} postgres://app:${password}@db`;
const shown = `tool -a ${mark} postgres://…@db`;

for (const security of ['with keys', 'insecure']) {
  test(`K12: ${security}, the text of a job or a check reaches only the log and operators`, async () => {
    await using etcd = await startEtcd();
    await using folder = await temporaryFolder('herald-secrets');
    const { path } = folder;
    await herald(['certs', '--cluster', 'default', '--out', path]);
    await foundCluster(etcd, 'default');
    const isInsecure = security === 'insecure';
    const as = (role: string) => (isInsecure ? ['--insecure'] : ['--keys', join(path, role)]);
    const ports = (await takeFreePorts(4)).map((port) => `127.0.0.1:${port}`);
    const [grpc, http, nodeHttp, nodeGrpc] = ports as [string, string, string, string];

    // An earlier release has stored its texts.
    const at = '2027-01-01T00:00:00Z';
    const run = {
      due: at,
      attempt: 1,
      by: 'old',
      epoch: '1',
      begun: at,
      result: 'failed',
      detail: ownText,
    };
    const job = { schedule: '0 0 1 1 *', timezone: 'UTC', lineage: 0, since: at, runs: [run] };
    const end = { cause: 'failed-check', detail: ownText, at };
    const leaderships = [
      { token: '0:1', id: 'old', began: at, end },
      ...['step-down', 'etcd-refused', 'etcd-unreachable'].map((cause, index) => ({
        token: `0:${4 + index}`,
        id: 'old',
        began: at,
        end: { ...end, cause },
      })),
      {
        token: '0:3',
        id: 'old',
        began: at,
        end: { cause: 'step-down', by: 'al', detail: url, at },
      },
    ];
    await etcd.ctl('put', 'herald/default/.jobs/old', JSON.stringify({ herald: 1, ...job }));
    await etcd.ctl(
      'put',
      'herald/default/.history/old',
      JSON.stringify({ herald: 1, leaderships }),
    );

    const common = [
      '--log-level',
      'debug',
      '--check-interval',
      '100ms',
      '--check-timeout',
      '20s',
      '--ttl',
      '60s',
    ];
    await using checked = new ProgramHere(
      createProgram(),
      [
        'elector',
        ...as('elector'),
        ...common,
        '--etcd',
        etcd.endpoint,
        '--election',
        'command',
        '--listen',
        grpc,
        '--http-listen',
        http,
      ],
      { HERALD_CHECK_COMMAND: `test ! -e ${path}/broken || { echo "${ownText}"; exit 7; }` },
    );
    await using node = new ProgramHere(createProgram(), [
      'node',
      ...as('node'),
      '--join',
      grpc,
      '--listen',
      nodeGrpc,
      '--http-listen',
      nodeHttp,
    ]);
    let log = '';
    let isBroken = false;
    const fail = (): never => {
      throw Object.assign(new RangeError(ownText), { code: 'E_DUMP', signal: ownText });
    };
    const destination = { write: (line: string) => void (log += line) };
    await using library = await createElector({
      ...(isInsecure ? { insecure: true } : { keys: join(path, 'elector') }),
      ...{ listen: '127.0.0.1:0', join: [grpc], ttlSeconds: 60, handleSignals: false },
      etcd: { endpoints: etcd.endpoints, waitMs: patienceMs },
      elections: ['job', 'health', 'stepping'],
      health: ({ election }) => election !== 'health' || !isBroken || fail(),
      logger: createLogger({ name: 'library', level: 'info', destination }),
    });
    library.election('job').schedule('0 0 1 1 *', fail, { since: new Date(0) });
    const ask = async (role: string, ...argv: string[]) => {
      const { stderr, stdout } = await herald([
        ...argv,
        ...as(role),
        '--timeout',
        '20s',
        '--join',
        grpc,
      ]);
      return stdout + stderr;
    };
    await checked.logged('leadership started');
    await node.logged('HTTP server ready');
    const reason = 'see http://wiki/?page=1 and ask bob@example.com about';
    const stepDown = await ask('operator', 'step-down', 'command', '--reason', `${reason} ${url}`);
    assert.match(stepDown, /stepped down/);
    await eventually(
      'both lead',
      () =>
        checked.stdout.split('leadership started').length > 2 &&
        library.election('health').isLeader(),
    );
    await library.election('stepping').leadership().next();
    const caught = Object.assign(new SyntaxError(ownText), { code: 'E_CAUGHT' });
    await library.election('stepping').stepDown(caught, { graceful: false });
    isBroken = true;
    writeFileSync(join(path, 'broken'), '');

    const stored = await eventually('each failure is stored', async () => {
      const keys = (await etcd.keys('herald/')).filter(({ key }) => !key.endsWith('/old'));
      const text = JSON.stringify(keys.map(({ value }) => value));
      const hasAll = ['exit code 7 (', 'SyntaxError E_CAUGHT ('].every((each) =>
        text.includes(each),
      );
      return hasAll && text.split('RangeError E_DUMP (').length > 2 && text;
    });
    assertClean(stored, 'etcd');
    assert.ok(stored.includes(`${reason} http://…@127.0.0.1:1/x`), stored);
    for (const each of [checked.stdout, log])
      assert.ok(each.includes(shown) && !each.includes(password), each);
    assertClean(
      node.stdout +
        JSON.stringify(library.election('job').job) +
        library.election('health').trouble,
      'the library',
    );

    const get = async (url: string, until = /^data: .*\n\n/m): Promise<string> => {
      const response = await fetch(url, { signal: AbortSignal.timeout(patienceMs) });
      if (!response.headers.get('content-type')?.includes('event-stream')) return response.text();
      let text = '';
      for await (const chunk of response.body!) {
        text += Buffer.from(chunk as Uint8Array).toString();
        if (until.test(text)) break;
      }
      return text;
    };
    const bothChecks = new RegExp(
      `^(?=[^]*check failed: exit code 7)(?=[^]*check failed: RangeError)|${mark}`,
    );
    assertClean(await get(`http://${nodeHttp}/v1/overview`, bothChecks), 'the web UI');
    const elections = ['command', 'job', 'health', 'stepping', 'old'];
    for (const address of [http, nodeHttp]) {
      const { paths } = JSON.parse(await get(`http://${address}/openapi.json`)) as {
        paths: object;
      };
      for (const route of Object.keys(paths))
        for (const name of elections)
          assertClean(await get(`http://${address}${route.replace('{election}', name)}`), route);
    }
    assert.match(await get(`http://${nodeHttp}/v1/elections/health/history`), /E_DUMP/);
    assert.match(await get(`http://${nodeHttp}/v1/elections/stepping/history`), /E_CAUGHT/);

    for (const [isOwn, ...argv] of [
      [true, 'status'],
      [true, 'runs', 'old'],
      [true, 'runs'],
      [true, 'history', 'old'],
      [false, 'runs', 'job'],
      [false, 'history', 'health'],
      [false, 'history', 'command'],
    ] as const) {
      const answer = await ask('operator', ...argv, '--json');
      assert.deepEqual([answer.includes(shown), answer.includes(password)], [isOwn, false], answer);
      // The two checks and the job.
      if (argv[0] === 'status')
        assert.match(
          answer,
          /^(?=[^]*exit code 7: tool)(?=[^]*failed: tool)(?=[^]*"detail": ?"tool)/,
        );
      if (isInsecure) continue;
      const forClient = await ask('client', ...argv, '--json');
      assert.match(forClient, /failed/);
      assertClean(forClient, argv.join(' '));
    }
  });
}

test('K12: the name of a command that cannot be started reaches only the log and operators', async () => {
  await using etcd = await startEtcd();
  const ports = (await takeFreePorts(3)).map((port) => `127.0.0.1:${port}`);
  const [grpc, other, http] = ports as [string, string, string];
  const replica = (id: string, ...flags: string[]) =>
    new ProgramHere(createProgram(), [
      ...['run', '--insecure', '--election', 'dump', '--id', id, '--etcd', etcd.endpoint, ...flags],
      ...['--ttl', '60s', '--log-level', 'info', '--schedule', '0 0 1 1 *'],
      ...['--', `PGPASSWORD=${mark}`, 'pg_dump'],
    ]);
  await using leader = replica('a', '--listen', grpc, '--http-listen', http);
  await leader.logged('leadership started');
  await using standby = replica('b', '--listen', other, '--join', grpc);
  await standby.logged('elector ready');
  const there = ['--insecure', '--join', grpc, '--timeout', '20s'];
  assert.match((await herald(['status', ...there])).stdout, new RegExp(`${mark}" is not found`));
  await herald(['runs', 'dump', '--now', ...there]);
  const stored = await eventually('the run to be left to the standby', async () => {
    const text = JSON.stringify((await etcd.keys('herald/')).map(({ value }) => value));
    return text.includes('not found') && text;
  });
  assertClean(stored, 'etcd');
  let overview = '';
  for await (const chunk of (await fetch(`http://${http}/v1/overview`)).body!)
    if ((overview += Buffer.from(chunk as Uint8Array).toString()).includes('not found')) break;
  assertClean(overview, 'the web UI');
});

test('a signing key that was replaced as SECURITY.md says is not trusted after a renewal', async () => {
  await using folder = await temporaryFolder('herald-secrets');
  const trusted = async (): Promise<string> => {
    await herald(['certs', '--cluster', 'prod', '--out', folder.path]);
    return readFileSync(join(folder.path, 'client', 'trusted-keys.pem'), 'utf8');
  };
  const stolen = await trusted();
  rmSync(join(folder.path, 'elector', 'signing.key'));
  const replaced = await trusted();
  assert.ok(!replaced.includes(stolen));
  assert.equal(await trusted(), replaced);
});

test('Git ignores the folders that Herald creates for keys, and no others', async () => {
  const { path } = await temporaryFolder('herald-secrets');
  mkdirSync(join(path, 'mine'));
  writeFileSync(join(path, 'mine', 'notes'), '');
  await herald(['certs', '--cluster', 'a', '--etcd', 'etcd-1', '--out', join(path, 'mine')]);
  await herald(['keys', 'new', '--out', join(path, 'new', 'pair')]);
  assert.ok(readdirSync(join(path, 'new', 'pair')).includes('signing.key'));
  const added = execFileSync('sh', ['-c', 'git init -q && git add . && git ls-files'], {
    cwd: path,
    env: { PATH: process.env['PATH'] },
  });
  assert.equal(String(added), 'mine/notes\n');
});
