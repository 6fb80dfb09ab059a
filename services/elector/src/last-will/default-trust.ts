/**
 * If no CA is given for etcd, the guardian trusts what its elector trusts by default. It loads the CAs from the same
 * sources, because OpenSSL's store cannot be listed, and because a list of 140 CAs would fill the pipe.
 */
import { delimiter, resolve } from 'node:path';
import tls from 'node:tls';
import { isDeepStrictEqual } from 'node:util';
import { tryRead } from '@herald/base';

function pathIn(name: string): string | undefined {
  const value = process.env[name];
  const parts = name.endsWith('_DIR') ? value?.split(delimiter) : [value];
  // `resolve` throws if the working directory has been deleted.
  return tryRead(() => parts?.map((path) => path && resolve(path)).join(delimiter)) ?? value;
}

// The guardian runs in `/`. Resolve the paths on import, because the program may change its directory later.
const names = ['NODE_EXTRA_CA_CERTS', 'SSL_CERT_FILE', 'SSL_CERT_DIR'];
const paths = names.map((name) => [name, pathIn(name)] as const).filter(([, path]) => path);
const caFile = pathIn('GRPC_DEFAULT_SSL_ROOTS_FILE_PATH');

/** The lists of other runtimes may omit CAs that they trust. */
const { getCACertificates: list } = ('Bun' in globalThis || 'Deno' in globalThis ? {} : tls) as {
  readonly getCACertificates?: (source: string) => string[];
};

/** The option that gives a new process these CAs; undefined if the program has replaced them. */
function nodeOption(): string | undefined {
  const comeFrom = (...sources: string[]): boolean =>
    // The copy is for Jest, whose arrays have another prototype than Node's.
    !list || isDeepStrictEqual([...list('default')], [...sources, 'extra'].flatMap(list));
  const given = [...process.execArgv, process.env['NODE_OPTIONS']].join();
  // Node does not show the options of its config file, but it lists no bundled CAs while it uses OpenSSL's store.
  if (/--(use.openssl.ca|[\w-]*config.file)/.test(given) && comeFrom()) return '--use-openssl-ca';
  if (comeFrom('bundled')) return '';
  return comeFrom('bundled', 'system') ? '--use-system-ca' : undefined;
}

export function trustVariables(): NodeJS.ProcessEnv {
  // Node ignores these two if they are set after its start, as by `--env-file`, but the guardian would not.
  const late = list && {
    NODE_USE_SYSTEM_CA: '',
    ...(!list('extra')[0] && { NODE_EXTRA_CA_CERTS: '' }),
  };
  return { ...Object.fromEntries(paths), ...late, NODE_OPTIONS: nodeOption() ?? '' };
}

/** The CAs that replace those of `trustVariables`: grpc-js's file, or those of `tls.setDefaultCACertificates`. */
export type TrustOverride = Readonly<{ caFile?: string; caList?: string[] | undefined }>;

/** Node returns the same list until the program replaces it. */
let lastList: string[] | undefined;
let allTrusted: string[] = [];

/** The elector's connection outlives a change of the CAs, so those of earlier calls stay in the list. */
export function trustOverride(): TrustOverride {
  if (caFile) return { caFile };
  const current = list?.('default');
  if (current && current !== lastList) allTrusted = [...new Set([...allTrusted, ...current])];
  lastList = current;
  return nodeOption() === undefined ? { caList: allTrusted } : {};
}
