/** Lays out a library's exports for its page: a heading for each, with the usual ones first. */
import { slugOf } from '../site/pages.mjs';

const words = (text) => text.split(/\s+/);

/** What most programs use, in the order in which they meet it. The other exports follow as their library lists them. */
const firstExports =
  words(`createElector ElectorOptions Elector Candidacy Leadership leaderGuard LeaderGuard
  createClient ClientOptions SecurityOptions Election GetLeaderOptions LeaderResult LeaderFacts LeaderRequestInit
  WithLeaderOptions WorkContext CallOptions Client HeraldClientError`);
const firstMembers = words('getLeader fetch withLeader leadership isLeader');

/** Only a replacement for one of Herald's own parts needs these, so the page just names them. */
const forAdapters =
  words(`CallerKnowledge CallerLike GuardedCandidacy GuardedElector MetricsRegistry RecordCheck RecordObjection
  createClientOver ClientOverOptions Transport OperatorTransport TransportCall MemberSample HeardRecord
  FetchDispatcher HttpResponseHead Clock CancelTimer`);

export function sectionsOf(exported) {
  const named = exported.filter(({ name }) => forAdapters.includes(name));
  const described = exported.filter((each) => !named.includes(each));
  const sections = withFirst(firstExports, described, ({ name }) => name).map(({ name, rows }) => {
    const items = withFirst(firstMembers, rows, ([text]) => /^\w*/.exec(text)[0]).map(itemOf);
    return `### ${name}\n\n<!-- prettier-ignore -->\n${items.join('\n')}`;
  });
  if (named.length > 0) {
    const names = named.map(({ name }) => `\`${name}\``).join(', ');
    sections.push(`### For adapters\n\nThe package's type declarations describe ${names}.`);
  }
  return `\n${sections.join('\n\n')}`;
}

function withFirst(names, list, nameOf) {
  const first = names.flatMap((name) => list.filter((each) => nameOf(each) === name));
  return [...new Set([...first, ...list])];
}

function itemOf([declaration, about]) {
  const meaning = about
    .replace(/^See `(\w+)`/, (_, type) => `See [\`${type}\`](#${slugOf(type)})`)
    .split(/^- /m)
    .map((part) => part.replaceAll(/\s+/g, ' ').trim());
  // The question mark already says that the member may be undefined.
  const short = declaration.replace(/^(\w+\?: (?!\().*) \| undefined$/, '$1');
  return [`- \`${short}\`: ${meaning[0]}`.trim(), ...meaning.slice(1)].join('\n  - ');
}
