/**
 * The archive, in containers without Node. They share one network that leads nowhere, so the manual's 10.0.0.N are
 * 127.0.0.N. Perl stands in for the user's program, because Debian always has it.
 */
import assert from 'node:assert/strict';
import { chmodSync, readFileSync, writeFileSync } from 'node:fs';
import { basename, join } from 'node:path';
import { after, before, describe, it } from 'node:test';
import { eventually, runProgram, temporaryFolder } from '@herald/testbed';
import { writeArchive } from '../../../scripts/archive.mjs';

const { version } = JSON.parse(readFileSync('package.json', 'utf8'));
const {
  ETCD_IMAGE = 'gcr.io/etcd-development/etcd:v3.6.18',
  NODE_IMAGE = 'node:26-bookworm-slim',
} = process.env;
const hasDocker = (await runProgram(['sh', '-c', 'docker info'])).exit === 0;
const named = (what) => `herald-archive-${process.pid}-${what}`;

function blockOf(page, words) {
  const blocks = readFileSync(`docs/${page}.md`, 'utf8').matchAll(/^```\w.*\n([^`]+)^```$/gm);
  const [, text] = [...blocks].find(([, each]) => each.includes(words)) ?? assert.fail(words);
  return text.replaceAll('10.0.0.', '127.0.0.').replaceAll('x64', process.arch);
}

async function docker(...words) {
  const { exit, stderr, stdout } = await runProgram(['docker', ...words]);
  assert.equal(exit, 0, `docker ${words.join(' ')}\n${stdout}\n${stderr}`);
  return stdout;
}

/** Answers each request with 200. */
const server = String.raw`
  use IO::Socket::INET;
  my $port = IO::Socket::INET->new(LocalAddr => $ARGV[0], Listen => 9, ReuseAddr => 1) or die;
  while (my $caller = $port->accept) { while (<$caller>) { last if /^\r?$/ } print $caller "HTTP/1.0 200 OK\r\n\r\n" }`;

describe('the archive', { skip: !hasDocker && 'NOT RUN, since no Docker engine answers' }, () => {
  const containers = [];
  let folder;
  const start = async (name, flags, image, ...command) => {
    const network = containers.length === 0 ? 'none' : `container:${containers[0]}`;
    containers.push(named(name));
    const common = ['--detach', '--name', named(name), '--network', network];
    await docker(
      'run',
      ...common,
      '--volume',
      `${folder.path}:/operator`,
      ...flags,
      image,
      ...command,
    );
  };
  const asRoot = (script) =>
    docker('exec', '--workdir=/operator', named('machine'), 'sh', '-ec', script);
  const asUser = (script) =>
    docker('exec', '--workdir=/operator', '--user=1000', named('machine'), 'sh', '-ec', script);
  const until = (script, pattern) => {
    let last = '';
    const probe = async () => pattern.test((last = await asUser(script).catch(String)));
    return eventually(script, probe, { pollMs: 500 }).catch((cause) =>
      assert.fail(`${cause}\n${last}`),
    );
  };
  const ask = (words) => `herald ${words} --keys keys/operator`;
  const variables = blockOf('RUN', 'export HERALD_ETCD');

  before(async () => {
    folder = await temporaryFolder('herald-archive');
    chmodSync(folder.path, 0o777);
    const archive = await writeArchive(process.arch, folder.path);
    assert.equal(basename(archive), `herald-${version}-linux-${process.arch}.tar.gz`);
    writeFileSync(join(folder.path, 'server.pl'), server);
    const base = `FROM ${NODE_IMAGE}\nRUN rm -r /usr/local/bin/* /usr/local/lib/node_modules && ! command -v node\nENTRYPOINT []\n`;
    const own = blockOf('INSTALL', 'ADD ').replace(/^FROM .*/, `FROM ${named('base')}`);
    for (const [name, text] of Object.entries({ base, own: own.replace('VERSION', version) })) {
      writeFileSync(join(folder.path, 'Dockerfile'), text);
      await docker('build', '--tag', named(name), folder.path);
    }
    await start('machine', ['--init'], named('base'), 'sleep', 'infinity');
    await asRoot(`VERSION=${version}\n${blockOf('INSTALL', 'ln -sf')}`);
    await asUser('herald certs --cluster prod --etcd 127.0.0.21');
    const [url, keys] = ['https://127.0.0.21:2379', '/operator/keys/127.0.0.21'];
    await start(
      ...['etcd', ['--user=0'], ETCD_IMAGE, 'etcd', '--client-cert-auth'],
      ...[`--listen-client-urls=${url}`, `--advertise-client-urls=${url}`],
      ...[
        `--cert-file=${keys}/cert.pem`,
        `--key-file=${keys}/cert.key`,
        `--trusted-ca-file=${keys}/ca.pem`,
      ],
    );
    await eventually('the cluster to be founded', (note) =>
      asUser(`herald init --keys keys/elector --etcd ${url}`).catch(note),
    );
  });

  after(async () => {
    if (containers.length > 0) await asRoot('rm -rf /operator/*');
    await runProgram(['docker', 'rm', '--force', '--volumes', ...containers.toReversed()]);
    await runProgram(['docker', 'rmi', named('own'), named('base')]);
    await folder?.[Symbol.asyncDispose]();
  });

  it('works in any folder and with an empty PATH, and passes each variable on unchanged', async () => {
    await asUser(`mkdir '/tmp/a b=c' && tar -xzf herald-*.tar.gz -C '/tmp/a b=c'`);
    await asUser(`ln -s '/tmp/a b=c/herald/bin/herald' /tmp/linked`);
    const once = 'once any --keys keys/elector --etcd https://127.0.0.21:2379 --etcd-wait 1m';
    const shown = await asUser(
      `env -i PATH= 'a.b=c  d' /tmp/linked ${once} --schedule '* * * * *' --now -- /usr/bin/env`,
    );
    const given = shown.split('\n').filter((line) => !line.startsWith('HERALD_'));
    assert.deepEqual(given, ['PATH=', 'a.b=c  d']);
  });

  it("runs the crontab of JOBS.md with cron's variables", async () => {
    const lines = blockOf('JOBS', 'PATH=/usr/local/bin').trim().split('\n');
    const command = lines.pop().replace(/^(\S+ ){5}/, '');
    await asUser(`printf '#!/bin/sh\\necho "$HERALD_DUE"\\n' > weekly.sh; chmod +x weekly.sh`);
    assert.match(await asUser(`env -i ${lines.join(' ')} ${command}`), /^\d{4}-.*:00:00Z$/);
  });

  it('runs the replicas of RUN.md, which keep their guardian through an upgrade of the folder', async () => {
    const recipe = blockOf('RUN', 'exec herald run').replace(
      /-- python3[^]*/,
      '-- perl server.pl "$host:8080"\n',
    );
    // With this lease, only a guardian lets the successor lead in time.
    writeFileSync(
      join(folder.path, 'replica.sh'),
      `${variables}export HERALD_TTL=10m\necho $$ > "$1.pid"\n${recipe}`,
    );
    for (const host of ['127.0.0.1', '127.0.0.2']) {
      await asUser(`sh replica.sh ${host} > ${host}.log 2>&1 &`);
      await until(
        ask(`status --join ${host}:7400`),
        host.endsWith('1') ? /leading/ : /All is well/,
      );
    }
    await asRoot(`VERSION=${version}\n${blockOf('DEPLOY', 'herald.old')}rm -r /opt/herald.old`);
    const guardian = `pid=$(cat 127.0.0.1.pid); for each in $(cat /proc/$pid/task/$pid/children); do
      if grep -qs guardian /proc/$each/cmdline; then echo $each; fi; done`;
    const former = await asUser(guardian);
    await asUser(`kill -9 ${former}`);
    await until(guardian, new RegExp(`^(?!${former}$)\\d+$`));
    await until(ask('status --join 127.0.0.1:7400'), /All is well/);
    await asUser('kill -9 $(cat 127.0.0.1.pid)');
    await until(ask('leader web --join 127.0.0.2:7400'), /web-127\.0\.0\.2/);
    await until('cat /proc/[0-9]*/cmdline | tr "\\0" " "', /^(?![^]*server\.pl 127\.0\.0\.1:)/);
  });

  it('runs in the image of INSTALL.md as the chart starts it, and a killed leader is replaced', async () => {
    for (const host of ['127.0.0.11', '127.0.0.12']) {
      await start(
        ...[
          host,
          ['--user=1000', '--read-only', '--cap-drop=ALL', '--workdir=/operator'],
          named('own'),
        ],
        ...['herald-init', 'herald', 'run', '--election=own', `--id=own-${host}`, '--ttl=10m'],
        ...['--keys=keys/elector', '--etcd=https://127.0.0.21:2379', `--listen=${host}:7400`],
        ...['--', 'perl', 'server.pl', `${host}:8080`],
      );
      await until(
        ask(`status own --join ${host}:7400`),
        host.endsWith('1') ? /leading/ : /All is well/,
      );
    }
    await docker('exec', named('127.0.0.11'), 'sh', '-c', 'kill -9 $(cat /proc/1/task/1/children)');
    await until(ask('leader own --join 127.0.0.12:7400'), /own-127\.0\.0\.12/);
  });
});
