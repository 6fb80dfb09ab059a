/** DNS records, and the names that stand for addresses in them. */
import { isIPv6 } from 'node:net';
import { encode, type Answer, type SrvAnswer, type StringAnswer, type TxtAnswer } from 'dns-packet';

/** A planned change ends a leadership at any moment, however long its lease is. */
const leaderTtlSecondsMax = 1;
/** How long "nobody leads" may be cached. A vacancy usually ends within milliseconds. */
const negativeTtlSeconds = 1;
/** The name of a host contains its address, so the record never changes. */
export const hostTtlSeconds = 3_600;

/** Rounded down, because no cache may keep an answer for longer than it can be true. */
export function leaderTtlSeconds(validForMs: number): number {
  return Math.min(leaderTtlSecondsMax, Math.floor(validForMs / 1_000));
}

export function addressRecord(name: string, address: string, ttl: number): StringAnswer {
  return { name, type: isIPv6(address) ? 'AAAA' : 'A', ttl, data: address };
}

export function serviceRecord(name: string, target: string, port: number, ttl: number): SrvAnswer {
  // Names with an underscore get weight 1, because HAProxy asks only for those names, and sends
  // nothing to a server of weight 0.
  const weight = name.startsWith('_') ? 1 : 0;
  return { name, type: 'SRV', ttl, data: { priority: 0, weight, port, target } };
}

export function textRecord(name: string, data: string[], ttl: number): TxtAnswer {
  return { name, type: 'TXT', ttl, data };
}

/**
 * The zone's `SOA` record. Its `minimum` is the TTL of negative answers. Its other times matter
 * only to secondary servers, and there are none.
 */
export function authorityRecord(zone: string): Answer {
  return {
    name: zone,
    type: 'SOA',
    ttl: negativeTtlSeconds,
    data: {
      mname: zone,
      rname: `hostmaster.${zone}`,
      serial: 1,
      refresh: 3_600,
      retry: 600,
      expire: 86_400,
      minimum: negativeTtlSeconds,
    },
  };
}

/** A name for an address, where DNS needs one: `0a000007.addr.ZONE` for 10.0.0.7. */
export function hostName(address: string, zone: string): string {
  // To get the bytes of the address, encode a packet with its record. They are the packet's last
  // bytes.
  const bytes = encode({ answers: [addressRecord('.', address, 0)] });
  const hex = bytes.subarray(isIPv6(address) ? -16 : -4).toString('hex');
  return `${hex}.addr.${zone}`;
}

/** The address that `hostName` has put into these labels; undefined for other names. */
export function addressIn(labels: string): string | undefined {
  const hex = /^([0-9a-f]{8}|[0-9a-f]{32})\.addr$/.exec(labels)?.[1];
  if (hex?.length === 8) return Buffer.from(hex, 'hex').join('.');
  return hex?.match(/.{4}/g)?.join(':');
}
