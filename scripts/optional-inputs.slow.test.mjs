/**
 * Walks all types that the libraries export, as a project with `exactOptionalPropertyTypes` sees them. A type is an
 * input if programs pass it to Herald, and an output if Herald returns it or passes it to a callback.
 *
 * Only parameters may gain `undefined`, through `AllowUndefined`. A named type must not, because programs also read it.
 */
import assert from 'node:assert/strict';
import { it } from 'node:test';
import { createClient, createOperator, HeraldClientError, NotLeaderError } from '@herald/client';
import { leaderChannel, registerHeraldResolver } from '@herald/client/grpc';
import { openTelemetryHooks } from '@herald/client/opentelemetry';
import { createTestTier, VirtualClock } from '@herald/client/testing';
import ts from 'typescript';
import { leaderGuard } from '../packages/cli/src/index.ts';
import { createTestElector } from '../packages/cli/src/testing.ts';
import { takeSettings } from '../services/elector/src/options/settings.ts';
import { libraries } from './reference-of-libraries.mjs';

const { Request, Response } = globalThis;

const program = ts.createProgram(Object.values(libraries), {
  module: ts.ModuleKind.NodeNext,
  lib: ['lib.esnext.d.ts'],
  types: ['node'],
  strict: true,
  exactOptionalPropertyTypes: true,
});
const checker = program.getTypeChecker();

const isOurs = (node) => node && !node.getSourceFile().fileName.includes('/node_modules/');
const isPublic = (symbol) =>
  !symbol.name.startsWith('#') &&
  !symbol.getJsDocTags(checker).some(({ name }) => name === 'internal');

const constructedByHerald = new Set(['Candidacy', 'Elector']);

/** For each direction, the types that were visited, and whether each optional property accepts `undefined`. */
const [inputs, outputs] = [0, 1].map(() => ({ types: new Set(), optional: new Map() }));

function visit(type, side, path) {
  if (side.types.has(type)) return;
  side.types.add(type);
  if (type.isUnionOrIntersection()) for (const each of type.types) visit(each, side, path);
  if (!(type.flags & ts.TypeFlags.Object)) return;
  if (type.objectFlags & ts.ObjectFlags.Reference)
    for (const each of checker.getTypeArguments(type)) visit(each, side, path);
  const isOwnType = isOurs(type.symbol?.declarations?.[0]);
  if (!isOwnType && !(type.objectFlags & ts.ObjectFlags.Mapped)) return;
  // Programs do not implement Herald's classes or its elections, but only pass them back.
  if ((type.isClass() || type.symbol?.name === 'Election') && side === inputs)
    return visit(type, outputs, path);
  for (const signature of [...type.getCallSignatures(), ...type.getConstructSignatures()]) {
    if (constructedByHerald.has(type.symbol.name)) continue;
    for (const each of signature.parameters)
      visit(checker.getTypeOfSymbol(each), side === inputs ? outputs : inputs, path);
    visit(signature.getReturnType(), side, path);
  }
  const owner = isOwnType && !type.symbol.name.startsWith('__') ? type.symbol.name : path;
  for (const property of type.getProperties().filter(isPublic)) {
    // Programs pass the standard's options on to the standard `fetch`, which refuses `undefined`.
    if (owner === 'LeaderRequestInit' && !isOurs(property.declarations[0])) continue;
    const [name, value] = [`${owner}.${property.name}`, checker.getTypeOfSymbol(property)];
    if (property.flags & ts.SymbolFlags.Optional) side.optional.set(name, acceptsUndefined(value));
    visit(value, side, name);
  }
}

/** The compiler has a second `undefined` for a missing property, so the types are compared by identity. */
function acceptsUndefined(type) {
  if (type.flags & (ts.TypeFlags.Any | ts.TypeFlags.Unknown)) return true;
  return (type.isUnion() ? type.types : [type]).includes(checker.getUndefinedType());
}

const exportsOf = (file) =>
  checker.getExportsOfModule(checker.getSymbolAtLocation(program.getSourceFile(file)));

for (const symbol of Object.values(libraries).flatMap(exportsOf)) {
  if (symbol.declarations.some(ts.isTypeOnlyExportDeclaration)) continue;
  visit(checker.getTypeOfSymbol(symbol), outputs, symbol.name);
}

const namesIn = ({ optional }, accepts) =>
  [...optional.keys()].filter((name) => optional.get(name) === accepts).sort();

it('every optional input accepts undefined, unless its type is also an output', () => {
  for (const nested of ['EtcdTls.ca', 'createElector.etcd.waitMs', 'LeaderRequestInit.timeoutMs'])
    assert.ok(inputs.optional.has(nested), `the walk reaches ${nested}`);
  assert.deepEqual(
    namesIn(inputs, false).filter((name) => !outputs.optional.has(name)),
    // Not an option, but a property of the object that `createTrustSet` returns.
    ['RecordCheck.keyIds'],
  );
});

/** The optional properties of an exported type that accept `undefined`, each named after the type that declares it. */
function widePropertiesOf(symbol) {
  const type = checker.getDeclaredTypeOfSymbol(symbol);
  return (type.isUnion() ? type.types : [type])
    .flatMap((each) => each.getProperties())
    .filter((each) => each.flags & ts.SymbolFlags.Optional && isPublic(each))
    .filter(
      (each) => isOurs(each.declarations?.[0]) && acceptsUndefined(checker.getTypeOfSymbol(each)),
    )
    .map(({ declarations, name }) => [declarations[0].parent.name?.text ?? symbol.name, name]);
}

