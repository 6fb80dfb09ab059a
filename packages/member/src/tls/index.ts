/** TLS connections, and which role may call which method. */
export { checkOwnIdentity, Gatekeeper, noGateRefusals } from './gatekeeper.ts';
export type { GateRefusals } from './gatekeeper.ts';
export { createTlsAcceptor } from './handshakes.ts';
