import assert from 'node:assert/strict';
import { test } from 'node:test';
import type { TLSSocket } from 'node:tls';
import { silentLogger } from '../base/options.ts';
import { Gatekeeper } from './gatekeeper.ts';

test('P13.5: isClient() is true only for certificates with the client role', () => {
  const gate = new Gatekeeper({} as never, silentLogger, () => 0);
  const clients = ['client', 'operator', 'node', 'elector'].filter((role) => {
    const certificate = { raw: Buffer.alloc(0), subjectaltname: `URI:herald://trial/${role}` };
    const socket = { authorized: true, getPeerCertificate: () => certificate };
    assert.ok(gate.admits(socket as unknown as TLSSocket));
    return gate.isClient({ getAuthContext: () => ({ sslPeerCertificate: certificate }) });
  });
  assert.deepEqual(clients, ['client']);
});