/** These properties have had `undefined` since they were added. */
const releasedWide = {
  elector: {
    CloseOptions: ['timeoutMs'],
    EndedLeadership: ['successor'],
    GracefulOptions: ['graceful'],
    GuardMiddlewareOptions: ['status', 'endStreams'],
    ProtectionOptions: ['keys', 'tls', 'trustedKeys', 'signingKey', 'insecure'],
    ScheduleOptions: ['timezone', 'retry', 'finishTimeoutMs', 'since', 'signal'],
    StepDownOptions: ['to'],
    TestEtcdOptions: ['signal'],
  },
  client: {
    ClientOptions: ['addressMap'],
    ClientOverOptions: ['trustedKeys'],
    HttpOptions: ['scheme', 'dispatcher', 'verify'],
    HttpResponseHead: ['status', 'statusCode'],
    LeaderRequestInit: ['idempotent', 'timeoutMs', 'endWithLeader', 'dispatcher', 'verify'],
    NotLeaderDetails: ['cause'],
    OperatorOptions: ['trustedKeys'],
    SecurityOptions: ['keys', 'tls', 'trustedKeys', 'insecure'],
    WorkFailure: ['epoch'],
  },
};

for (const [library, file] of Object.entries(libraries)) {
  it(`no type that ${library} exports has gained undefined`, () => {
    const released = library.startsWith('@herald/client')
      ? releasedWide.client
      : releasedWide.elector;
    const wide = exportsOf(file).flatMap(widePropertiesOf);
    assert.deepEqual(
      wide.filter(([type, name]) => !released[type]?.includes(name)),
      [],
    );
  });
}

/**
 * Every optional name of every input. Unknown options without a value are ignored, so each function can get them all.
 */
const allUndefined = Object.fromEntries(
  [...inputs.optional.keys()].map((name) => [name.split('.').at(-1), undefined]),
);

/** Each function spreads `unset` into all options that it passes, and returns what it observes. */
const uses = {
  async 'a client'(unset, t) {
    t.mock.method(Math, 'random', () => 0.5);
    t.mock.method(globalThis, 'fetch', async (url, init) => {
      const { headers, method, redirect } = new Request(url, init);
      // Each run has its own id.
      headers.delete('herald-run');
      return Response.json([url, method, redirect, [...headers]]);
    });
    const clock = new VirtualClock();
    const tier = createTestTier({ ...unset, election: 'a', clock });
    tier.elect({ ...unset, address: '127.0.0.1:8080' });
    const nested = { http: unset, hooks: { ...unset, onCall: () => unset } };
    const common = { election: 'a', seeds: tier.seeds, transport: tier.network.transport(), clock };
    const seen = [];
    for (const client of [
      tier.createClient(unset),
      createClient({ ...unset, ...common, ...nested }),
    ]) {
      t.after(() => client.close());
      seen.push(
        await client.getLeader(unset),
        await client.withLeader((leader) => leader, unset),
        await client.watchLeader(unset).next(),
        await client.listMembers(unset),
        await client.convergence(unset),
        await (await client.fetch(new Request('http://a/', { method: 'PUT' }), unset)).json(),
        leaderChannel(client, unset).options['grpc.service_config'],
      );
    }
    registerHeraldResolver({ ...unset, client: unset });
    return [seen, Object.keys(openTelemetryHooks(unset))];
  },
  async 'an operator'(unset) {
    const options = { ...unset, elector: '127.0.0.1:7400' };
    await createOperator({ ...options, insecure: true })[Symbol.asyncDispose]();
    const requests = [];
    const record = async (_elector, request) => {
      requests.push(request);
      throw new HeraldClientError('REJECTED', 'recorded');
    };
    const operator = createOperator({
      ...options,
      transport: new Proxy({}, { get: () => record }),
    });
    for (const method of ['status', 'pause', 'resume', 'raiseLineage', 'jobs'])
      await assert.rejects(operator[method](unset), /recorded/);
    for (const method of ['stepDown', 'job', 'forgetRuns'])
      await assert.rejects(operator[method]({ ...unset, election: 'a' }), /recorded/);
    return requests;
  },
  'an error': (unset) => [
    new NotLeaderError('no', unset),
    new HeraldClientError('CLOSED', 'no', unset),
  ],
  "an elector's settings"(unset) {
    const options = { ...unset, insecure: true, elections: [{ ...unset, name: 'a' }] };
    const etcd = { ...unset, endpoints: 'http://127.0.0.1:2379' };
    return [takeSettings(options), takeSettings({ ...options, etcd })];
  },
  async 'a running elector'(unset) {
    const test = createTestElector({ ...unset, elections: ['a', 'job'] });
    const { elector } = test;
    const [candidacy, job] = elector.elections;
    job.schedule('* * * * *', () => undefined, unset);
    leaderGuard(elector, 'a').middleware(unset);
    leaderGuard(elector, 'a').interceptor(unset);
    await test.grant('a');
    await candidacy.proclaim(unset);
    // Each grant in a process has a higher epoch.
    const { epoch, ...ended } = await candidacy.stepDown(unset);
    const seen = [candidacy.profile, typeof epoch, ended];
    await elector.pause(unset);
    await elector.close(unset);
    return [seen, await candidacy.leadership(unset).next()];
  },
};

for (const [what, use] of Object.entries(uses)) {
  it(`for ${what}, an option that is undefined counts as absent`, async (t) => {
    assert.deepEqual(await use(allUndefined, t), await use({}, t));
  });
}
