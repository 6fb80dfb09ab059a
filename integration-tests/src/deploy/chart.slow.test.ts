/** Validates the chart's output for several sets of values with Helm, Kubernetes' schemas and HAProxy. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { test } from 'node:test';
import { temporaryFolder } from '@herald/testbed';
import { trustedKeysMax } from '@herald/wire';
import { chart } from './chart.ts';
import { runTool, whyMissing } from './tools.ts';

const etcd = { endpoints: ['https://etcd:2379'] };
const containers = [{ name: 'payments', image: 'payments:1.0' }];

const installations = {
  'nothing but etcd': { etcd },
  'a service beside the electors, and cert-manager': {
    etcd,
    certificates: { issuer: 'herald' },
    electors: { port: 8080, containers },
    nodes: { tolerations: [{ operator: 'Exists' }] },
    networkPolicy: { enabled: true },
    enabled: true,
  },
  'shared keys, and a Deployment of proxies in HTTP mode': {
    etcd,
    certificates: { sharedByElectors: true },
    electors: { port: 8080, containers, operatorKeys: true, serviceAccountName: 'payments' },
    leaderService: { mode: 'http', replicas: 2, podAnnotations: { team: 'payments' } },
  },
  'a program that leads, and nodes of another release': {
    etcd: { ...etcd, secret: 'herald-etcd' },
    electors: {
      port: 8080,
      image: 'payments:1.0',
      command: ['herald-init', 'herald'],
      run: ['payments', '--port', '8080'],
      state: { size: '1Mi', storageClass: 'fast' },
    },
    nodes: { enabled: false },
    join: ['herald-elector.infra:7400'],
  },
};

const kubernetes = '1.37.0';
/** This validator has the schemas of all versions up to `kubernetes`. For custom resources it only warns. */
const validator = `kubernetes-validate==${kubernetes}`;

test('the chart passes the checks of Helm, Kubernetes and HAProxy', async (t) => {
  await using folder = await temporaryFolder('herald-chart');
  const packages = join(folder.path, 'packages');
  const install = ['-m', 'pip', 'install', '--quiet', '--target', packages, validator];
  const missing =
    (await whyMissing('helm', 'version')) ??
    (await whyMissing('haproxy', '-v')) ??
    (await whyMissing('python3', ...install));
  if (missing !== undefined) {
    t.skip(missing);
    return;
  }
  for (const [name, values] of Object.entries(installations)) {
    t.diagnostic(name);
    const valuesFile = join(folder.path, 'values.yaml');
    // JSON is YAML.
    await writeFile(valuesFile, JSON.stringify(values));
    await runTool('helm', ['lint', '--strict', chart, '--values', valuesFile]);
    const manifests = await runTool('helm', [
      ...['template', 'herald', chart, '--values', valuesFile, '--kube-version', kubernetes],
    ]);
    const manifestsFile = join(folder.path, 'manifests.yaml');
    await writeFile(manifestsFile, manifests);
    const validate = ['-m', 'kubernetes_validate', '--strict', manifestsFile];
    await runTool('python3', validate, { ...process.env, PYTHONPATH: packages });

    const [, haproxy] = /^ {2}haproxy\.cfg: \|\n((?: {4}.*\n|\n)+)/m.exec(manifests) ?? [];
    assert.equal(haproxy !== undefined, 'electors' in values);
    if (haproxy === undefined) continue;
    const configuration = join(folder.path, 'haproxy.cfg');
    await writeFile(configuration, haproxy.replaceAll(/^ {4}/gm, ''));
    await runTool('haproxy', ['-c', '-f', configuration]);
  }
  await assert.rejects(
    runTool('helm', ['template', chart, '--kube-version', kubernetes]),
    /name the client URLs of your etcd/,
  );
  await assert.rejects(runTool('helm', ['lint', chart, '--set', 'elector.replicas=5']), /elector/);
  for (const wrong of [
    ...['electors.election=pay ments', 'electors.port=70000', 'join={10.0.0.1}'],
    ...['leaderService.mode=grpc', 'leaderService.checkIntervalMs=1', 'nodes.podAnnotations.a=1'],
  ]) {
    const values = ['--set', `etcd.endpoints={${etcd.endpoints.join()}}`, '--set', wrong];
    const [path = ''] = wrong.split('=');
    await assert.rejects(runTool('helm', ['template', chart, ...values]), {
      message: new RegExp(path),
    });
  }
  const withElectors = (count: number): Promise<string> => {
    const values = `etcd.endpoints={${etcd.endpoints.join()}},electors.replicas=${count}`;
    return runTool('helm', ['template', chart, '--kube-version', kubernetes, '--set', values]);
  };
  await withElectors(trustedKeysMax);
  await assert.rejects(withElectors(trustedKeysMax + 1), /members trust 64 at most/);
});
