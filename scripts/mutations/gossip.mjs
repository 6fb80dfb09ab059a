/** Edits that break the rules of gossip and nodes. */
import { editsOf } from './edits-of.mjs';

const batches = ['packages/wire/src/signing/batches'];
const gate = ['packages/member/src/record-gate'];
const detector = ['packages/core/src/members/failure-detector'];

/** Tests that fail only through a checker, by the checker's name. */
const checkers = {
  'the checked shell': 'packages/core/src/engine',
  "the simulator's checks": 'packages/simulator/src/checks/checks',
  'the scenarios': 'packages/simulator/src/scenarios/small-fleet',
};

/** Lists an edit once for each checker that must notice it, because a run ends at the first failure. */
function noticedBy(names, file, [rule, name, from, to]) {
  return names.flatMap((checker) =>
    editsOf(file, [checkers[checker]], [[rule, `${name}, under ${checker}`, from, to]]),
  );
}

export const gossip = [
  noticedBy(Object.keys(checkers), 'packages/core/src/members/membership.ts', [
    'P2.5',
    'a member accepts an older state of another one',
    'if (order < 0) {',
    'if (false) {',
  ]),
  noticedBy(['the checked shell', 'the scenarios'], 'packages/core/src/members/membership.ts', [
    'P2.5',
    'a late message brings back a member that left',
    'if (order < 0) {',
    'if (order < 0 && !hasLeft) {',
  ]),
  noticedBy(["the simulator's checks", 'the scenarios'], 'packages/core/src/members/own.ts', [
    'P2.5',
    'a member does not refute a suspicion',
    'compareRecords(theirs, this.#record) <= 0',
    'true',
  ]),
  noticedBy(["the simulator's checks", 'the scenarios'], 'packages/core/src/leader/tree.ts', [
    'P4.1',
    'a record ages by a round trip instead of its time in transit',
    'link.clock.delayMs(frame.sentAtMs, nowMs)',
    'link.clock.roundTripMs',
  ]),
  editsOf(
    'packages/core/src/leader/gathering.ts',
    ['packages/core/src/leader/gathering'],
    [
      [
        'P6.9',
        'a change waits',
        ' || !isSameChange(before.sealed.record.version, record.version)',
        '',
      ],
      ['P6.9', 'a late renewal waits', 'leftMs < record.validityMs / 2 || ', ''],
      ['P6.9', 'a retraction waits', ' || leftMs > validForMs(held, nowMs)', ''],
      [
        'P6.9',
        'ten services are gathered',
        'count > ungatheredIssuersMax',
        'count >= ungatheredIssuersMax',
      ],
      ['P6.9', 'a renewal waits for a lost root', 'onTheWay: 1 / 6', 'onTheWay: 1'],
      ['P6.9', 'waits add up over hops', 'nowMs - held.ageAtApplyMs + share', 'nowMs + share'],
    ],
  ),
  editsOf(
    'packages/core/src/leader/tree.ts',
    ['packages/core/src/leader/tree'],
    [['P3.7', 'a deep member seeks no shortcut', 'hops <= usualHops(memberCount)', 'true']],
  ),
  editsOf(
    'packages/core/src/leader/held-records.ts',
    ['packages/core/src/leader/held-records'],
    [
      [
        'P3.5',
        'a record that seems old expires unasked',
        'lastCallShare = 0.05',
        'lastCallShare = -1',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/links/dialling.ts',
    ['packages/core/src/links/dialling'],
    [
      [
        'P14.2',
        'a busy member dials the dead as often',
        'lostShareIfBusy = 0.1',
        'lostShareIfBusy = 1',
      ],
    ],
  ),
  editsOf('packages/wire/src/signing/batches.ts', batches, [
    [
      'P7.8',
      'the root signs records that it has not verified',
      'if (trust.objectionTo(sealed) !== undefined) continue;',
      '',
    ],
  ]),
  editsOf(
    'packages/member/src/grpc-streams.ts',
    ['packages/member/src/grpc-streams'],
    [['P3.4', 'single messages queue up in the stream', 'return false;', 'return true;']],
  ),
  editsOf(
    'packages/member/src/question-queue.ts',
    ['packages/member/src/question-queue'],
    [
      [
        'P13.5',
        'all questions are answered in one turn',
        'this.#served < questionLimits.perTurn && this.#waiting.length === 0',
        'true',
      ],
      ['P13.5', 'operators wait among clients', '!this.#isClient(call)', 'false'],
      ['P13.5', 'a few callers are refused', ' && this.#hasCrowd()', ''],
    ],
  ),
  editsOf(
    'packages/member/src/tls/handshake-queue.ts',
    ['packages/member/src/tls/handshake-queue'],
    [
      [
        'P13.6',
        'any number of handshakes begin in one turn',
        ' && this.#begunInTurn < perTurnMax',
        '',
      ],
    ],
  ),
  editsOf('packages/core/src/members/failure-detector.ts', detector, [
    [
      'P14.1',
      'a frozen member is never suspected',
      'watched.heardAtMs + tuning.silenceMs',
      'watched.heardAtMs + 1e9',
    ],
    [
      'P14.1',
      'a slow member is suspected after two beats',
      'watched.heardAtMs + tuning.silenceMs',
      'watched.heardAtMs + 2 * tuning.beatMs',
    ],
    ['P14.2', 'a neighbour dials although it has a link', 'standing !== undefined', 'false'],
    [
      'P14.1',
      'a member whose links are all silent dials no other',
      'this.#heardLinks().length === 0',
      'false',
    ],
    ['P14.6', 'every link is silent after 4 s', 'accrual.silentAfterMs', '4000'],
    ['P14.6', "a member's own pause counts as jitter", 'lateness.isBehind(nowMs)', 'false'],
  ]),
  editsOf('packages/core/src/lateness.ts', detector, [
    [
      'P14.6',
      "a member's own backlog counts as jitter",
      ' || nowMs - this.#wakeDueMs > busyMs',
      '',
    ],
  ]),
  editsOf(
    'packages/core/src/members/phi-accrual.ts',
    ['packages/core/src/members/phi-accrual'],
    [
      ['P14.6', 'traffic counts as jitter', 'Math.max(gapMs, this.#beatMs)', 'gapMs'],
      [
        'P14.6',
        'an irregular link gets more than 8 s',
        'Math.min(marginMs, longestMs - this.#meanMs)',
        'marginMs',
      ],
      ['P14.6', 'a stall is never forgotten', 'samples.length === samplesMax', 'false'],
    ],
  ),
  editsOf(
    'packages/core/src/links/dialling.ts',
    ['packages/core/src/links/dialling'],
    [
      [
        'P14.2',
        'a late member dials all its links',
        'up >= enoughLinks && this.#context.lateness.isBusy(nowMs)',
        'false',
      ],
      [
        'P3.6',
        'an island does not probe its balancer',
        'balancer !== undefined && isDue(1)',
        'false',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/leader/tree.ts',
    ['packages/core/src/leader/tree'],
    [['P14.3', 'a late copy prunes no link', 'this.#plane.isEager(parent)', 'false']],
  ),
  editsOf(
    'packages/core/src/leader/pilot.ts',
    ['packages/core/src/leader/pilot'],
    [
      ['P14.4', 'every election shapes the tree', 'election === this.#election', 'true'],
      ['P14.4', 'a pilot that is no longer renewed stays', ' && !isSilent', ''],
    ],
  ),
  editsOf(
    'packages/core/src/links/rounds.ts',
    ['packages/core/src/links/rounds'],
    [
      [
        'P14.3',
        'a round trip from an overload is kept',
        'link.clock.roundTripMs <= slowRoundTripMs',
        'true',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/links/rounds.ts',
    ['packages/core/src/links/link-clock'],
    [['P4.1', 'the first record of a new link looks too young', 'clock.samples > 0', 'true']],
  ),
  editsOf(
    'packages/core/src/leader/repair.ts',
    ['packages/core/src/leader/repair'],
    [
      [
        'P3.5',
        'a member that is several renewals behind waits for the tree',
        'version.renewal === before.renewal + 1',
        'true',
      ],
      [
        'P14.5',
        'a member that is far behind asks all links',
        'ownLatenessMs > treeGraceMs',
        'false',
      ],
      [
        'P14.5',
        'each digest brings the same renewal again',
        '!isSameChange(version, their)',
        'true',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/version.ts',
    ['packages/core/src/version'],
    [['P2.1', 'the order of versions ignores the lineage', 'a.lineage !== b.lineage', 'false']],
  ),
  editsOf(
    'packages/core/src/leader/held-records.ts',
    ['packages/core/src/leader/leader-plane'],
    [
      [
        'P2.2',
        'a member accepts an older record',
        '!isNewer(version, previous?.sealed.record.version)',
        'false',
      ],
      [
        'P4.2',
        'watchers are not told that a record is valid again',
        '!isChange && expiryMs(previous) <= held.appliedAtMs',
        'false',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/leader/held-records.ts',
    ['packages/core/src/leader/held-records'],
    [
      [
        'P2.6',
        'a late copy brings a forgotten election back',
        'held.ageAtApplyMs >= this.#forgetMs * (1 - heldShareMin)',
        'false',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/members/state.ts',
    ['packages/core/src/members/state'],
    [
      [
        'P2.5',
        'a member that left comes back in the same generation',
        "Number(a.status === 'left') - Number(b.status === 'left') ||",
        '',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/members/own.ts',
    ['packages/core/src/members/own'],
    [
      [
        'P2.5',
        'a member does not contradict a state in its name',
        'compareRecords(theirs, this.#record) <= 0',
        'true',
      ],
      [
        'P6.3',
        'a claim with the highest version cannot be overridden',
        'version >= limits.stateVersionMax',
        'false',
      ],
    ],
  ),
  editsOf(
    'services/gossip-node/src/command/leader-log.ts',
    ['services/gossip-node/src/command/leader-log'],
    [['P3.1', 'a change is logged before it is passed on', 'setImmediate(', 'queueMicrotask(']],
  ),
  editsOf(
    'packages/member/src/watchers.ts',
    ['services/gossip-node/src/command/leader-log'],
    [['P3.1', 'watchers are told before other members', 'setImmediate(', 'queueMicrotask(']],
  ),
  editsOf(
    'packages/core/src/leader/tree.ts',
    ['packages/core/src/leader/tree'],
    [
      [
        'P3.1',
        'news is not sent on eager links',
        'this.#plane.push(others, election, mode, nowMs);',
        '',
      ],
      [
        'P3.2',
        'a change is not sent on lazy links',
        "this.#plane.push(lacking, election, 'lazy', nowMs);",
        '',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/leader/tree.ts',
    ['packages/core/src/links/link-clock'],
    [
      [
        'P4.1',
        "a record's time on its link does not count",
        'frame.ageMs + delayMs',
        'frame.ageMs',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/leader/leader-plane.ts',
    ['packages/core/src/leader/leader-plane'],
    [
      [
        'P4.1',
        'the time for which a member held a record does not count',
        'Math.min(ageMs(held, nowMs),',
        'Math.min(held.ageAtApplyMs,',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/leader/record.ts',
    ['packages/core/src/leader/record'],
    [
      [
        'P4.2',
        'an old record is valid for its whole validity',
        'record.validityMs - ageMs(held, nowMs)',
        'record.validityMs',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/links/rounds.ts',
    ['packages/core/src/links/rounds', 'packages/core/src/leader/repair'],
    [
      ['P3.3', 'a round repairs no difference', 'frame.changes !== leaders.records.hash', 'false'],
      ['P6.2', 'a round goes to every link', '.slice(0, count)', '.slice(0, count * 99)'],
      [
        'P14.1',
        'a heartbeat waits for the round after it is due',
        'tuning.beatMs < this.#nextRoundMs',
        'tuning.beatMs < nowMs',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/links/admission.ts',
    ['packages/core/src/links/overlay'],
    [
      [
        'P6.2',
        'a member accepts any number of links',
        "links.countInbound('up') - freed < room",
        'true',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/members/table.ts',
    ['packages/core/src/members/absences'],
    [
      [
        'P6.7',
        'a sample scans the absent members',
        'for (const record of this.liveRecords()) {',
        'for (const record of this.records()) {',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/links/addresses.ts',
    ['packages/core/src/links/dialling'],
    [
      [
        'P6.8',
        'an address from etcd is dialled indefinitely',
        "entry[role === undefined ? 'isConfigured' : 'isInEtcd'] = false;",
        '',
      ],
    ],
  ),
  editsOf(
    'packages/core/src/contact.ts',
    ['packages/core/src/contact'],
    [['P10.4', 'a member has another id than its certificate', ' && nodeId === member.nodeId', '']],
  ),
  editsOf(
    'packages/wire/src/push-queue.ts',
    ['packages/member/src/link-stream'],
    [
      [
        'P3.4',
        'a slow peer gets the oldest record instead of the newest',
        'this.#waiting.set(push.sealed.record.election, push);',
        'if (!this.#waiting.has(push.sealed.record.election)) this.#waiting.set(push.sealed.record.election, push);',
      ],
    ],
  ),
  editsOf(
    'packages/wire/src/signing/signed-content.ts',
    ['packages/wire/src/signing/trust-set'],
    [
      [
        'P7.1',
        "a signature does not cover the cluster's name",
        'herald.v1.record\\0${cluster}',
        'herald.v1.record\\0',
      ],
    ],
  ),
  editsOf(
    'packages/wire/src/signing/trust-set.ts',
    ['packages/wire/src/signing/trust-set'],
    [
      [
        'P7.5',
        'a removed key stays trusted',
        'keysOf(trustedKeys, this.#keys);',
        'new Map([...this.#keys, ...keysOf(trustedKeys)]);',
      ],
    ],
  ),
  editsOf(
    'packages/wire/src/tls/key-files.ts',
    ['integration-tests/src/key-folder'],
    [
      [
        'P7.6',
        'an elector signs with a key that it does not trust',
        'trustedIds.includes(keyId)',
        'true',
      ],
    ],
  ),
  editsOf(
    'packages/wire/src/tls/peer-identity.ts',
    ['packages/wire/src/tls/peer-identity'],
    [
      ['P10.1', 'a certificate has several identities', 'uris.length > 1', 'false'],
      [
        'P10.1',
        'a certificate of another cluster is accepted',
        'identity.cluster !== cluster',
        'false',
      ],
    ],
  ),
  editsOf(
    'packages/wire/src/tls/access.ts',
    ['packages/wire/src/tls/peer-identity'],
    [
      [
        'P10.3',
        'a client may order a step-down',
        'stepDown.path, operators',
        'stepDown.path, peerRoles',
      ],
      [
        'P10.3',
        'a method that is not in the table is for everybody',
        '? peerRoles : operators',
        '? peerRoles : peerRoles',
      ],
    ],
  ),
  editsOf(
    'packages/wire/src/tls/credentials.ts',
    ['packages/client/src/options/client-options'],
    [
      [
        'P10.5',
        "the text 'false' turns plain text on",
        "takeYesNo(options.insecure, 'insecure')",
        'options.insecure',
      ],
    ],
  ),
  editsOf(
    'packages/wire/src/tls/credentials.ts',
    ['options/credentials'],
    [
      [
        'P10.5',
        'insecure is accepted beside keys',
        "refuseBeside('insecure', keys === undefined ? given : ['keys', ...given]);",
        '',
      ],
    ],
  ),
  editsOf(
    'packages/wire/src/tls/tls-keeper.ts',
    ['integration-tests/src/tls-members'],
    [['P10.2', 'a TLS session is resumed', ', secureOptions: constants.SSL_OP_NO_TICKET', '']],
  ),
  editsOf(
    'packages/wire/src/tls/tls-material.ts',
    ['integration-tests/src/key-forms'],
    [
      [
        'P10.7',
        'TLS gets the text of the file instead of the checked certificates',
        'cert: textOf(chain), key,',
        'cert: material.cert, key,',
      ],
    ],
  ),
  editsOf(
    'packages/member/src/tls/handshakes.ts',
    ['integration-tests/src/tls-members'],
    [
      [
        'P10.6',
        'a server keeps its old certificate',
        'handshakes.setSecureContext(gate.tls.serverContext());',
        '',
      ],
    ],
  ),
  editsOf(
    'packages/member/src/tls/gatekeeper.ts',
    ['integration-tests/src/tls-members'],
    [
      ['P10.2', 'a certificate of an unknown CA is admitted', '!socket.authorized', 'false'],
      [
        'P10.3',
        'the table of roles is not applied',
        'if (refusal === undefined) return unchanged(call);',
        'if (true) return unchanged(call);',
      ],
    ],
  ),
  editsOf(
    'packages/member/src/record-gate.ts',
    ['packages/member/src/record-gate'],
    [
      [
        'P7.3',
        'a badly signed record leaves its link standing',
        "objection === 'unknown-key'",
        'true',
      ],
    ],
  ),
  editsOf(
    'packages/member/src/member.ts',
    ['packages/member/src/record-gate'],
    [
      [
        'P7.5',
        'a member keeps the records of a removed key',
        'this.#records.isDistrusted(this.leader(election))',
        'false',
      ],
    ],
  ),
  editsOf(
    'packages/member/src/node-service.ts',
    ['packages/member/src/node-service'],
    [['P4.4', 'a watched member stays silent', ', repeatMs: watchSilenceMs', '']],
  ),
  editsOf(
    'packages/member/src/admission.ts',
    ['packages/member/src/admission'],
    [
      ['P6.3', 'an address opens links at any rate', '!account.links.take(this.#nowMs())', 'false'],
      [
        'P6.4',
        'an address has any number of connections',
        "connections >= this.#max['per-address']",
        'false',
      ],
    ],
  ),
  editsOf(
    'packages/member/src/answering-server.ts',
    ['packages/member/src/answering-server'],
    [
      [
        'P6.5',
        'a connection has any number of unread answers',
        'waiting > 0 && waiting + bytes > connectionBytesMax',
        'false',
      ],
    ],
  ),
  editsOf(
    'packages/member/src/member-list.ts',
    ['packages/member/src/member-list'],
    [['P13.7', 'each sample indexes all members', 'this.#index?.revision !== revision', 'true']],
  ),
  editsOf(
    'services/gossip-node/src/xds/leader-endpoints.ts',
    ['services/gossip-node/src/xds/discovery-service'],
    [['P4.5', 'xDS names a leader whose record has expired', "status !== 'current' || ", '']],
  ),
  editsOf(
    'services/gossip-node/src/http/leader-routes.ts',
    ['services/gossip-node/src/http/http'],
    [
      [
        'P9.1',
        'an expired record gets status 200',
        "known.status !== 'current'",
        "known.status === 'vacant'",
      ],
    ],
  ),
  editsOf(
    'services/gossip-node/src/http/watch-route.ts',
    ['services/gossip-node/src/http/http'],
    [
      [
        'P9.3',
        'a watch goes back behind its Last-Event-ID',
        'seen !== undefined && isNewer(seen, version)',
        'false',
      ],
    ],
  ),
  editsOf(
    'services/gossip-node/src/dns/answer.ts',
    ['services/gossip-node/src/dns/dns'],
    [
      ['P9.6', 'DNS names a leader whose record has expired', "status !== 'current' || ", ''],
      [
        'P9.6',
        'a TTL outlasts the record',
        'Math.floor(validForMs / 1_000)',
        'Math.ceil(validForMs / 1_000)',
      ],
    ],
  ),
  editsOf(
    'services/gossip-node/page/src/leader-summary.ts',
    ['services/gossip-node/page/src/leader-summary'],
    [
      [
        'P9.7',
        'the page does not count a lease down',
        'facts.validForMs - sinceUpdateMs',
        'facts.validForMs',
      ],
    ],
  ),
  editsOf(
    'services/gossip-node/page/src/electors.ts',
    ['services/gossip-node/page/src/electors'],
    [
      [
        'P9.8',
        'the page shows no outage for an expired record',
        "status !== 'current'",
        "status === 'vacant'",
      ],
    ],
  ),
  editsOf(
    'packages/core/src/visible-text.ts',
    ['packages/program/src/visible-text'],
    [['K6', 'control characters reach the terminal', 'text.replace(controls, escaped)', 'text']],
  ),
  editsOf(
    'packages/wire/src/harmless.ts',
    ['packages/client/src/hooks'],
    [
      [
        'K7',
        'a callback that throws fails the call',
        'report(name, thrown);\n      return undefined;',
        'throw thrown;',
      ],
    ],
  ),
  editsOf(
    'packages/wire/src/services.ts',
    ['packages/wire/src/services'],
    [
      [
        'K8',
        'a host name is taken for a scheme of gRPC',
        'super(dialTarget(address),',
        'super(address,',
      ],
    ],
  ),
  editsOf('packages/wire/src/record-messages.ts', gate, [
    [
      'P7.2',
      'a copy that names another key is decoded as the true record',
      'known.keyId === keyId',
      'true',
    ],
    [
      'P7.2',
      'a copy with another signature is decoded as the true record',
      'Buffer.compare(known.signature, signature) === 0',
      'true',
    ],
  ]),
  editsOf('packages/wire/src/signing/trust-set.ts', batches, [
    ['P7.8', 'a batch covers records that name another key', 'sealed.keyId !== keyId', 'false'],
    [
      'P7.8',
      'a forged batch lets its records in',
      'const content = this.#content.ofBatch(records);',
      'const content = this.#content.ofBatch(records); for (const each of records) key.signed.add(each);',
    ],
  ]),
  editsOf('packages/wire/src/signing/signed-content.ts', batches, [
    [
      'P7.8',
      "a batch does not cover its records' signatures",
      'append(signature);',
      'append(Buffer.alloc(signature.byteLength));',
    ],
    [
      'P7.8',
      'a batch does not cover the lengths',
      'writeUInt16BE(part.byteLength, at)',
      'writeUInt16BE(0, at)',
    ],
  ]),
  editsOf('packages/wire/src/signing/batches.ts', batches, [
    [
      'P7.8',
      'a batch that does not hold is passed on',
      'if (objection === undefined) this',
      'this',
    ],
  ]),
  editsOf('packages/wire/src/push-queue.ts', batches, [
    ['P7.8', 'a batch that is too large is sent', 'sealed || !fitsOneMessage(bytes)', 'sealed'],
    [
      'P7.8',
      'a batch is sent with a newer record in it',
      'push?.sealed !== sealed',
      'push === undefined',
    ],
  ]),
  editsOf('packages/member/src/record-gate.ts', gate, [
    ['P7.2', 'a copy that names another key passes', 'a.keyId === b.keyId', 'true'],
    [
      'P7.8',
      'a forged batch leaves its link standing',
      'this.#options.batches.verify(message))',
      'this.#options.batches.verify(message) || true)',
    ],
    [
      'P7.2',
      'a copy with another signature passes',
      'Buffer.compare(a.signature, b.signature) === 0',
      'true',
    ],
    [
      'P7.2',
      'other bytes with the signature of a held record pass',
      'Buffer.compare(a.bytes, b.bytes) === 0',
      'true',
    ],
  ]),
  editsOf(
    'packages/wire/src/not-leader.ts',
    ['packages/wire/src/not-leader'],
    [
      [
        'P8.3',
        'a record of another election is accepted',
        'known.sealed.record.election !== election',
        'false',
      ],
      ['P8.3', 'a bad name makes the reader throw', ' || thrown instanceof InvalidValueError', ''],
      ['P8.3', 'a refusal of another domain is accepted', ' || errorInfo.domain !== domain', ''],
    ],
  ),
  editsOf(
    'packages/member/src/clock.ts',
    ['packages/member/src/clock'],
    [
      [
        'P1.3',
        'the clock does not count suspensions',
        'return monotonicMs + this.#suspendedMs;',
        'return monotonicMs;',
      ],
    ],
  ),
].flat();
