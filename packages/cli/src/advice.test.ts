/** Tests that Herald accepts what its messages and its troubleshooting page tell users to write. */
import assert from 'node:assert/strict';
import { readdirSync, readFileSync } from 'node:fs';
import { join } from 'node:path';
import { test } from 'node:test';
import { fileURLToPath } from 'node:url';
import { listCommands } from './commands.ts';

const root = fileURLToPath(new URL('../../../', import.meta.url));

function sourcesIn(folder: string): readonly string[] {
  return readdirSync(join(root, folder), { recursive: true, encoding: 'utf8' })
    .filter((file) => file.endsWith('.ts') && !file.includes('test'))
    .map((file) => join(folder, file));
}

const read = (file: string): string => readFileSync(join(root, file), 'utf8');

const flagsByCommand = new Map<string, readonly string[]>();
for (const { load, name } of listCommands()) {
  const flags = Object.values((await load()).options).map(({ flag }) => flag.replace(/ .*/, ''));
  flagsByCommand.set(name, [...flags, '--help']);
}

test('each command that a message or the troubleshooting page names has the flags shown with it', () => {
  const sources = ['packages', 'services'].flatMap((parent) =>
    readdirSync(join(root, parent), { withFileTypes: true })
      .filter((entry) => entry.isDirectory())
      .flatMap(({ name }) => sourcesIn(join(parent, name, 'src'))),
  );
  const commandLine = new RegExp(
    `herald (${[...flagsByCommand.keys()].join('|')}) ([^"'\`;,\\n]*)`,
    'g',
  );
  const named = ['docs/TROUBLE.md', ...sources].flatMap((file) =>
    [...read(file).matchAll(commandLine)].flatMap(([, command = '', words = '']) =>
      // The words after `--` belong to the user's program.
      (words.replace(/(^| )-- .*/, '').match(/--[a-z-]+/g) ?? []).map((flag) => ({
        file,
        command,
        flag,
      })),
    ),
  );
  assert.ok(named.length > 50, `only ${named.length} flags were found`);
  const lacking = named.filter(({ command, flag }) => !flagsByCommand.get(command)?.includes(flag));
  assert.deepEqual(lacking, []);
});

for (const [file, commands] of [
  ['diagnosis/src/verdict/election-problems.ts', ['doctor', 'status', 'top']],
  ['diagnosis/src/verdict/member-problems.ts', ['doctor', 'status', 'top']],
  ['diagnosis/src/verdict/notes.ts', ['doctor', 'status', 'top']],
  ['cli/src/ask/command-io.ts', ['leader', 'step-down', 'watch']],
] as const) {
  test(`${commands.join(', ')} share remedies, so a flag that only some have is named with its command`, () => {
    const has = (command: string, flag: string): boolean =>
      flagsByCommand.get(command)?.includes(flag) === true;
    const text = read(join('packages', file));
    // Only messages and the table of flags count, and not the definitions of options.
    const remedies = text.split('\n').filter((line) => !/^\s*(\/?\*|\/\/|flag:|if )/.test(line));
    const bare = remedies.flatMap(
      (line) => line.replace(/herald [^"'`;,]*/g, '').match(/--[a-z-]+/g) ?? [],
    );
    // The flags of nodes, and --etcd, are advice for the member that the remedy is about.
    const ambiguous = bare.filter(
      (flag) =>
        !has('node', flag) &&
        flag !== '--etcd' &&
        commands.some((command) => has(command, flag)) &&
        !commands.every((command) => has(command, flag)),
    );
    assert.deepEqual(ambiguous, []);
  });
}
