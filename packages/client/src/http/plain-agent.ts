/**
 * Recognises an `Agent` of undici that makes its connections in the standard way, as Node's default dispatcher does.
 * Only such an agent is known to look a host up through Node's threads, and to report a connection before it writes.
 *
 * undici keeps an agent's settings under private symbols. If it renames them, no agent counts as plain.
 */
import type { EventEmitter } from 'node:events';
import { fieldsOf } from '../base/thrown.ts';

export function isPlainAgent(dispatcher: object): dispatcher is EventEmitter {
  const factory = privateField(dispatcher, 'factory');
  if (typeof factory !== 'function' || factory.name !== 'defaultFactory') return false;
  const options = fieldsOf(privateField(dispatcher, 'options'));
  const { connect, interceptors, tls } = options;
  if (typeof connect === 'function' || interceptors !== undefined) return false;
  return ![options, connect, tls].some(bypassesLookup) && hasInheritedDispatch(dispatcher);
}

function privateField(owner: object, name: string): unknown {
  const key = Object.getOwnPropertySymbols(owner).find(({ description }) => description === name);
  return key && Reflect.get(owner, key);
}

function bypassesLookup(options: unknown): boolean {
  const { lookup, socketPath } = fieldsOf(options);
  return Boolean(lookup ?? socketPath);
}

/** undici's base class defines both `destroyed` and `dispatch`. Subclasses and `compose` may replace the latter. */
function hasInheritedDispatch(dispatcher: object): boolean {
  let base: unknown = dispatcher;
  do base = Object.getPrototypeOf(base);
  while (base !== null && !Object.hasOwn(base as object, 'destroyed'));
  return fieldsOf(dispatcher)['dispatch'] === fieldsOf(base)['dispatch'];
}
