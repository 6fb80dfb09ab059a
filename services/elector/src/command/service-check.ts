/** `--check`: checks the health of the service beside an elector, over TCP, HTTP or gRPC. */
import { get } from 'node:http';
import { connect } from 'node:net';
import {
  credentials,
  status,
  type Client,
  type ClientUnaryCall,
  type ServiceError,
} from '@grpc/grpc-js';
import { channelOptions, clientOf, readableReason } from '@herald/wire';
import { service as healthService } from 'grpc-health-check';
import { bareHost, hostOf, isLoopback, joinAddress } from '@herald/core';
import { isLoopbackOnlyHere } from '@herald/program';
import { lookUpIPv4First, socketLookup } from '@herald/wire/look-up-host';
import { NoAnswer, type HealthCheck } from '../health/health.ts';
import { pace } from '../config.ts';
import type { ElectionOptions } from '../options/options.ts';
import type { Accepted } from '../run/index.ts';
import { processClock } from '../time/clock.ts';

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
 * If a lookup fails, the last known addresses are used, because the check tests the service and not
 * the name server.
 */
const addressing = { autoSelectFamily: true, lookup: socketLookup(lookUpIPv4First) };

export async function tryAddress(address: string): Promise<Accepted | 'refused' | 'unknown'> {
  using limit = processClock.timeout(pace.health.timeoutMs);
  try {
    return await connectTo(new URL(`tcp://${address}`), limit.signal);
  } catch (error) {
    // Debian maps the name of a machine to 127.0.1.1, but only on that machine, so callers dial another address.
    const { errors = [error as Failure] } = error as { errors?: readonly Failure[] };
    const dialled = errors.find(({ address: ip = '' }) => !isLoopbackOnlyHere(hostOf(address), ip));
    return dialled?.code === 'ECONNREFUSED' ? 'refused' : 'unknown';
  }
}

type Failure = NodeJS.ErrnoException & { readonly address?: string };

function connectTo({ hostname, port }: URL, signal: AbortSignal): Promise<Accepted> {
  return new Promise((resolve, reject) => {
    const host = bareHost(hostname);
    const socket = connect({ ...addressing, host, port: Number(port), signal }, () => {
      const { localAddress, localPort, remoteAddress: ip = host, remotePort } = socket;
      // The kernel can give a free port to a connection to that same port. Without a reset, it would then stay in use.
      if (ip === localAddress && localPort === remotePort) {
        socket.resetAndDestroy();
        const error = new Error(
          `connect ECONNREFUSED ${joinAddress({ host: ip, port: Number(port) })}`,
        );
        reject(Object.assign(error, { address: ip, code: 'ECONNREFUSED' }));
        return;
      }
      socket.destroy();
      const isOnThisMachine = ip === localAddress || isLoopback(joinAddress({ host: ip, port: 1 }));
      resolve({ ip, isOnThisMachine });
    });
    socket.once('error', (error) => {
      reject(failureOf(error));
    });
  });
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

/**
 * A refused connection means that the service does not listen. Any other failure can be the network's, or this
 * machine's.
 */
function failureOf(error: NodeJS.ErrnoException): Error {
  return error.code === 'ECONNREFUSED'
    ? error
    : new NoAnswer(readableReason(error.message), { cause: error });
}
