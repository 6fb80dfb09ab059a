/**
 * Lists the public interface, one fact in each line. `npm run interface` writes the snapshot, whose diff shows what a
 * change adds and removes. If the user documents of the last release show a removed line, the changelog needs a step
 * for it.
 */
import { readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { join } from 'node:path';
import { pathToFileURL } from 'node:url';
import { defaults } from '@herald/client';
import protobuf from 'protobufjs';
import { parse } from 'yaml';
import { createProgram } from '../packages/cli/src/program.ts';
import { operandsOf } from '../packages/program/src/command.ts';
import { withLogOptions } from '../packages/program/src/log/service-logger.ts';
import { listDeclarations } from './reference-of-libraries.mjs';

export const snapshotFile = 'scripts/interface.txt';

const read = (path) => readFileSync(path, 'utf8');
const filesIn = (folder) =>
  readdirSync(folder, { recursive: true }).map((name) => join(folder, name));
const sorted = (lines) => [...new Set(lines)].sort();

export const readSnapshot = () => read(snapshotFile).split('\n').filter(Boolean);

export async function listInterface() {
  return sorted([
    ...entryPoints(),
    ...listDeclarations(),
    ...Object.entries(defaults).map(
      ([name, value]) => `default client ${name} = ${JSON.stringify(value)}`,
    ),
    ...(await commands()),
    ...fromReference(),
    ...fromSource(),
    ...chartValues(parse(read('deploy/helm/herald/values.yaml'))),
    ...filesIn('proto/herald')
      .filter((path) => path.endsWith('.proto'))
      .flatMap((path) => protoParts(protobuf.parse(read(path), { keepCase: true }).root)),
  ]);
}

function entryPoints() {
  return ['package.json', 'packages/client/package.json'].flatMap((path) => {
    const { bin = {}, engines, exports, name } = JSON.parse(read(path));
    return [
      `package ${name} runs on Node ${engines.node}`,
      ...Object.keys(exports).map((entry) => `package ${name} exports ${entry}`),
      ...Object.keys(bin).map((program) => `package ${name} installs ${program}`),
    ];
  });
}

async function commands() {
  const lines = [];
  for (const { name, load } of createProgram().commands) {
    const command = await load();
    const { options } = command.service ? withLogOptions(command) : command;
    lines.push(`command ${name} ${operandsOf(command)}`.trim());
    for (const { default: fallback, env, flag, repeatable } of Object.values(options)) {
      const facts = [
        flag,
        env,
        repeatable && 'repeatable',
        fallback?.length && `default ${fallback}`,
      ];
      lines.push(`flag ${name} ${facts.filter(Boolean).join(', ')}`);
    }
  }
  return lines;
}

/** Metrics and JSON output need a running cluster, against which `reference.slow.test.mjs` checks these pages. */
function fromReference() {
  const rowsOf = (page, title) =>
    read(`docs/reference/${page}.md`)
      .replaceAll('`', '')
      .split(/^##? /m)
      .find((section) => section.startsWith(`${title}\n`))
      .match(/^\|.*/gm)
      .slice(2)
      .map((row) => row.split(/ *\| */).slice(1));
  return [
    ...rowsOf('commands', 'Exit status').map(([code, meaning]) => `exit ${code}: ${meaning}`),
    ...rowsOf('commands', 'Limits').map(([what, limit]) => `limit ${what}: ${limit}`),
    ...rowsOf('monitoring', 'Metrics').map(
      ([name, type, labels, who]) => `metric ${name}{${labels}} ${type}, ${who}`,
    ),
    ...rowsOf('commands', 'JSON output').flatMap(([names, fields]) =>
      fields.split(', ').map((field) => `json ${names}: ${field}`),
    ),
  ];
}

/** Routes, headers, and the variables that `herald run` gives to its command. */
function fromSource() {
  const find = (kind, pattern, folders) =>
    folders
      .flatMap(filesIn)
      .filter((path) => path.endsWith('.ts') && !/\.test\.|\/testing\//.test(path))
      .flatMap((path) => read(path).match(pattern) ?? [])
      .map((name) => `${kind} ${name}`);
  const servers = [
    'packages/program/src/http',
    'services/elector/src/http',
    'services/gossip-node/src',
  ];
  return [
    ...find('route', /(?<=(?:path: |app\.get\()')\/[^']*/g, servers),
    ...find('header', /(?<=')herald-[a-z-]+(?=')/g, [...servers, 'packages/wire/src']),
    ...find('variable', /(?<=^ +)HERALD_\w+(?=:)/gm, ['services/elector/src/run']),
  ];
}

function chartValues(value, path = []) {
  const entries = value?.constructor === Object ? Object.entries(value) : [];
  if (entries.length === 0) return [`chart ${path.join('.')} = ${JSON.stringify(value)}`];
  return entries.flatMap(([name, each]) => chartValues(each, [...path, name]));
}

function protoParts({
  fullName,
  fieldsArray = [],
  methodsArray = [],
  nestedArray = [],
  values = {},
}) {
  const words = (...all) => all.filter(Boolean).join(' ');
  const parts = [
    ...fieldsArray.map(({ id, keyType, name, partOf, repeated, type }) =>
      words(
        `${name} = ${id}:`,
        repeated && 'repeated',
        keyType && `map of ${keyType} to`,
        type,
        partOf && `in ${partOf.name}`,
      ),
    ),
    ...methodsArray.map(({ name, requestStream, requestType, responseStream, responseType }) =>
      words(
        `${name}:`,
        requestStream && 'stream',
        requestType,
        'returns',
        responseStream && 'stream',
        responseType,
      ),
    ),
    ...Object.entries(values).map(([name, number]) => `${name} = ${number}`),
  ];
  return [
    ...parts.map((part) => `proto ${fullName.slice(1)}.${part}`),
    ...nestedArray.flatMap(protoParts),
  ];
}

if (import.meta.url === pathToFileURL(process.argv[1]).href) {
  writeFileSync(snapshotFile, `${(await listInterface()).join('\n')}\n`);
}
