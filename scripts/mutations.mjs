/**
 * The edits of `npm run mutate`. Each breaks one rule of docs/SPEC.md: [rule, name, text, replacement]. The text occurs exactly
 * once in its file. A fifth entry says why an edit that survives breaks no promise.
 */
import { readFileSync } from 'node:fs';

/** Paths are below the elector's sources, unless they name another package. */
const pathOf = (name) => (name.includes('/src/') ? name : `services/elector/src/${name}`);

/** @param tests Fast test files without their ending, in the order in which they are run. */
function editsOf(file, tests, edits) {
  const paths = { file: pathOf(file), tests: tests.map((name) => pathOf(`${name}.test.ts`)) };
  return edits.map(([rule, name, from, to, harmless]) => ({
    rule,
    name,
    from,
    to,
    harmless,
    ...paths,
  }));
}

/** @returns the source of the file with the edit */
export function mutate({ rule, name, file, from, to }) {
  const parts = readFileSync(file, 'utf8').split(from);
  if (parts.length === 2) return parts.join(to);
  throw new Error(
    `the text of the edit "${rule} ${name}" occurs ${parts.length - 1} times in ${file}, and must occur once: ` +
      'adapt it in scripts/mutations.mjs',
  );
}

const simulation = ['rules', 'leases', 'calls', 'electors-scenario'].map(
  (name) => `simulation/${name}`,
);
const orders = ['simulation/orders', 'simulation/electors-scenario'];
const handOvers = ['simulation/planned-change', 'simulation/electors-scenario'];

const batches = ['packages/wire/src/signing/batches'];
const gate = ['packages/member/src/record-gate'];
const cost = ['packages/client/src/cost'];
const detector = ['packages/core/src/members/failure-detector'];

