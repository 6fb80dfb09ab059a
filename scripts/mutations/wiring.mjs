/** Edits that leave a part intact, but disconnect it. Only tests of real members and clients notice them. */
import { editsOf } from './edits-of.mjs';

const client = ['integration-tests/src/wiring/client'];
const elector = ['integration-tests/src/wiring/elector'];

export const wiring = [
  editsOf('packages/client/src/grpc/grpc-errors.ts', client, [
    [
      'P13.5',
      'wiring: the real transport drops a push-back',
      'retryAfterMs: retryAfterMs(thrown),',
      '',
    ],
  ]),
  editsOf('packages/client/src/discovery/search.ts', client, [
    [
      'P13.5',
      'wiring: the client ignores push-back',
      'receivedAtMs, end.error.retryAfterMs)',
      'receivedAtMs, 0)',
    ],
  ]),
  editsOf('packages/client/src/grpc/grpc-transport.ts', client, [
    ['P13.2', 'wiring: the real transport ignores keepOnly', 'nodes.keepOnly(endpoints);', ''],
  ]),
  editsOf('packages/member/src/tls/handshakes.ts', client, [
    [
      'P13.6',
      'wiring: handshakes skip their queue',
      'queue.enter(socket, begin, (why) => {',
      'begin(() => {}, (why) => {',
    ],
  ]),
  editsOf('hand-over/shutdown.ts', elector, [
    ['P12.4', 'wiring: the linger ignores callers', '() => term.calledAtMs', '() => -Infinity'],
    [
      'P12.4',
      'wiring: the linger ignores a standby that appears late',
      'calledAtMs, hasStandby }',
      'calledAtMs, hasStandby: hasStandby() ? hasStandby : () => false }',
    ],
  ]),
  editsOf('packages/member/src/member.ts', elector, [
    [
      'P6.8',
      'wiring: a departed address stays a seed',
      'addresses, role, gone });',
      'addresses, role });',
    ],
  ]),
  editsOf('create-elector.ts', elector, [
    ['P7.2', 'wiring: an elector checks no signatures', '...(trust && { trust }),', ''],
    [
      'P10.8',
      "wiring: the expiry of etcd's certificate is not reported",
      'etcdTls: settings.etcd.access.tls,',
      '',
    ],
    [
      'P10.8',
      "wiring: the expiry of etcd's certificate has no metric",
      'credentials, etcdAccess.tls)',
      'credentials)',
    ],
  ]),
].flat();
