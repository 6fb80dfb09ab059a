/** Renders the chart with Helm, and gives access to its resources. */
import assert from 'node:assert/strict';
import { writeFile } from 'node:fs/promises';
import { join } from 'node:path';
import { temporaryFolder } from '@herald/testbed';
import { parseAllDocuments } from 'yaml';
import { deployFolder, runTool } from './tools.ts';

export const chart = join(deployFolder, 'helm/herald');

type Fields = Readonly<Record<string, unknown>>;

export interface Container extends Fields {
  readonly name: string;
  readonly env?: readonly { readonly name: string; readonly value?: string }[];
  readonly securityContext?: Fields;
  readonly volumeMounts?: readonly { readonly name: string; readonly mountPath: string }[];
}

export interface Pod {
  readonly metadata: { readonly annotations?: Fields; readonly labels: Fields };
  readonly spec: Fields & {
    readonly containers: readonly Container[];
    readonly volumes: readonly { readonly name: string }[];
  };
}

interface Resource {
  readonly kind: string;
  readonly metadata: { readonly name: string };
  readonly spec?: Fields & { readonly template?: Pod };
  readonly data?: Readonly<Record<string, string>>;
}

/** The resources of the release `herald`. They are named as for kubectl, such as `Service/herald-leader`. */
export class Release {
  readonly #resources = new Map<string, Resource>();

  constructor(manifests: string) {
    for (const document of parseAllDocuments(manifests)) {
      assert.deepEqual(document.errors, []);
      const resource = document.toJS() as Resource | null;
      if (resource !== null)
        this.#resources.set(`${resource.kind}/${resource.metadata.name}`, resource);
    }
  }

  has(name: string): boolean {
    return this.#resources.has(name);
  }

  spec(name: string): NonNullable<Resource['spec']> {
    return this.#resources.get(name)?.spec ?? assert.fail(`no ${name}`);
  }

  pod(name: string): Pod {
    return this.spec(name).template ?? assert.fail(`${name} has no pods`);
  }

  get haproxy(): string {
    const { data } = this.#resources.get('ConfigMap/herald-leader') ?? {};
    return data?.['haproxy.cfg'] ?? assert.fail('no haproxy.cfg');
  }
}

export async function render(values: object, kubernetes = '1.34.0'): Promise<Release> {
  await using folder = await temporaryFolder('herald-chart');
  const path = join(folder.path, 'values.yaml');
  // JSON is YAML.
  await writeFile(path, JSON.stringify({ etcd: { endpoints: ['https://etcd:2379'] }, ...values }));
  const args = ['template', 'herald', chart, '--values', path, '--kube-version', kubernetes];
  return new Release(await runTool('helm', args));
}
