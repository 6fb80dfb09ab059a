/** Requests to etcd over its HTTP gateway, which need nothing but Node. */
import { once } from 'node:events';
import { readFileSync } from 'node:fs';
import { request as requestHttp, type IncomingMessage } from 'node:http';
import { request as requestHttps } from 'node:https';
import { connect } from 'node:net';
import { text } from 'node:stream/consumers';
import { timeLimit } from '../time-limit.ts';

/** A healthy etcd answers within milliseconds, unless the machine is overloaded. */
const answerTimeoutMs = 20_000;
/**
 * The time limit of status requests. It is short, because a timeout only means "not ready", and the
 * caller polls again.
 */
const stateTimeoutMs = 2_000;
/** The most keys that one request returns. */
const keysMax = 1_000;

/** The paths of the PEM files of one client or server. */
export interface TlsFiles {
  readonly ca: string;
  readonly cert: string;
  readonly key: string;
}

export interface EtcdUser {
  readonly username: string;
  readonly password: string;
}

/** The credentials of a caller. */
export interface EtcdCredentials {
  readonly tls?: TlsFiles | undefined;
  readonly user?: EtcdUser | undefined;
}

export interface EtcdStatus {
  readonly version: string;
  readonly isRaftLeader: boolean;
}

export interface EtcdKey {
  readonly key: string;
  readonly value: string;
  readonly createRevision: bigint;
}

interface KeyInJson {
  readonly key: string;
  readonly value?: string;
  readonly create_revision: string;
}

/**
 * Reads the keys with this prefix, oldest first. Succeeds only while the member serves clients and
 * follows a leader with a quorum.
 */
export async function readKeys(
  endpoint: string,
  prefix: string,
  access?: EtcdCredentials,
): Promise<readonly EtcdKey[]> {
  const range = {
    ...rangeOf(prefix),
    limit: keysMax,
    sort_order: 'ASCEND',
    sort_target: 'CREATE',
  };
  const answer = (await ask(endpoint, '/v3/kv/range', range, access)) as { kvs?: KeyInJson[] };
  return (answer.kvs ?? []).map(({ key, value = '', create_revision }) => ({
    key: fromBase64(key),
    value: fromBase64(value),
    createRevision: BigInt(create_revision),
  }));
}

/** Writes the key with an empty value. */
export async function touchKey(
  endpoint: string,
  key: string,
  access?: EtcdCredentials,
): Promise<void> {
  await ask(endpoint, '/v3/kv/put', { key: toBase64(key) }, access);
}

/** Whether the member serves clients, and follows a leader with a quorum. */
export async function isHealthy(endpoint: string, { tls }: EtcdCredentials = {}): Promise<boolean> {
  if (endpoint.startsWith('http:')) return /"health": ?"true"/.test(await plainHealth(endpoint));
  // `/health` needs no user. The routes of etcd's gateway do, and they reject a user whose
  // certificate has a common name.
  const asked = ask(endpoint, '/health', undefined, { tls }, stateTimeoutMs);
  const { health } = (await asked) as { health: string };
  return health === 'true';
}

/** Asks without `node:http`, because a user's tests may run under msw or nock, which refuse unknown requests. */
async function plainHealth(endpoint: string): Promise<string> {
  const { hostname, port } = new URL(endpoint);
  using limit = timeLimit(stateTimeoutMs);
  const socket = connect({
    host: hostname.replace(/[[\]]/g, ''),
    port: Number(port || 80),
    signal: limit.signal,
  });
  socket.write('GET /health HTTP/1.0\r\n\r\n');
  return await text(socket);
}

/** Reads the status that a member reports. */
export async function readStatus(endpoint: string, access?: EtcdCredentials): Promise<EtcdStatus> {
  const { header, version, leader } = (await ask(
    ...([endpoint, '/v3/maintenance/status', {}, access, stateTimeoutMs] as const),
  )) as {
    readonly header: { readonly member_id: string };
    readonly version: string;
    readonly leader?: string;
  };
  return { version, isRaftLeader: header.member_id === leader };
}

/** The key range for a prefix, in etcd's format. */
function rangeOf(prefix: string): { readonly key: string; readonly range_end: string } {
  if (prefix === '') return { key: toBase64('\0'), range_end: toBase64('\0') };
  const end = prefix.slice(0, -1) + String.fromCharCode(prefix.charCodeAt(prefix.length - 1) + 1);
  return { key: toBase64(prefix), range_end: toBase64(end) };
}

/**
 * @param body undefined for a GET request
 * @param access the credentials; a user gets a new token for each request
 */
export async function ask(
  endpoint: string,
  path: string,
  body: object | undefined,
  { tls, user }: EtcdCredentials = {},
  timeoutMs = answerTimeoutMs,
): Promise<unknown> {
  const url = new URL(path, endpoint);
  const headers = user && { authorization: await authenticate(endpoint, user, tls) };
  const pem = tls && {
    ca: readFileSync(tls.ca),
    cert: readFileSync(tls.cert),
    key: readFileSync(tls.key),
  };
  const send = url.protocol === 'https:' ? requestHttps : requestHttp;
  using limit = timeLimit(timeoutMs);
  // Do not keep the connection open, because it would be counted among the connections of etcd's
  // clients.
  const request = send(url, {
    method: body === undefined ? 'GET' : 'POST',
    agent: false,
    signal: limit.signal,
    ...pem,
    ...(headers && { headers }),
  });
  request.end(body && JSON.stringify(body));
  const [response] = (await once(request, 'response')) as [IncomingMessage];
  const answer = await text(response);
  if (response.statusCode === 200) return JSON.parse(answer);
  throw new Error(`${url.href}: status ${response.statusCode}, ${answer}`);
}

async function authenticate(
  endpoint: string,
  { username: name, password }: EtcdUser,
  tls: TlsFiles | undefined,
): Promise<string> {
  const { token } = (await ask(endpoint, '/v3/auth/authenticate', { name, password }, { tls })) as {
    readonly token: string;
  };
  return token;
}

function toBase64(value: string): string {
  return Buffer.from(value).toString('base64');
}

function fromBase64(value: string): string {
  return Buffer.from(value, 'base64').toString();
}
