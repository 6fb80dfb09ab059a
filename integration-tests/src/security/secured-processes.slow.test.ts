/**
 * P7 and P10 with real processes, certificates, signed records and an etcd that requires authentication. Covers the
 * permissions of each role, forged records, a stolen key, replacing files at run time, and that no secret is ever
 * printed.
 */
import assert from 'node:assert/strict';
import { readFile } from 'node:fs/promises';
import { after, before, describe, it } from 'node:test';
import { createClient, createTrustSet, type Client, type LeaderResult } from '@herald/client';
import { parseClusterName, parseElectionName, parseNodeId, type LeaderRecord } from '@herald/core';
import { Liar } from '@herald/member/test-support/liar';
import { eventually, patienceMs, runHerald } from '@herald/testbed';
import {
  createRecordSigner,
  decodeRecord,
  encodeRecord,
  generateKeyPair,
  type TrustSet,
} from '@herald/wire';
import { TemporaryCertificates } from '../test-support/temporary-certificates.ts';
import { etcdUser } from '../test-support/guarded-etcd.ts';
import { httpOf, SecuredCluster } from '../test-support/secured-cluster.ts';

const { election } = SecuredCluster;
const [own, strange, fresh] = [generateKeyPair(), generateKeyPair(), generateKeyPair()];
const wrongPassword = 'wrong-password-of-nobody';
/** The highest possible epoch, because etcd's revisions are signed 64-bit numbers. */
const epochMax = 2n ** 63n - 1n;

function signerOf({ signingKey }: { readonly signingKey: string }) {
  return createRecordSigner({ cluster: parseClusterName('secured'), signingKey });
}

const claim: LeaderRecord = {
  kind: 'leader',
  election: parseElectionName(election),
  issuer: parseNodeId('thief'),
  version: { lineage: 4e9, epoch: epochMax, sequence: epochMax, renewal: 0 },
  validityMs: 5_000,
  leader: { id: parseNodeId('thief'), address: '127.0.0.1:1', metadata: {} },
};
const unsigned = encodeRecord(claim);
const badlySigned = encodeRecord(claim, signerOf(strange)).signature;

/** The token that etcd issues for a password (`--auth-token simple`): sixteen letters and a revision. */
const etcdToken = /(?<![A-Za-z])[A-Za-z]{16}\.\d+(?!\d)/;

/** The parts of secrets that occur in `said`. A quarter of a line of PEM counts as a leak. */
function secretsIn(said: string, secrets: readonly string[]): readonly string[] {
  const parts = secrets
    .flatMap((secret) => secret.split('\n'))
    .filter((line) => line !== '' && !line.startsWith('-----'))
    .flatMap((line) => (line.length < 32 ? [line] : (line.match(/.{16}/g) ?? [])));
  const found = [...parts, 'PRIVATE KEY'].filter((part) => said.includes(part));
  return [...found, ...(etcdToken.exec(said) ?? [])];
}

