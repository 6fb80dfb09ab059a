/** Lays out a library's exports for its page: a heading for each usual one, and the names of the others. */
import assert from 'node:assert/strict';
import { slugOf } from '../site/pages.mjs';

const words = (text) => text.split(/\s+/);

/** What most programs use, in the order in which they meet it. An editor shows the comments of the rest. */
const usualExports = {
  herald: words(`createElector ElectorOptions ElectionOptions EtcdOptions EtcdTls EtcdUser Elector
    Candidacy Leadership GracefulOptions StepDownOptions ScheduleOptions DueRun shutDownOnSignal
    leaderGuard LeaderGuard GuardMiddlewareOptions GuardInterceptorOptions FencedError Fence fence
    compareTokens`),
  'herald/testing': words('startTestEtcd initCluster createTestElector'),
  '@herald/client': words(`createClient ClientOptions SecurityOptions HttpOptions AllowTargets
    Election Client CallOptions GetLeaderOptions LeaderResult LeaderFacts LeaderRequestInit
    WithLeaderOptions WorkContext WatchLeaderOptions HeraldClientError createOperator`),
  '@herald/client/grpc': words(
    'leaderChannel LeaderChannelOptions leaderChannelOptions registerHeraldResolver',
  ),
  '@herald/client/opentelemetry': words('openTelemetryHooks'),
  '@herald/client/testing': words('createTestTier'),
};
const firstMembers = words('getLeader fetch withLeader watchLeader leadership isLeader stepDown');

/** The page only names these members of a type. */
const rareMembers = {
  ElectorOptions: words('observer'),
  Elector: words('member history'),
  Candidacy: words('election epoch place trouble double version profile ledForMs job'),
  LeaderGuard: words('election'),
  FencedError: words('code'),
  ClientOptions: words(`attemptTimeoutMs hedgeDelayMs backoffBaseMs backoffCapMs lastAnswerMs
    transport clock random`),
  Election: words('electionName isClosed follow hear convergence'),
  Client: words('stats'),
  LeaderResult: words('cached attempts redirects retries'),
  LeaderFacts: words('hops source'),
  HeraldClientError: words('attempts redirects retries'),
};

const nameIn = ([declaration]) => /^\w*/.exec(declaration)[0];

export function sectionsOf(library, exported) {
  const usual = usualExports[library];
  const sections = usual.map((name) => {
    const { about, rows } =
      exported.find((each) => each.name === name) ?? assert.fail(`${library} has no ${name}`);
    const rare = rows.map(nameIn).filter((each) => rareMembers[name]?.includes(each));
    const others = rows.filter((row) => !rare.includes(nameIn(row)));
    const items = withFirst(firstMembers, others, nameIn).map(itemOf);
    if (rare.length > 0) items.push(itemOf([rare.join(', '), 'See the type declarations.']));
    // The members of an error do not show when it is thrown.
    const purpose = name.endsWith('Error') ? `${about.replaceAll(/\s+/g, ' ')}\n\n` : '';
    return `### ${name}\n\n${purpose}${items.join('\n')}`;
  });
  const names = exported
    .filter(({ name }) => !usual.includes(name))
    .map(({ name }) => `\`${name}\``)
    .toSorted((a, b) => a.localeCompare(b, 'en'));
  sections.push(`### Other exports\n\n${names.join(', ')}`);
  return sections;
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
    .replaceAll(/\s+/g, ' ');
  // The question mark already says that the member may be undefined.
  const short = declaration
    .replace(/^(\w+\?: (?!\().*) \| undefined$/, '$1')
    .replaceAll(/AllowUndefined<(\w+)>/g, '$1');
  return `- \`${short}\`: ${meaning}`;
}
