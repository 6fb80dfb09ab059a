/** The units stay down after exit code 2, so a cause that can pass needs another code. */
import assert from 'node:assert/strict';
import { cpSync, rmSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { describe, test } from 'node:test';
import { heraldProgram, needsLinux, runProgram, temporaryFolder } from '@herald/testbed';

describe(
  'the exit code of a start',
  { concurrency: 2, skip: needsLinux('namespaces') },
  async () => {
    const { path } = await temporaryFolder('herald-boot');
    const herald = `${process.execPath} ${heraldProgram()}`;
    /** The machine has no network yet. */
    const run = (line: string) =>
      runProgram(['unshare', '-rn', 'sh', '-c', `ip link set lo up; ${line}`], {
        cwd: path,
        env: { PATH: process.env['PATH'] },
      });
    await run(`${herald} certs --cluster prod --etcd 10.0.0.21`);
    for (const name of ['half', 'unpaired'])
      cpSync(join(path, 'keys/elector'), join(path, name), { recursive: true });
    writeFileSync(join(path, 'half/cert.pem'), '');
    rmSync(join(path, 'unpaired/etcd.key'));
    const elector = 'elector --election a --etcd https://127.0.0.1:1';

    for (const [line, code, text, before = ''] of [
      ['node --insecure --advertise own-address:7410', 3, /no address but loopback/],
      ['node --insecure --listen [::]:7410 --join 10.0.0.2:7410', 3, /no address but loopback/],
      ['elector --insecure --election a=own-address:80', 3, /no address but loopback/],
      ['run --insecure --election a --address own-address:80 -- true', 3, /no address but/],
      [`${elector} --keys keys/elector`, 3, /not valid before/, 'faketime -f -30d'],
      ['node --keys keys/node', 3, /expired on/, 'faketime -f +9000d'],
      ['init --keys keys/elector', 3, /not valid before/, 'faketime -f -30d'],
      [`${elector} --keys mount/keys`, 3, /there is no folder/],
      [`${elector} --keys half`, 3, /cert\.pem/],
      [`${elector} --keys unpaired`, 3, /--etcd-key: is required/],
      [`${elector} --insecure --etcd-username a --etcd-password-file /late/a`, 3, /must be a path/],
      ['run --insecure --election a --standby half/cert.pem/leads -- true', 3, /--standby/],
      [`${elector} --keys mount/keys --ttl 0`, 2, /bad options/],
      [`${elector} --keys keys/elector --cluster other`, 2, /is for cluster prod/],
      [`${elector} --keys keys/node`, 2, /the keys of the role node/],
      ['node --insecure --advertise own-address:0', 2, /bad options/],
      ['run --insecure --election a -- docker run a', 2, /inside the container.*--allow-container/],
      [
        'run --insecure --election a --etcd-wait 1s --allow-container -- docker run a',
        3,
        /no etcd/,
      ],
      [
        'run --insecure --election a --etcd-wait 1s --schedule @daily -- docker run a',
        3,
        /no etcd/,
      ],
    ] as const) {
      test(`is ${code} for ${before} herald ${line}`, async () => {
        const { exit, stderr } = await run(`${before} ${herald} ${line}`);
        assert.match(stderr, text);
        assert.equal(exit, code);
      });
    }
  },
);
