/**
 * Turns the error of a failed call into a readable reason. grpc-js adds status codes, its own notes
 * and the names of system errors.
 */
import { closeSync, openSync } from 'node:fs';
import { devNull } from 'node:os';

/**
 * Messages for connection errors that the local machine causes, each with its remedy. Such an error
 * does not mean that the peer or its address is at fault.
 */
export const localFailures = {
  EMFILE:
    'this process has run out of file descriptors (EMFILE): raise its limit (ulimit -n), or find the leak',
  ENFILE:
    'this machine has run out of file descriptors (ENFILE): raise fs.file-max, or find the leak',
  EADDRNOTAVAIL:
    'this machine has no free port or no address to dial from (EADDRNOTAVAIL): ' +
    'open fewer connections, or check that it has an address of that IP version',
  ENOBUFS: 'this machine has run out of network buffers (ENOBUFS): open fewer connections',
  ENOMEM: 'this machine has run out of memory (ENOMEM): free some',
  EACCES: 'this machine forbids the connection (EACCES): check its firewall and security policy',
  EPERM: 'this machine forbids the connection (EPERM): check its firewall and security policy',
} as const;

/**
 * Finds the code of the system error behind `reason`. grpc-js drops the code of a failed DNS
 * lookup, so running out of file descriptors would look like an unknown host. To tell the two
 * apart, this tries to open a file.
 */
export function systemErrorIn(reason: string): string | undefined {
  if (!reason.includes('Name resolution failed'))
    return /\b(?:connect|getaddrinfo) (E[A-Z]+)\b/.exec(reason)?.[1];
  try {
    closeSync(openSync(devNull, 'r'));
    return undefined;
  } catch (error) {
    const { code } = error as NodeJS.ErrnoException;
    return code === 'EMFILE' || code === 'ENFILE' ? code : undefined;
  }
}

export const wrongPortAdvice =
  'that is not the gRPC port of a member: use the port of its --listen (by default 7400 for electors, 7410 for nodes)';

/** The reason of a dial that Herald has given up. It is a constant, because grpc-js passes on only text. */
export const unansweredDial = 'nobody answers there';

const wordsBySystemError: readonly (readonly [RegExp, string])[] = [
  [/connect ECONNREFUSED \S+/, 'connection refused'],
  [/connect E(?:HOST|NET)UNREACH \S+.*/, 'no way to that host'],
  [/(?:read|write) (?:ECONNRESET|EPIPE)/, 'the other end closed the connection'],
  [/getaddrinfo (?:ENOTFOUND|EAI_AGAIN) (\S+)/, 'host $1 is unknown'],
  [/Protocol error/, 'that port does not speak gRPC'],
  [/Parse Error: Expected HTTP\/.*/, 'that port does not speak HTTP/1'],
  [/connect ETIMEDOUT \S+/, 'no answer'],
  [/Deadline exceeded after .*/, 'no answer in time'],
  [/Name resolution failed for target \w+:(\S+):\d+/, 'host $1 is unknown'],
  // OpenSSL writes THREAD:error:CODE:LIBRARY:FUNCTION:REASON:FILE:LINE:DETAIL.
  [/\w+:error:[\dA-F]{8}:[^:]*:[^:]*:([^:]+):.*/s, 'TLS failed: $1'],
  [/TLS failed: .*alert certificate required/, 'it asks for our certificate, and we showed none'],
  [/TLS failed: .*alert unknown ca/, 'it does not trust the CA of our certificate'],
  [
    /TLS failed: .*alert certificate expired/,
    'by its clock, our certificate has expired or is not valid yet',
  ],
  // Before Go 1.21, a server sends this alert for all three causes above.
  [/TLS failed: .*alert bad certificate$/, 'it refuses our certificate, or we showed none'],
];

/**
 * @param reason The message or details of an error from grpc-js, or from code that uses grpc-js.
 */
export function readableReason(reason: string): string {
  const code = systemErrorIn(reason) ?? '';
  if (code in localFailures) return localFailures[code as keyof typeof localFailures];
  const bare = reason
    .replace(/\b\d{1,2} [A-Z]+(?:_[A-Z]+)*: /g, '')
    .replace(/No connection established\. Last error: (?:Error: )?/, '')
    .replace(/\.?\s*Resolution note:.*$/s, '')
    .replace(/ \(\d{4}-\d\d-\d\dT[\d:.]+Z\)/, '')
    .trim();
  return wordsBySystemError.reduce((text, [pattern, words]) => text.replace(pattern, words), bare);
}
