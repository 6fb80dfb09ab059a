/**
 * Finds settings that leave the connection to etcd less protected than they suggest. The commands
 * refuse them. The library only warns, because programs with such settings work.
 */
import { hostKind, hostOf, takeText, takeBoolean, type Warn } from '@herald/core';
import { keyPathsIn } from '@herald/wire';
import type { EtcdTls } from '../etcd/channel.ts';
import type { EtcdOptions } from './options.ts';
import { takeEtcd, type GivenOptions } from './settings.ts';

interface EtcdProtection {
  readonly endpoints: readonly string[];
  readonly insecure: boolean;
  /** Whether certificates were given for etcd by name. A folder of keys may hold some that are not meant. */
  readonly hasCertificates: boolean;
}

interface PlainEndpoints {
  /** Those in plain text, although other endpoints or the certificates call for TLS. */
  readonly besideTls: readonly string[];
  /** Those in plain text on other machines, although the members have keys. */
  readonly remote: readonly string[];
}

export function plainEndpoints({
  endpoints,
  hasCertificates,
  insecure,
}: EtcdProtection): PlainEndpoints {
  const plain = endpoints.filter((url) => url.startsWith('http://'));
  return {
    besideTls: hasCertificates || plain.length < endpoints.length ? plain : [],
    remote: insecure
      ? []
      : plain.filter((url) => hostKind(hostOf(url.slice('http://'.length))) !== 'loopback'),
  };
}

/** Call this function with options that have been validated. */
export function warnOfWeakEtcd(options: GivenOptions, warn: Warn): void {
  const { access, endpoints } = takeEtcd(options.etcd);
  const usesTls = endpoints.some((url) => url.startsWith('https:'));
  // Without TLS, the program's function is not called, because it may fail for want of its files.
  const given = usesTls ? access.tls?.() : (options.etcd as Partial<EtcdOptions> | undefined)?.tls;
  const hasCertificates = Object.values(given ?? {}).some(Boolean);
  const insecure = takeBoolean(options.insecure, 'insecure');
  const { besideTls, remote } = plainEndpoints({ endpoints, hasCertificates, insecure });
  const plain = besideTls.length > 0 ? besideTls : remote;
  if (plain.length > 0) {
    const risk = 'so no certificate protects the keys that decide who leads';
    warn(
      'etcd',
      `the connection to ${plain.join(', ')} is plain text, ${risk}; give etcd a certificate, and write https://`,
    );
  }
  if (!usesTls) return;
  if (given) {
    const { cert, key } = given as EtcdTls;
    warnOfHalfPair('etcd.tls', cert, key, warn);
  } else if (options.keys) {
    const { etcdCert, etcdKey } = keyPathsIn(takeText(options.keys, 'keys'));
    warnOfHalfPair('keys', etcdCert, etcdKey, warn);
  }
}

function warnOfHalfPair(field: string, cert: unknown, key: unknown, warn: Warn): void {
  if (Boolean(cert) === Boolean(key)) return;
  const [given, missing] = cert ? ['certificate', 'key'] : ['key', 'certificate'];
  warn(
    field,
    `has a ${given} for etcd without its ${missing}, so etcd gets no client certificate; add the ${missing}`,
  );
}
