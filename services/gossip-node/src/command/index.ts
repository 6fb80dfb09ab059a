/** `herald node`, and the parts that the process of an elector shares with it, because an elector is a member, too. */
export { nodeCommand } from './node-command.ts';
export {
  checkMemberOptions,
  commonOptionsHeading,
  identityOf,
  listenOf,
  memberOptions,
} from './member-options.ts';
export { openSecurity } from './security.ts';
export type { MemberSecurity } from './security.ts';
export { serveDns, serveHttp, startError } from './serve.ts';
