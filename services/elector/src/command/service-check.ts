/** `--check`: checks the health of the service beside an elector, over TCP, HTTP or gRPC. */
import { get } from 'node:http';
import {
  credentials,
  status,
  type Client,
  type ClientUnaryCall,
  type ServiceError,
} from '@grpc/grpc-js';
import { channelOptions, clientOf, readableReason } from '@herald/wire';
import { service as healthService } from 'grpc-health-check';
import { joinAddress } from '@herald/core';
import { NoAnswer, type HealthCheck } from '../health/health.ts';
import { addressing, connectTo, failureOf } from '../health/try-address.ts';
import type { ElectionOptions } from '../options/options.ts';

/**
 * `tcp` connects to the address of each election. A URL checks that one service for all elections.
 */
export type ServiceCheck = 'off' | 'tcp' | URL;

/** @throws Error whose message completes "--check: …" */
export function parseServiceCheck(given: string): ServiceCheck {
  if (given === 'off' || given === 'tcp') return given;
  const url = URL.parse(given);
  if (url?.protocol === 'http:' && url.hostname !== '') return url;
  if (url?.protocol === 'grpc:' && url.port !== '') return url;
  throw new Error(
    'must be tcp, http://HOST:PORT/PATH, grpc://HOST:PORT or off (for a command, use --check-command)',
  );
}

/** An election without an address points to the elector itself, so `tcp` does not check it. */
export function createHealthCheck(
  check: ServiceCheck,
  elections: readonly ElectionOptions[],
): HealthCheck | undefined {
  const served = elections.filter(({ address }) => address !== undefined);
  if (check === 'off') return undefined;
  if (check === 'tcp') {
    if (served.length === 0) return undefined;
    const names = new Set<string>(served.map(({ name }) => name));
    return async ({ address, election, signal }) => {
      if (names.has(election)) await connectTo(new URL(`tcp://${address}`), signal);
      return true;
    };
  }
  if (check.protocol === 'http:') return ({ signal }) => isGoodOverHttp(check, signal);
  return async ({ signal }) => isServing(check, (await connectTo(check, signal)).ip, signal);
}

/**
 * Any status below 400 passes. Each check opens a new connection, because an old one does not show
 * that new callers are accepted.
 */
function isGoodOverHttp(url: URL, signal: AbortSignal): Promise<boolean> {
  return new Promise((resolve, reject) => {
    const request = get(url, { ...addressing, agent: false, signal }, ({ statusCode = 0 }) => {
      request.destroy();
      if (statusCode < 400) resolve(true);
      else
        reject(
          Object.assign(new Error(`${url.origin}${url.pathname} answered ${statusCode}`), {
            statusCode,
          }),
        );
    });
    request.on('error', (error) => {
      reject(failureOf(error));
    });
  });
}

/**
 * Uses gRPC's standard health protocol. The path names the service. Without a path, the whole
 * server is checked.
 */
async function isServing(url: URL, address: string, signal: AbortSignal): Promise<boolean> {
  const options = {
    ...channelOptions.query,
    // Use a new connection each time, because a failed channel would back off before it dials
    // again.
    'grpc.use_local_subchannel_pool': 1,
    'grpc.default_authority': url.host,
  };
  const target = joinAddress({ host: address, port: Number(url.port) });
  const client = new HealthClient(target, credentials.createInsecure(), options);
  try {
    return await new Promise((resolve, reject) => {
      const call = client.check({ service: url.pathname.slice(1) }, (error, answer) => {
        if (error === null) resolve(answer?.status === 'SERVING');
        else
          reject(
            silences.includes(error.code) ? new NoAnswer(readableReason(error.message)) : error,
          );
      });
      signal.addEventListener('abort', () => {
        call.cancel();
      });
    });
  } finally {
    client.close();
  }
}

interface HealthClient extends Client {
  check(
    request: { readonly service: string },
    done: (error: ServiceError | null, answer?: { readonly status: string }) => void,
  ): ClientUnaryCall;
}
const HealthClient = clientOf<HealthClient>(healthService, 'Health');
const silences: readonly status[] = [status.CANCELLED, status.UNAVAILABLE];
