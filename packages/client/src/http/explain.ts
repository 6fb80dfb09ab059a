/** Completes the error of `client.fetch`, so that it has a code, and names the leader and the innermost cause. */
import { hostOf, messageOf } from '@herald/core';
import { lateLookUpOf } from '@herald/wire/look-up-host';
import { causesOf, fieldsOf } from '../base/thrown.ts';
import type { LeaderResult } from '../leader/results.ts';
import type { DispatchWatch } from './dispatch-watch.ts';

/** The tries at the last leader of a call. */
export interface LastTries {
  readonly leader: LeaderResult;
  watch?: DispatchWatch;
  /** Why the last one that ended has failed. The call can end for another reason, such as its deadline. */
  failure: string | undefined;
}

/** Node's `fetch` reports only "fetch failed", and a proxy's refusal lies two causes below that. */
export function innermostMessage(thrown: unknown): string {
  const texts = causesOf(thrown).map((cause) => {
    // If all addresses of a name refuse, their common error has no message.
    const { errors, message } = cause;
    return message === '' && Array.isArray(errors) ? errors.map(messageOf).join(', ') : message;
  });
  return messageOf(texts.findLast((text) => typeof text === 'string' && text !== '') ?? thrown);
}

export function addLeader(error: Error, { failure, leader, watch }: LastTries): void {
  const { address, electorAddress } = leader;
  const cause = failure ?? (watch?.progress === 'connecting' ? 'no connection was made' : '');
  if (!error.message.includes(cause)) addTo(error, `a request to ${address} failed: ${cause}`);
  if (!error.message.includes(address)) addTo(error, `the leader was at ${address}`);
  if (watch?.status === 407) addTo(error, 'the answer was 407, Proxy Authentication Required');
  if (address === electorAddress) {
    const fix = "give the election its service's address, as in payments=HOST:PORT";
    addTo(error, `the leader publishes no address, so the request went to its elector: ${fix}`);
  }
  const slowName = lateLookUpOf(hostOf(address));
  if (slowName !== undefined) addTo(error, slowName);
}

/** The standard blocks the leader's port, or undici's proxy agent was asked to sign in. */
const refusals = /^(?:bad port|Proxy Authentication Required \(407\))$/;

/**
 * Completes a `TypeError` with which `fetch` refused a request or a redirect. Other errors come from the caller's arguments
 * or mocks, and are not changed.
 */
export function explainRefusal(thrown: unknown, tries: LastTries): void {
  const error = fieldsOf(thrown);
  const isOwn = error['mayHaveRun'] === true || refusals.test(innermostMessage(thrown));
  if (!isOwn || error['name'] !== 'TypeError' || !Reflect.set(error, 'code', 'REJECTED')) return;
  // Libraries recognise this one by its exact text.
  if (error['message'] !== 'fetch failed') addLeader(thrown as Error, tries);
}

/** Node prints the stack of an uncaught error, which has its own copy of the message. */
export function addTo(error: Error, text: string): void {
  const { message, stack } = error;
  error.message = `${message}; ${text}`;
  if (stack !== undefined) error.stack = stack.replace(message, () => error.message);
}
