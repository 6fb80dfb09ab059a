/**
 * Exports `herald node`, and what an elector's command shares with it: options, keys, and the servers for HTTP and DNS.
 */
export { nodeCommand, nodeOptions } from './node-command.ts';
export {
  checkMemberOptions,
  commonOptionsHeading,
  identityOf,
  listenOf,
  memberOptions,
} from './member-options.ts';
export { openSecurity } from './security.ts';
export { checkListeners, serveDns, serveHttp, startError } from './serve.ts';
