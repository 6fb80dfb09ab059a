/** Lays out a library's exports for its page: a heading for each, with the usual ones first. */
import { slugOf } from '../site/pages.mjs';

const words = (text) => text.split(/\s+/);

/** What most programs use, in the order in which they meet it. The other exports follow as their library lists them. */
const firstExports =
  words(`createElector ElectorOptions Elector Candidacy Leadership leaderGuard LeaderGuard
  createClient ClientOptions SecurityOptions Election GetLeaderOptions LeaderResult LeaderFacts LeaderRequestInit
  WithLeaderOptions WorkContext CallOptions Client HeraldClientError`);
const firstMembers = words('getLeader fetch withLeader leadership isLeader');

/** The page just names these. They serve a replacement for one of Herald's own parts, or repeat what it describes elsewhere. */
const onlyNamed =
  words(`CallerKnowledge CallerLike GuardedCandidacy GuardedElector GuardedReply MetricsRegistry RecordCheck RecordObjection
  createClientOver ClientOverOptions Transport OperatorTransport TransportCall MemberSample HeardRecord
  FetchDispatcher HttpResponseHead Clock CancelTimer systemClock
  AllowUndefined GuardMiddleware UnaryWork HealthCheck LeaderFetch ProfileChange`);

/** The same for members, by their type. */
const membersOnlyNamed = {
  Election: words('hear'),
  MemoryEndpoint: words('seal electors answer confirm list convergence watch'),
  VirtualClock: words('nowMs startTimer'),
  TlsKeeper: words('channel memberChannel serverContext'),
  RecordSigner: words('sign'),
  TrustSet: words('objectionTo onReplaced'),
  Profile: words('isMember longLeaseSeconds'),
  NotLeader: words('known retryAfterMs'),
};

const nameIn = ([declaration]) => /^\w*/.exec(declaration)[0];

export function sectionsOf(exported) {
  const named = exported.filter(({ name }) => onlyNamed.includes(name));
  const described = exported.filter((each) => !named.includes(each));
  const sections = withFirst(firstExports, described, ({ name }) => name).map(({ name, rows }) => {
    const rare = rows.map(nameIn).filter((each) => membersOnlyNamed[name]?.includes(each));
    const usual = rows.filter((row) => !rare.includes(nameIn(row)));
    const items = withFirst(firstMembers, usual, nameIn).map(itemOf);
    if (rare.length > 0) items.push(itemOf([rare.join(', '), 'See the type declarations.']));
    return `### ${name}\n\n<!-- prettier-ignore -->\n${items.join('\n')}`;
  });
  if (named.length > 0) {
    const names = named.map(({ name }) => `\`${name}\``).join(', ');
    sections.push(`### Other exports\n\nThe package's type declarations describe ${names}.`);
  }
  return `\n${sections.join('\n\n')}`;
}

function withFirst(names, list, nameOf) {
  const first = names.flatMap((name) => list.filter((each) => nameOf(each) === name));
  return [...new Set([...first, ...list])];
}

function itemOf([declaration, about]) {
  // Each page says once what `Ms` means. An editor shows a comment alone, so the source says it each time.
  const withoutUnit = /^\w+Ms\b/.test(declaration)
    ? about.replace(/,\s+in\s+milliseconds(?!\s+since)/, '')
    : about;
  const meaning = withoutUnit
    .replace(/^See `(\w+)`/, (_, type) => `See [\`${type}\`](#${slugOf(type)})`)
    .split(/^- /m)
    .map((part) => part.replaceAll(/\s+/g, ' ').trim());
  // The question mark already says that the member may be undefined.
  const optional = declaration.replace(/^(\w+\?: (?!\().*) \| undefined$/, '$1');
  // A list of a type's values follows, so the declaration need not have them too.
  const short = meaning.length > 1 ? optional.replace(/^(type \w+) = .*/, '$1') : optional;
  return [`- \`${short}\`: ${meaning[0]}`.trim(), ...meaning.slice(1)].join('\n  - ');
}