export const mutations = [
  editsOf('packages/client/src/clock.ts', cost, [
    ['P13.3', "a client's own pause counts against its node", 'lateMs < lateAfterMs ||', 'true ||'],
  ]),
  editsOf('packages/client/src/work.ts', cost, [
    [
      'P12.4',
      "a client's own pause aborts a call that has its answer",
      'startPatientTimer(parts.clock, lastAnswerMs, abort)',
      'parts.clock.startTimer(lastAnswerMs, abort)',
    ],
  ]),
  editsOf(
    'packages/cli/src/ask/runs.ts',
    ['packages/cli/src/ask/targets'],
    [
      [
        'P11.6',
        'an order to run goes to the next elector after a lost answer',
        'if (error instanceof ProcessError) throw error;',
        '',
      ],
    ],
  ),
  editsOf(
    'guard/interceptor.ts',
    ['packages/cli/src/user-code'],
    [
      [
        'P8.5',
        'a call passes if guards throws',
        'isForLeader(path) === false',
        '!isForLeader(path)',
      ],
    ],
  ),
  editsOf('packages/client/src/second-opinions.ts', cost, [
    [
      'P13.1',
      'second opinions open any number of connections',
      '!this.#dials.take(nowMs)',
      'false',
    ],
    [
      'P13.1',
      'an ordinary change of leader opens a connection',
      'nowMs - watch.leaderlessAtMs < monitorTuning.changeMs',
      'false',
    ],
    [
      'P13.1',
      'a withdrawn record sends all clients to the electors',
      'record?.validityMs === 0',
      'false',
    ],
    [
      'P13.3',
      'busy members get new connections',
      'this.#open > 0 || nowMs < this.#busyUntilMs',
      'false',
    ],
    ['P13.2', 'every connection is kept', 'transport.keepOnly?.(endpoints.standing);', ''],
  ]),
  editsOf('packages/client/src/pace.ts', cost, [
    [
      'P13.2',
      'every election searches while nobody can be reached',
      'this.failedSearch !== undefined',
      'false',
    ],
    ['P13.3', 'a slow answer is thrown away', ': tuning.questionMaxMs;', ': 1000;'],
    [
      'P13.3',
      'a hedge delay that the program set is adapted',
      'if (this.#isHedgeFixed)',
      'if (false)',
    ],
  ]),
  editsOf('packages/client/src/watch-keeper.ts', cost, [
    [
      'P13.4',
      'a client stays on an elector',
      'isNodeForElector && isAsGood(found, watch)',
      'false',
    ],
  ]),
  editsOf(
    'packages/client/src/member-lists.ts',
    ['packages/client/src/targets'],
    [
      [
        'P13.4',
        'the member that named an address confirms it',
        'new Set([namedBy, ...askedLately])',
        'new Set(askedLately)',
      ],
    ],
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
  ]),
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
    'packages/core/src/leader/repair.ts',
    ['packages/core/src/leader/repair'],
    [
      [
        'P3.5',
        'a member that is several renewals behind waits for the tree',
        'version.renewal === before.renewal + 1',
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
      ['P6.2', 'a round goes to every link', 'links.slice(0, count)', 'links'],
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
    'packages/client/src/belief.ts',
    ['packages/client/src/forward-only'],
    [
      [
        'P2.3',
        'a client accepts an older record',
        "if (!isSameChange(sealed.record.version, known)) return 'older';\n      this.#confirmedAtMs = receivedAtMs;\n      return 'same';",
        "if (isSameChange(sealed.record.version, known)) return 'same';",
      ],
    ],
  ),
  editsOf(
    'packages/client/src/belief.ts',
    ['packages/client/src/client'],
    [['P4.2', 'a client serves an expired record', 'age >= record.validityMs && ', 'false && ']],
  ),
  editsOf(
    'packages/client/src/belief.ts',
    ['packages/client/src/trusted-keys'],
    [['P7.4', 'a client checks no signature', 'trust?.objectionTo(sealed)', 'undefined']],
  ),
  editsOf(
    'packages/client/src/followed-election.ts',
    ['packages/client/src/trusted-keys'],
    [['P2.6', 'a client keeps the record of a removed key', 'belief.recheckTrust();', '']],
  ),
  editsOf(
    'packages/client/src/node-watch.ts',
    ['packages/client/src/leader-watch'],
    [
      [
        'P4.4',
        'a client stays with a silent node',
        'Math.min(tuning.silenceMaxMs, silenceMs)',
        '1e9',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/retry-policy.ts',
    ['packages/client/src/retry-policy'],
    [
      [
        'P5.1',
        'a call follows any number of hints',
        'this.#log.redirects < clientLimits.redirectsMax',
        'true',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/call.ts',
    ['packages/client/src/time-limit'],
    [
      [
        'P5.2',
        'a call outlasts its deadline',
        'Math.max(1, this.limit.leftMs(nowMs))',
        '1_000 + this.limit.leftMs(nowMs)',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/work.ts',
    ['packages/client/src/work-refusals'],
    [['P5.3', 'work that may have run is repeated', 'mayHaveRun && !idempotent && ', 'false && ']],
  ),
  editsOf(
    'packages/client/src/work.ts',
    ['packages/client/src/grpc/grpc-work-failure'],
    [
      [
        'P5.3',
        'a refusal about another election repeats the work',
        '(failure.election ?? name) === name',
        'true',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/peers.ts',
    ['packages/client/src/work-refusals'],
    [
      [
        'P5.3',
        'a refusal from another address repeats the work',
        'if (peers.length === 0 || server === undefined) return false;',
        'if (peers.length === 0 || server === undefined) return true;',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/grpc-native/connection-probe.ts',
    ['packages/client/src/grpc-native/connection-probe'],
    [
      [
        'P6.6',
        'a stub keeps a dead connection',
        'if (isSilent && this.#wasSilent) this.#ping();',
        '',
      ],
    ],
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
    ['packages/client/src/client-options'],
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
    'packages/program/src/http/leader-reply.ts',
    ['packages/program/src/http/leader-reply'],
    [['P9.2', "caches do not learn a record's age", 'String(Math.ceil(ageMs / 1_000))', "'0'"]],
  ),
  editsOf(
    'packages/program/src/http/event-stream.ts',
    ['packages/program/src/http/event-stream'],
    [
      [
        'P9.4',
        'there are any number of streams',
        'this.#endings.size >= this.#bounds.streamsMax',
        'false',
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
    'campaign/decide.ts',
    ['campaign/decide'],
    [['P7.7', 'a foreign candidate is named as leader', ' || allowForeign || ', ' || true || ']],
  ),
  editsOf(
    'etcd/etcd.ts',
    ['etcd/etcd'],
    [['P6.1', 'leases wait behind other calls on one connection', "open('lease')", 'this.#data']],
  ),
  editsOf(
    'packages/cli/src/ask/route.ts',
    ['packages/cli/src/ask/targets'],
    [
      [
        'K3',
        "an order reaches another cluster's elector with the same id",
        'id === electorId && isSameCluster',
        'id === electorId',
      ],
    ],
  ),
  editsOf(
    'packages/cli/src/ask/asking.ts',
    ['packages/cli/src/ask/targets'],
    [
      [
        'K4',
        'a command also tries the local members',
        'named.length > 0 ? named :',
        'named.length > 0 ? [...named, ...usualMembers] :',
      ],
      [
        'K4',
        'a variable overrides the target of --join',
        "!hasFlag(argv, '--join') || hasFlag(argv, otherFlag)",
        'true',
      ],
    ],
  ),
  editsOf(
    'packages/cli/src/ask/route.ts',
    ['packages/cli/src/ask/targets', 'packages/cli/src/program'],
    [
      [
        'K3',
        'an order reaches another elector at the same address',
        'id === electorId && isSameCluster',
        'isSameCluster',
      ],
    ],
  ),
  editsOf(
    'service.ts',
    ['service'],
    [
      [
        'P12.1',
        'StepDown makes an unplanned change',
        'handOver(why, planned, to)',
        "handOver(why, { patience: 'none' }, to)",
      ],
      [
        'P12.1',
        'SetPaused makes an unplanned change',
        'runtime.pause(by)',
        "runtime.pause(by, { patience: 'none' })",
      ],
      [
        'P1.1',
        'a standby confirms that it leads',
        'own !== undefined && !isCallerAhead',
        '!isCallerAhead',
      ],
      [
        'P2.3',
        'a leader confirms although its caller knows a later one',
        ' && !isCallerAhead;',
        ';',
      ],
      ['K3', 'an order is logged without its operator', 'served, nameOf(call))', "served, '')"],
    ],
  ),
  editsOf(
    'elector.ts',
    ['service'],
    [
      [
        'P12.1',
        "a command's elector leaves in an unplanned change",
        'leave(planned)',
        "leave({ patience: 'none' })",
      ],
      [
        'P12.1',
        "a program's elector stops in an unplanned change",
        '#close(planned)',
        "#close({ patience: 'none' })",
      ],
      [
        'P12.5',
        'pause() ignores graceful',
        'mannerOf(checkPauseNames(options))',
        'ownManner(false)',
      ],
      ['P12.5', 'close() ignores graceful', 'ownManner(graceful === true)', 'ownManner(false)'],
    ],
  ),
  editsOf(
    'term/signals.ts',
    ['term/signals'],
    [
      [
        'P12.3',
        'a signal cuts the work of a program',
        '(elector) => elector.stop()',
        '(elector) => elector.close()',
      ],
    ],
  ),
  editsOf(
    'command/elector-command.ts',
    ['term/signals'],
    [
      [
        'P12.3',
        'a signal cuts the delay of herald elector',
        'await elector.leave();',
        'await elector.close();',
      ],
    ],
  ),
  editsOf(
    'command/run-command.ts',
    ['term/signals'],
    [['P12.3', 'a signal kills the command of herald run', 'elector.leave()', 'elector.close()']],
  ),
  editsOf(
    'command/run-command.ts',
    ['run/runner'],
    [['P1.10', 'herald run has no guardian', 'lastWill: true', 'lastWill: false']],
  ),
  editsOf(
    'elector.ts',
    ['run/runner'],
    [
      [
        'P1.10',
        'the elector does not pass the command on to its last will',
        'this.#runtime.lastWill?.include(group);',
        '',
      ],
    ],
  ),
  editsOf(
    'command/elector-command.ts',
    ['integration-tests/src/last-will'],
    [
      [
        'P1.8',
        'herald elector ignores --last-will',
        '      lastWill,\n      health,',
        '      health,',
      ],
    ],
  ),
  editsOf(
    'last-will/last-will.ts',
    ['last-will/last-will'],
    [
      [
        'P1.8',
        'a guardian that was killed is not replaced',
        'this.#start();\n    }, this.#backoff',
        '}, this.#backoff',
      ],
    ],
  ),
  editsOf(
    'run/runner.ts',
    ['run/runner'],
    [
      [
        'P1.10',
        'the guardian is not told that a command on standby leads',
        'elector.includeInLastWill({ ...group.identity, leads: true, notice });',
        '',
      ],
      [
        'P1.10',
        'the guardian is not told of the file of --standby',
        'leads: true, notice }',
        'leads: true }',
      ],
      [
        'P1.10',
        'the guardian is not told that a command leads from its start',
        'leads: variables !== undefined',
        'leads: false',
      ],
      [
        'P1.10',
        "the lease is given back before the command's children have ended",
        'cleared.then(end, end);',
        "group.exited.addEventListener('abort', end);",
      ],
      [
        'P1.10',
        'the lease is given back before the file of --standby is gone',
        'await announced?.catch(() => undefined);',
        '',
      ],
      [
        'P1.10',
        'an unplanned change does not wait for the killed command',
        "term.begin('command', { kill })",
        "term.begin('command')",
      ],
      [
        'P1.10',
        'the command outlives a lost key',
        "held.signal.addEventListener('abort', kill, { signal: group.over });",
        '',
      ],
      [
        'P1.10',
        "a job's command is not bound to its leadership",
        'if (term !== undefined) bind(candidacy, term, group, cleared);',
        '',
      ],
    ],
  ),
  editsOf(
    'run/command-group.ts',
    ['run/runner'],
    [
      [
        'P1.10',
        'a command has ended while its children run',
        'while (this.#session.isAlive()) await pause(pollMs);',
        '',
      ],
    ],
  ),
  editsOf(
    'run/command-check.ts',
    ['run/runner'],
    [
      [
        'P1.10',
        'a failed check gives the key up before the command has ended',
        'this.#failureCount++;',
        'this.#failureCount++; candidacy.reportHealth(problem);',
      ],
    ],
  ),
  editsOf(
    'guard/leader-guard.ts',
    ['guard/guard'],
    [
      [
        'P8.1',
        "the guard's door drops what the caller knows",
        '(caller) => this.check(caller)',
        '() => this.check()',
      ],
    ],
  ),
  editsOf(
    'guard/leader-guard.ts',
    ['guard/hand-over'],
    [
      [
        'P12.3',
        "the guard's calls are no work of the term",
        'term: () => termOf(candidacy)',
        'term: () => undefined',
      ],
    ],
  ),
  editsOf(
    'guard/middleware.ts',
    ['guard/hand-over'],
    [
      [
        'P8.2',
        'a refused HTTP request reaches its handler',
        'refuse(request, response, status, refusal);\n      return;',
        'refuse(request, response, status, refusal);',
      ],
    ],
  ),
  editsOf(
    'http/leader-route.ts',
    ['http/leader-route'],
    [
      [
        'P9.1',
        "an elector's refusal has status 200",
        'sendProblem(reply, 503,',
        'sendProblem(reply, 200,',
      ],
    ],
  ),
  editsOf(
    'campaign/campaign.ts',
    ['simulation/calls'],
    [
      [
        'K1',
        'an unhealthy leader leads on',
        "this.#ticket?.end('unhealthy', problem.message);",
        ';',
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
    'guard/leader-guard.ts',
    ['guard/guard'],
    [
      [
        'P8.1',
        'a call begins although the elector does not lead',
        'isMeant && own !== undefined && !isCallerAhead',
        'isMeant && !isCallerAhead',
      ],
      [
        'P8.1',
        'a call begins although its caller knows a later leader',
        ' && !isCallerAhead)',
        ')',
      ],
      ['P8.1', 'a call for another election begins', 'if (isMeant && ', 'if ('],
    ],
  ),
  editsOf(
    'guard/interceptor.ts',
    ['guard/guard'],
    [
      [
        'P8.1',
        'no second check when the request is complete',
        'if (requestStream || begins()) next();',
        'next();',
      ],
      [
        'P8.2',
        'a refused upload reaches its handler',
        'if (requestStream ? begins() : passes(door.check(caller))) next(metadata);',
        'if (requestStream ? begins() || true : passes(door.check(caller))) next(metadata);',
      ],
      [
        'P8.2',
        'a refused call with one request runs',
        'if (requestStream || begins()) next();',
        'if (!requestStream) begins(); next();',
      ],
      [
        'P8.2',
        'a stream that ran ends with NOT_LEADER',
        '{ code: status.ABORTED, details }',
        'notLeaderStatus({ election: door.election })',
      ],
    ],
  ),
  editsOf(
    'guard/guarded-call.ts',
    ['guard/hand-over'],
    [
      [
        'P12.3',
        'a hand-over does not wait for guarded calls',
        'if (term !== undefined) this.#awaited',
        'if (false) this.#awaited',
      ],
      [
        'P12.3',
        'a call ends before its answer has left',
        '!this.#isClosed || this.#awaited',
        '!(this.#isClosed || this.#isAnswered) || this.#awaited',
      ],
      [
        'P12.3',
        'a call ends when its caller is gone',
        'else term.abandon(work);',
        'else work.end();',
      ],
      ['P12.2', 'a hand-over waits for streams', 'this.#awaited?.work.end();', ''],
    ],
  ),
  editsOf(
    'guard/http-exchange.ts',
    ['guard/hand-over'],
    [
      [
        'P12.2',
        'a hand-over waits for a WebSocket',
        'return isDetached(request) && !offers',
        'return false && !offers',
      ],
      [
        'P12.3',
        'a call that offers an upgrade is cut',
        'return upgrade ?? headers',
        'return headers',
      ],
      ['P12.3', 'a call that offers h2c is cut', '/^(h2c|', '/^('],
    ],
  ),
  editsOf(
    'guard/leader-guard.ts',
    ['guard/hand-over'],
    [
      [
        'P12.3',
        'the signal of handlers aborts while calls are waited for',
        '? term.held :',
        '? term.open :',
      ],
    ],
  ),
  editsOf(
    'term/other-listeners.ts',
    ['term/other-listeners'],
    [
      [
        'P12.6',
        "the signal cuts a program's own handler",
        'stopCounting() < others.length',
        'stopCounting() < 0',
      ],
      [
        'P12.6',
        'one listener counts for all',
        'counters.add(listener)',
        'counters.add(String(counters.size))',
      ],
      [
        'P12.6',
        'the clean-up of a listener that counts is cut',
        'pending.add(id)',
        'pending.delete(id)',
      ],
    ],
  ),
  editsOf(
    'term/linger.ts',
    ['term/linger'],
    [
      ['P12.4', 'a former leader exits while it is called', ' || ended.some(isCalled)', ''],
      ['P12.4', 'a former leader exits right after a stall', '> stalledStepMs', '> Infinity'],
      [
        'P12.4',
        'a former leader exits before its successor is known',
        'successorWaitMs, hurry)',
        '0, hurry)',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/http/fetch.ts',
    ['packages/client/src/http/fetch'],
    [
      [
        'P5.5',
        'a request that was sent counts as not sent',
        'new RequestFailure(lost, error)',
        'new RequestFailure(notSent, error)',
      ],
      [
        'P5.5',
        'a failure behind a redirect hides that the first request ran',
        'throw afterWorkRan(error);',
        'throw error;',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/http/request.ts',
    ['packages/client/src/http/fetch'],
    [
      [
        'P5.5',
        'every method counts as idempotent',
        'idempotent ?? idempotentMethod.test(verb)',
        'idempotent ?? true',
      ],
      [
        'P5.5',
        'a redirect repeats a POST',
        'if (!becomesGet && !isRepeatable) return undefined;',
        '',
      ],
      [
        'P5.5',
        'credentials follow a redirect to another origin',
        '!isForLeader && !isSameOrigin',
        'false',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/http/replay-body.ts',
    ['packages/client/src/http/fetch'],
    [
      [
        'P5.5',
        'a stream that fails is sent as complete',
        '      throw error;',
        '      return undefined;',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/http/body.ts',
    ['packages/client/src/http/fetch'],
    [
      [
        'P5.6',
        'fetch repeats bytes that the caller has changed',
        'body.byteLength).slice()',
        'body.byteLength)',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/grpc-native/kept-message.ts',
    ['packages/client/src/grpc-native/kept-message'],
    [
      [
        'P5.6',
        "a stub keeps the serializer's buffer",
        'Buffer.from(this.#method.requestSerialize(message))',
        'this.#method.requestSerialize(message)',
      ],
      ['P5.6', 'a later interceptor gets a message that was changed', 'this.#isLate = true;', ''],
    ],
  ),
  editsOf(
    'packages/client/src/grpc-native/stub-call.ts',
    [
      'packages/client/src/grpc-native/kept-message',
      'packages/client/src/grpc-native/leader-streams',
    ],
    [
      [
        'P5.6',
        "a stub keeps the caller's metadata",
        'this.#metadata = metadata.clone();',
        'this.#metadata = metadata;',
      ],
      [
        'P5.4',
        'a stream is repeated although its first messages are gone',
        ' && this.#messages.canReplay',
        '',
      ],
    ],
  ),
  editsOf(
    'packages/client/src/time-limit.ts',
    ['packages/client/src/time-limit'],
    [
      [
        'P5.7',
        'a hand-over extends a limit that the user has set',
        'givenMs ?? handOverTuning.timeoutMaxMs',
        'handOverTuning.timeoutMaxMs',
      ],
      ['P5.7', 'any refusal extends the limit', 'refusal.epoch === epoch && ', ''],
    ],
  ),
  editsOf(
    'packages/client/src/work.ts',
    ['packages/client/src/work'],
    [
      [
        'P12.3',
        'the news of a successor aborts a call that is being answered',
        'if (idempotent) abort();',
        'if (true) abort();',
      ],
    ],
  ),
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
    'guard/fence.ts',
    ['guard/fence'],
    [
      ['P8.4', 'the fence ignores the lineage', 'first.lineage !== second.lineage', 'false'],
      [
        'P8.4',
        'the fence keeps its first token',
        'this.#highest = token;',
        'this.#highest ??= token;',
      ],
      ['P8.4', 'tokens are compared as they come', '[readToken(a), readToken(b)]', '[a, b]'],
    ],
  ),
  editsOf(
    'last-will/guardian.ts',
    ['last-will/guardian'],
    [
      ['P1.8', 'the guardian skips the check of its parent', ' && (await isDead(will.pid))', ''],
      [
        'P1.8',
        'a parent that outlives the wait counts as dead',
        'return process.ppid !== pid;',
        'return true;',
      ],
      ['P1.10', 'the lease is given back while the command runs', 'await isEnded(will)', 'true'],
      [
        'P1.10',
        'the command of a stopped process is not killed',
        'will.group?.leads === true',
        'false',
      ],
      [
        'P1.10',
        'the command of a dead process outlives the deadline',
        'overdueMs(group.deadline) < 0',
        'overdueMs(group.deadline) < 500',
      ],
      ['P1.10', 'the notice of a dead process stays', 'await unmark(will.group);', ''],
      ['P1.10', 'the notice of a stopped process stays', 'void unmark(group);', ''],
    ],
  ),
  editsOf(
    'last-will/process-session.ts',
    ['last-will/process-session'],
    [
      [
        'P1.10',
        'only the group of the command is found',
        'stat?.session === session',
        'stat?.group === session',
      ],
      [
        'P1.10',
        'a process that ends during the search hides its child',
        ' && !stats.includes(undefined)',
        '',
      ],
      [
        'P1.10',
        'a later session with the same number is killed',
        'startTicks !== undefined',
        'startTicks === 0',
      ],
    ],
  ),
  editsOf(
    'last-will/deadline.ts',
    ['last-will/deadline', 'last-will/guardian'],
    [
      ['P1.3', 'the guardian does not count suspensions', '(sources, since)', '(sources)'],
      ['P1.10', "the guardian's timer is late", 'if (leftMs > 0)', 'if (leftMs > -500)'],
    ],
  ),
  editsOf(
    'last-will/last-will.ts',
    ['last-will/guardian'],
    [
      [
        'P1.10',
        "the guardian's deadline lies after the end of the lease",
        'untilMs - systemClock.suspendedMs',
        'untilMs + 1_000 - systemClock.suspendedMs',
      ],
      [
        'P1.3',
        'earlier suspensions postpone the deadline of the guardian',
        ' - systemClock.suspendedMs',
        '',
      ],
      [
        'P1.10',
        'the guardian is not told of the command',
        'this.#group = group;\n    this.#sendWill();',
        'this.#group = group;',
      ],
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
  editsOf(
    'term/signals.ts',
    ['create-elector'],
    [
      [
        'P1.7',
        'a signal ends the process without a step-down',
        '(elector) => elector.stop()',
        '() => undefined',
      ],
    ],
  ),
  editsOf(
    'campaign/lease.ts',
    ['campaign/lease', ...simulation],
    [
      [
        'P1.1',
        'isLeader() relies on the timer',
        "this.#phase === 'leading' && this.lease.isHeld()",
        "this.#phase === 'leading'",
      ],
      [
        'P1.1',
        'a late renewal counts',
        'if (!this.isHeld()) return false;\n    this.#extend',
        'this.#extend',
      ],
      [
        'P1.1',
        'tickets outlive their lease',
        'for (const ticket of [...this.#tickets]) ticket.end(ending);',
        '',
      ],
      [
        'P1.1',
        'a ticket begins to lead after the deadline',
        ' || !this.lease.isHeld()) return false;',
        ') return false;',
      ],
      ['P1.2', 'the deadline has no margin', ' - pace.marginMs(ttlMs)', ''],
      [
        'P4.3',
        'a lease is valid for its whole TTL at any time',
        'Math.max(0, this.#endsAtMs - this.clock.nowMs())',
        'this.ttlMs',
      ],
    ],
  ),
  editsOf(
    'campaign/decide.ts',
    ['campaign/decide', ...simulation],
    [
      ['P1.4', 'the first standby leads too', 'position === 0 ?', 'position <= 1 ?'],
      [
        'P1.4',
        'a leader whose key is gone leads on',
        "if (position < 0) return [{ do: 'resign', why: 'key-lost' }];",
        '',
      ],
      ['P1.12', 'a candidate leads past a key without a lease', 'view.strays.length > 0', 'false'],
      ['P2.4', 'a key of an earlier lineage counts', 'view.lineage !== own.lineage', 'false'],
      [
        'P2.4',
        'an election that went back is accepted',
        'if (detail !== undefined) {',
        'if (false) {',
      ],
      [
        'P4.3',
        'a lease that etcd prolonged by itself is vouched for',
        "kind === 'herald' && !isRenewed",
        'false',
      ],
      [
        'P4.3',
        'a leader is vouched for with the whole TTL',
        'Math.min(remainingMs, limits',
        'Math.min(ttlMs, limits',
      ],
    ],
  ),
  editsOf(
    'campaign/election-cache.ts',
    ['campaign/election-cache', ...simulation],
    [
      ['P1.4', 'a missed deletion goes unnoticed', 'this.#known.size !== count', 'false'],
      [
        'P1.6',
        'deeper keys are candidates',
        "this.#elections.get(key.slice(0, key.lastIndexOf('/') + 1))",
        '[...this.#elections].find(([prefix]) => key.startsWith(prefix))?.[1]',
      ],
      ['P1.12', 'a key without a lease is a candidate', 'leaseId !== 0n', 'true'],
    ],
  ),
  editsOf(
    'campaign/candidate.ts',
    ['campaign/candidate', 'create-elector'],
    [['P1.6', 'clusters share their keys', '`${prefix}/${cluster}`', '`${prefix}/default`']],
  ),
  editsOf(
    'campaign/strangers.ts',
    ['campaign/strangers'],
    [
      ['P1.13', 'a stranger leads while it keeps its key', 'wouldLead || ', ''],
      ['P1.13', 'a stranger that was first stays', 'campaign.markAccepted();', ';'],
      ['P1.13', 'an accepted elector yields', '!isAccepted && rival', 'rival'],
      ['P1.13', 'an elector yields to nobody', 'isAccepted || others.length === 0', 'isAccepted'],
      [
        'P1.13',
        'an elector yields to a later stranger',
        'key.createRevision < ticket.epoch',
        'key',
      ],
    ],
  ),
  editsOf(
    'campaign/membership-check.ts',
    ['campaign/membership-check'],
    [
      [
        'P1.13',
        'a refusal after the first look is ignored',
        'wasRefused || this.#nowMs() - this.#startedMs > provingMs',
        'true',
      ],
    ],
  ),
  editsOf(
    'history/judge.ts',
    ['history/judge'],
    [
      ['P2.4', 'a revision that went back is accepted', 'revision < last.revision', 'false'],
      [
        'P2.4',
        'a restore under a new token is accepted',
        'mark.clusterId !== read.clusterId',
        'false',
      ],
      ['P2.4', 'an etcd behind the members is accepted', 'gossipRevision > revision', 'false'],
    ],
  ),
  editsOf(
    'jobs/decide-run.ts',
    ['jobs/decide-run', ...simulation],
    [
      [
        'P11.3',
        'the last due time is claimed again',
        'dueMs < schedule.latest(nowMs)',
        'dueMs <= schedule.latest(nowMs)',
      ],
      ['P11.3', 'due times before the schedule are made up for', 'dueMs >= record.sinceMs && ', ''],
      ['P11.4', 'a run is repeated without a request', '!retry || ', ''],
      [
        'P11.4',
        'a run is begun four times',
        'last.attempt >= attemptsMax',
        'last.attempt > attemptsMax',
      ],
      ['P11.4', 'a leader begins its own run again', 'return isBegun', 'return false'],
      ['P11.1', "a leader begins another leader's claim", 'last.epoch === token.epoch', 'true'],
    ],
  ),
  editsOf('jobs/decide-run.ts', orders, [
    ['P11.5', 'a due time is claimed during a hold', '!isOnHold && dueMs', 'dueMs'],
    ['P11.5', 'a run is retried during a hold', 'isOnHold || ', ''],
    ['P11.5', 'due times of a hold are made up for', 'orders.release?.atMs ?? ', ''],
    ['P11.6', 'a carried out order stays', '{ ...orders, run: undefined }', 'orders'],
    [
      'P11.6',
      'a run is claimed beside a manual run',
      'manual.result === undefined',
      'manual.result === undefined && manual.epoch === token.epoch',
    ],
    [
      'P11.6',
      'a manual run is claimed beside a scheduled run',
      'last.result === undefined',
      'last.result === undefined && !orders.run',
    ],
  ]),
  editsOf(
    'jobs/decide-run.ts',
    ['jobs/decide-run'],
    [
      ['P11.5', 'a manual run is claimed during a hold', 'isNew && !isOnHold', 'isNew'],
      ['P11.6', 'a forgotten manual run is begun again', 'self.begun?.dueMs', 'undefined'],
    ],
  ),
  editsOf('jobs/orders.ts', orders, [
    ['P11.5', 'a hold keeps an ordered run', 'hold: order, run: undefined', 'hold: order'],
    ['P11.6', 'an order outlasts its lineage', 'lineage, run: undefined,', 'lineage,'],
    ['P11.6', 'a manual run has the due time of a scheduled one', 'second % 60 === 0', 'false'],
  ]),
  editsOf(
    'jobs/give-order.ts',
    ['jobs/jobs'],
    [['P11.6', 'an older elector is not noticed', '  refuseOlder(asked, proposals);', '']],
  ),
  editsOf(
    'jobs/etcd-job-store.ts',
    ['jobs/etcd-job-store', ...simulation],
    [
      [
        'P11.1',
        "a claim does not require the leader's key",
        '{ key: leader.key, createRevision: epoch },',
        '',
      ],
      [
        'P11.1',
        'a claim does not require the record that was read',
        '{ key: recordKey, modRevision: held.revision },',
        '',
      ],
      [
        'P11.5',
        'a claim does not require the orders that were read',
        '{ key: orderKey, modRevision: held.ordersRevision },',
        '',
      ],
      [
        'P11.1',
        'a claim does not require the mark',
        '{ key: markKey, modRevision: accepted.markRevision },',
        '',
      ],
      [
        'P11.1',
        'a leader of an earlier lineage claims',
        'accepted?.lineage === lineage',
        'accepted !== undefined',
      ],
    ],
  ),
  editsOf('campaign/election-reader.ts', simulation, [
    [
      'P2.4',
      'a read that contradicts the gossip is not confirmed',
      'if (this.#contradictsGossip(read))',
      'if (false)',
    ],
    [
      'P4.3',
      'a vouched validity counts from the reply',
      '...life, askedAtMs,',
      '...life, askedAtMs: clock.nowMs(),',
    ],
  ]),
  editsOf('term/term.ts', handOvers, [
    ['P12.1', 'a run is not let finish', 'if (this.#work.has(isOfJob))', 'if (false)'],
    ['P12.1', "a run's own limit is ignored", 'this.#work.list(isRun)[0]?.finishMs ?? ', ''],
    ['P12.1', 'the result is not waited for', " || kind === 'result';", ';'],
    [
      'P12.2',
      'work is not told to stop',
      'this.#stopping.abort(this.ticket.endError(ending, reason));',
      '',
    ],
    ['P12.3', 'work in progress is not waited for', 'if (this.#work.has(isAwaited))', 'if (false)'],
    [
      'P12.3',
      'work in progress loses its leadership at step 2',
      'toLeadership(ticket, ticket.signal)',
      'toLeadership(ticket, this.#stopping.signal)',
    ],
    ['P12.4', 'the wait has no limit', 'clock.timeout(limitMs, over)', 'clock.timeout(1e9, over)'],
    ['P1.10', 'killed work is not waited for', 'if (this.#work.has(isKillable))', 'if (false)'],
    [
      'P12.3',
      'abandoned work is forgotten early',
      'Math.max(abandonedMs, stopTimeoutMs)',
      'stopTimeoutMs',
    ],
    ['P12.5', 'a run waits for itself', '? callingWork() :', '? undefined :'],
    ['P12.5', 'a run that has just returned is lost', 'return clock.sleep(0);', 'return;'],
  ]),
  editsOf('term/leadership-loops.ts', handOvers, [
    ['P12.3', 'the body of a loop is no work', 'left = term;', 'left = term; work.end();'],
  ]),
  editsOf('campaign/campaign.ts', handOvers, [
    ['P12.4', 'a failed check cuts a hand-over short', ' && !isHandingOver', ''],
  ]),
  editsOf('term/term.ts', handOvers, [
    [
      'P12.5',
      'close() does not join a planned change',
      "this.isPlanned ? { ...manner, patience: 'all' } : manner",
      'manner',
    ],
  ]),
  editsOf('jobs/job.ts', handOvers, [
    [
      'P12.1',
      'a run that was told to stop counts',
      ' || !term.open.isLeader()) return;',
      ') return;',
    ],
    ['P12.1', 'a run is claimed during a hand-over', 'term.isHandingOver || ', ''],
    ['P12.1', 'a result is not written again', ' || isPending()) {', ') {'],
  ]),
  editsOf('jobs/job.ts', simulation, [
    [
      'P11.2',
      'the second check of the deadline is skipped',
      'if (!term.open.isLeader()) {',
      'if (false) {',
    ],
    ['P11.1', 'a claim that only a read has shown is begun', 'if (held !== claimed)', 'if (false)'],
    [
      'P11.2',
      'neither check of the deadline follows the claim',
      "this.#hold(term, 'run');",
      "this.#hold(term, 'run'); term.held.isLeader = term.open.isLeader = () => true;",
    ],
  ]),
  editsOf(
    'jobs/job.ts',
    ['simulation/calls'],
    [
      [
        'P11.1',
        'a new schedule does not wait for the last run',
        'this.#state.turns.take(',
        '((act) => act())(',
      ],
      ['P11.1', 'a process forgets the run that it has begun', 'this.#state.begun = run;', ''],
    ],
  ),
  editsOf(
    'jobs/job.ts',
    ['simulation/once', 'simulation/calls'],
    [
      [
        'P11.7',
        'a due time from before a restore is run',
        'lineage !== this.#since.lineage',
        'false',
      ],
    ],
  ),
  editsOf('jobs/job.ts', orders, [
    ['P11.6', 'an order does not wake the leader', 'this.#isOrdered = true;', ''],
  ]),
  editsOf(
    'jobs/job-snapshot.ts',
    ['simulation/calls'],
    [['P11.1', 'a record that went back is believed', 'if (!isOld ||', 'if (true ||']],
  ),
  editsOf('jobs/job-snapshot.ts', orders, [
    ['P11.4', 'a run that was cut off is not reported', 'this.#under = under;', ''],
  ]),
  editsOf(
    'jobs/run-once.ts',
    ['simulation/once'],
    [
      [
        'P11.2',
        'once succeeds although its claim has no result',
        'if (isOpenHere) throw cutOffError();',
        '',
      ],
      ['P11.3', 'once runs later due times too', 'schedule.at(startedMs)', 'schedule'],
      [
        'P11.3',
        'once skips the due time of a new job',
        '? 0 : startedMs',
        '? startedMs : startedMs',
      ],
      ['P11.3', 'once takes an earlier run for its own', "standing === 'current'", 'true'],
      ['P11.3', 'once waits for a run that has begun elsewhere', "standing === 'current'", 'false'],
      ['P11.3', 'once accepts a run in the future', "standing === 'future'", 'false'],
      ['P11.3', 'once waits for its turn for ever', 'clock.nowMs() < untilMs', 'true'],
      ['P11.4', 'once repeats a run that was cut off', 'retry: false', 'retry: true'],
      ['P11.4', 'once does not recognize its own run', 'own.add(term.ticket.epoch);', ';'],
      [
        'P11.4',
        'once exits before its result is recorded',
        'untilMs = clock.nowMs() + waitMs))',
        '0))',
      ],
      ['P11.4', 'once tries for ever to record its result', 'job.rest();', ''],
      ['P11.5', 'once --now does not report a hold', 'refuseHeld({ election }, orders);', ''],
      ['P11.6', 'once takes the ordered run of the electors', "order ?? 'schedule'", 'order'],
      ['P11.6', 'once --now misses another manual run', 'last.dueMs < order.atMs', 'true'],
    ],
  ),
  editsOf(
    'etcd/etcd.ts',
    ['etcd/etcd', ...simulation],
    [
      [
        'P1.4',
        'reads are serializable',
        '{ compare: [], success, failure }',
        '{ compare: [], success: success.map((op) => ({ request_range: { ...op.request_range, serializable: true } })), failure }',
      ],
      [
        'P1.5',
        'a value is changed without its condition',
        '[condition], [{ request_put: put }]',
        '[], [{ request_put: put }]',
      ],
      [
        'P1.5',
        'a key that was changed since is deleted',
        "isAt(edit.key.key, 'Mod', edit.key.modRevision)",
        "isAt('none', 'Mod', 0n)",
      ],
      ['P1.9', 'a key is removed without its condition', '[stands(other)]', '[]'],
      [
        'P2.4',
        'keys are created in an etcd with another mark',
        "const condition = [isAt(mark.key, 'Mod', mark.modRevision)];",
        'const condition = [];',
      ],
      [
        'P1.5',
        'a creation overwrites a key that is there',
        "isAt(edit.key.key, 'Create', 0n)",
        "isAt('none', 'Create', 0n)",
      ],
      [
        'P1.12',
        'an edit that etcd skipped is taken for done',
        'each.response_txn.succeeded ?',
        'true ?',
      ],
      [
        'P2.4',
        'a single key is created in an etcd with another mark',
        "0n), isAt(mark.key, 'Mod', mark.modRevision)]",
        '0n)]',
      ],
      [
        'P2.4',
        'the mark is replaced without its condition',
        "[isAt(key, 'Mod', modRevision)]",
        '[]',
      ],
    ],
  ),
  editsOf(
    'etcd/lease-calls.ts',
    ['etcd/etcd', ...simulation],
    [
      [
        'P1.2',
        'a renewal counts for longer than etcd granted',
        'TTL: Number(TTL) }',
        'TTL: Number(TTL) > 0 ? Number(TTL) + 1 : 0 }',
      ],
    ],
  ),
  editsOf(
    'term/hand-over.ts',
    [...simulation, 'term/hand-over'],
    [
      [
        'P1.9',
        "the hand-over deletes without requiring the leader's key",
        'etcd.remove(key, leader)',
        "etcd.remove(key, { key: 'none', createRevision: 0n })",
      ],
    ],
  ),
  editsOf('campaign/lease-keeper.ts', simulation, [
    [
      'P1.1',
      'the deadline counts from the reply to the grant',
      'new Lease(granted, sentAtMs, clock)',
      'new Lease(granted, clock.nowMs(), clock)',
    ],
    [
      'P1.1',
      'the deadline counts from the reply to the renewal',
      'return { sentAtMs, ttlMs: await this.#options.etcd.renew(id, this.#limits) };',
      'return { ttlMs: await this.#options.etcd.renew(id, this.#limits), sentAtMs: this.#options.clock.nowMs() };',
    ],
    [
      'P1.10',
      'the last will is given a later deadline',
      'keep(id, untilMs, ',
      'keep(id, untilMs + 1_000, ',
    ],
  ]),
  editsOf(
    'campaign/control-loop.ts',
    [...simulation, 'campaign/set-aside'],
    [
      [
        'P1.4',
        'a renewal counts although its read failed',
        "if (reading.status === 'rejected') throw reading.reason;",
        "if (reading.status === 'rejected') { if (renewal.value) this.#keeper.extend(lease, renewal.value); throw reading.reason; }",
      ],
      [
        'P1.4',
        'an election that cannot be read keeps its leader',
        'if (campaign !== undefined) this.#keeper.withdraw(campaign);',
        '',
      ],
      ['P1.11', 'a successor that gossip names is ignored', 'reconciler.endIfSucceeded();', ''],
      [
        'P1.11',
        'a lease that etcd has lost is kept',
        "this.#keeper.lease?.end('lease-lost');",
        ';',
      ],
      [
        'P1.13',
        'a refused elector stands',
        'return this.#membership.refusal === undefined;',
        'return true;',
      ],
      ['P1.13', 'a refused elector keeps its lease', "this.#keeper.lease?.end('refused');", ';'],
      [
        'P2.4',
        'a lease lasts into another history',
        "this.#keeper.lease?.end(isAccepted ? 'lineage-raised' : 'history-lost');",
        '',
      ],
    ],
  ),
  editsOf('campaign/reconciler.ts', simulation, [
    ['P4.3', 'a vouched validity counts from the reply', ' - ageMs;', ';'],
    [
      'P1.11',
      'a candidate begins to lead although its successor is known',
      'if (!this.#isSucceeded()) this',
      'this',
    ],
  ]),
  editsOf(
    'campaign/campaign.ts',
    [...simulation, 'history/remember'],
    [
      [
        'P4.3',
        'a record is valid for the whole TTL',
        'ticket.lease.validityMs()',
        'ticket.lease.ttlMs',
      ],
      [
        'P4.3',
        'a step-down is not published if etcd does not answer',
        'if (!isReleased) this.publisher.retract(ticket.version);',
        '',
      ],
      [
        'P2.4',
        'an epoch leads before the state folder holds it',
        ' || ticket === this.#unsavedTicket',
        '',
      ],
    ],
  ),
  editsOf('campaign/publisher.ts', simulation, [
    [
      'P2.4',
      'records are published after a loss of history',
      'if (history.refusal !== undefined) return;',
      '',
    ],
  ]),
  editsOf(
    'history/history.ts',
    [...simulation, 'history/history'],
    [
      [
        'P2.4',
        'a refusal ends without a higher lineage',
        'refusal !== undefined && !isRaised && !refusal.isElsewhere',
        'false',
      ],
      [
        'P2.4',
        'a stale read from before a raise is refused at once',
        'this.#refusal === undefined && verdict.lineage > this.lineage',
        'false',
      ],
      [
        'P2.4',
        'one stale read makes the loss final',
        'const isDoubtful = this.#isDoubtful(verdict);',
        'const isDoubtful = false;',
      ],
    ],
  ),
].flat();