describe('P7, P10: real processes with certificates and keys', () => {
  let cluster: SecuredCluster;
  let trust: TrustSet;
  let client: Client;
  let secrets: readonly string[];

  before(async () => {
    cluster = await SecuredCluster.start(own);
    trust = createTrustSet({ cluster: cluster.name, trustedKeys: own.trustedKey });
    client = createClient({
      seeds: [cluster.addressOf('node')],
      election,
      cacheMs: 0,
      trustedKeys: trust,
      tls: await cluster.keeper('client'),
    });
    const keyFiles = ['etcd-client.key', 'elector-elector.key', 'node-node.key'].map((name) =>
      cluster.path(name),
    );
    const keys = await Promise.all(keyFiles.map((file) => readFile(file, 'utf8')));
    secrets = [...keys, own.signingKey, etcdUser.password, wrongPassword];
  });

  after(async () => {
    await client[Symbol.asyncDispose]();
    await cluster[Symbol.asyncDispose]();
  });

  const leader = (more: { minEpoch?: bigint; verify?: true } = {}): Promise<LeaderResult> =>
    client.getLeader({ timeoutMs: patienceMs, ...more });

  function assertSaysNoSecret(what: string, said: string): void {
    assert.notEqual(said, '', `${what} says something`);
    assert.deepEqual(secretsIn(said, secrets), [], what);
  }

  it('P10: a client is answered, and may not end a leadership; an operator may', async () => {
    const { leaderId, epoch } = await leader({ verify: true });
    assert.equal(leaderId, 'elector');
    const stepDown = [
      'step-down',
      '--elector',
      cluster.addressOf('elector'),
      '--election',
      election,
    ];
    const refused = await cluster.herald('client', ...stepDown);
    assert.equal(refused.exit, 1);
    assert.match(refused.stderr, /PERMISSION_DENIED: StepDown: a certificate of role operator/);
    const { files } = await cluster.certificates.issue('operator', parseNodeId('ann'));
    const done = await cluster.heraldWith(files, ...stepDown);
    assert.equal(done.exit, 0, done.stderr);
    const order = await cluster.programs[0]?.logged('stepped down for an operator');
    assert.equal(order?.['by'], 'ann', 'the log names who it was');
    assert.ok((await leader({ minEpoch: epoch + 1n })).epoch > epoch);
  });

  it('P10: a caller with the wrong credentials gets an error with the reason', async () => {
    const asking = ['members', '--join', cluster.addressOf('node'), '--timeout', '10s'];
    const inPlainText = await cluster.heraldWith(undefined, ...asking, '--insecure');
    assert.match(inPlainText.stderr, /UNREACHABLE: .*speaks TLS while we do not \(--insecure\)/);
    await using foreign = await TemporaryCertificates.create(parseClusterName(cluster.name));
    const { files } = await foreign.issue('client');
    const { exit, stderr } = await cluster.heraldWith(files, ...asking);
    assert.equal(exit, 3);
    assert.match(stderr, /not signed by an authority that we trust \(tls\.ca, --tls-ca\)/);
    assert.match(stderr, /; check the keys of this client and of the nodes/);
  });

  for (const [reason, forged] of [
    ['unsigned', unsigned],
    // The signature is false, but claims a trusted key.
    ['bad-signature', decodeRecord(unsigned.bytes, own.keyId, badlySigned)],
  ] as const) {
    it(`P7: a record with the highest epoch (${reason}) is ignored and counted, and ends its link`, async () => {
      const before = await leader();
      for (const [index, kind] of (['elector', 'node'] as const).entries()) {
        using liar = new Liar(cluster.addressOf(kind), 'liar', await cluster.keeper('elector'));
        await liar.welcomed();
        liar.push(forged);
        const ended = await eventually('the end of its link', () => liar.ended);
        assert.match(ended, new RegExp(`record refused: ${reason}$`));
        const series = new RegExp(`^herald_records_refused_total{reason="${reason}"}`);
        const program = cluster.programs[index] ?? assert.fail(kind);
        await eventually('the refusal', async () => (await cluster.metric(program, series)) > 0, {
          timeoutMs: patienceMs,
        });
      }
      const now = await leader();
      assert.equal(now.leaderId, 'elector');
      assert.ok(now.epoch < before.epoch + 100n, 'at most it has lost its lease and leads anew');
    });
  }

  it('P10: replacing certificates keeps links open, and invalid files are ignored', async () => {
    const node = cluster.programs[1] ?? assert.fail('no node');
    const links = /^herald_links{direction="outbound"}/;
    await eventually('a link', async () => (await cluster.metric(node, links)) >= 1, {
      timeoutMs: patienceMs,
    });
    const renew = async (suffix: string): Promise<void> => {
      for (const id of ['elector', 'node']) {
        const uris = [`herald://${cluster.name}/${id}/${id}${suffix}`];
        await cluster.certificates.write(`${id}-${id}`, { uris });
      }
    };
    await cluster.reload('replaced', () => renew(''));
    assert.ok((await cluster.metric(node, links)) >= 1);
    await cluster.reload('refused', () => renew('-of-somebody-else'));
    assert.equal((await leader()).leaderId, 'elector');
    await cluster.reload('replaced', () => renew(''));
  });

  it('P7: answers over HTTP and gRPC hold no secret', async () => {
    for (const secret of secrets)
      assert.notDeepEqual(
        secretsIn(`{"msg":"${secret}"}`, secrets),
        [],
        'one that is said is found',
      );
    assert.notDeepEqual(secretsIn('{"token":"FKfaoQzGxjMAqbJa.11"}', secrets), []);
    for (const program of cluster.programs) {
      const url = httpOf(program);
      const described = (await (await fetch(`${url}/openapi.json`)).json()) as { paths: object };
      const paths = Object.keys(described.paths)
        // These routes stream for ever, and carry the same data as the others.
        .filter((path) => !/\/(watch|overview)$/.test(path))
        .map((path) => path.replaceAll(/{\w+}/g, election));
      assert.ok(paths.length > 1, paths.join());
      for (const path of new Set([...paths, '/openapi.json', '/metrics', '/readyz', '/livez']))
        assertSaysNoSecret(path, await (await fetch(`${url}${path}`)).text());
    }
    const answers = [await cluster.status(), await leader({ verify: true })];
    const told = JSON.stringify([...answers, await client.listMembers()], (_, value: unknown) =>
      typeof value === 'bigint' ? String(value) : value,
    );
    assertSaysNoSecret('answers over gRPC', told);
  });

  it('P7: an elector reports that etcd refused its password, without printing the password', async () => {
    await cluster.replace('wrong-password', `${wrongPassword}\n`);
    const words = await cluster.electorWords('refused', 'wrong-password');
    const outcome = await runHerald([...words, '--etcd-wait', '2s'], { HERALD_INSECURE: '' });
    assert.equal(outcome.exit, 3, outcome.stderr);
    assert.match(outcome.stderr, /authentication failed/);
    assertSaysNoSecret('what it said', `${outcome.stdout}\n${outcome.stderr}`);
  });

  it('P2, P7: a record signed with a stolen key is accepted but makes no elector lead, and rotation and one command undo it', async () => {
    const stolen = encodeRecord(claim, signerOf(own));
    using thief = new Liar(cluster.addressOf('node'), 'thief', await cluster.keeper('node'));
    await thief.welcomed();
    thief.push(stolen);
    assert.equal((await leader({ minEpoch: epochMax })).leaderId, 'thief');
    // The elector sees an epoch that etcd has never issued, and stops leading.
    const isRefusing = async (): Promise<boolean> => (await cluster.status())?.state === 'refusing';
    await eventually('the elector to refuse', isRefusing, { timeoutMs: patienceMs });

    // The key is replaced first, or the thief could sign a record above the next lineage too.
    await cluster.reload('replaced', () => cluster.writeKeys(fresh));
    trust.replace(fresh.trustedKey);
    assert.ok(await isRefusing(), 'only the command ends it');
    const [elector, node] = [cluster.addressOf('elector'), cluster.addressOf('node')];
    const raise = ['lineage', 'raise', '--elector', elector, '--join', node, '--yes'];
    const { exit, stderr } = await cluster.herald('operator', ...raise);
    assert.equal(exit, 0, stderr);
    const now = await leader();
    assert.deepEqual([now.leaderId, now.version.lineage], ['elector', 4e9 + 1]);
  });

  it('P7: logs hold no secret, even after invalid files and at shutdown', async () => {
    // A private key where public ones belong, and a signing key cut short.
    await cluster.reload('refused', async () => {
      await cluster.replace('trusted.pem', own.signingKey);
      await cluster.replace('signing.key', own.signingKey.slice(0, -40));
    });
    for (const program of cluster.programs.toReversed()) {
      await program.stop();
      assert.match(program.stdout, /"level":"debug"/, 'it says more than it would unasked');
      const { name } = program;
      assertSaysNoSecret(`the log of ${name}`, `${program.stdout}\n${program.stderr}`);
    }
  });
});
