import assert from 'node:assert/strict';
import { test } from 'node:test';
import { commandHelp, programHelp } from './help.ts';
import { durationMs, listOf, onOff, text } from './option-schemas.ts';

function help(name = 'sample'): string {
  return commandHelp('herald', {
    name,
    description:
      'Stands in elections beside a service, and tells the gossip tier who leads, as long as its lease lives.',
    examples: ['herald sample --ttl 3s', 'HERALD_TTL=3s herald sample'],
    options: {
      ttlMs: {
        flag: '--ttl <duration>',
        env: 'HERALD_TTL',
        schema: durationMs({ minMs: 1_000 }),
        default: '3s',
        description:
          'How long a lease lives without a renewal, and so how long a crash goes unseen',
        group: 'Election',
      },
      nodeId: { flag: '--node-id <id>', schema: text(), description: 'Stable name' },
      seeds: {
        flag: '--a-flag-with-a-rather-long-name <host:port>',
        env: 'HERALD_SEEDS',
        schema: listOf(text()),
        repeatable: true,
        default: ['a:1', 'b:2'],
        description: 'Members to dial first',
        group: 'Gossip',
      },
      password: {
        flag: '--password <text>',
        schema: text(),
        secret: true,
        default: 'hunter2',
        description: 'A secret with a default',
        group: 'Gossip',
      },
      once: { flag: '--once', env: 'HERALD_ONCE', schema: onOff(), description: 'End early' },
    },
    run: () => Promise.resolve(),
  });
}

/** One paragraph of the help, with its line breaks taken out. */
function section(heading: string): string {
  const paragraph = help()
    .split('\n\n')
    .find((each) => each.startsWith(heading));
  assert.ok(paragraph !== undefined, `no section ${heading}`);
  return paragraph.replace(/\s+/g, ' ');
}

test('help fits into 80 columns', () => {
  for (const line of help().split('\n')) assert.ok(line.length <= 80, line);
});

test('help groups options, with the variable and default of each, and whether it is required', () => {
  assert.equal(
    section('Election:'),
    'Election: --ttl <duration> How long a lease lives without a renewal, and so how long a crash goes unseen (HERALD_TTL, default: 3s)',
  );
  assert.equal(
    section('Options:'),
    'Options: --node-id <id> Stable name (required) --once End early (HERALD_ONCE)',
  );
  assert.match(
    section('Gossip:'),
    /Members to dial first \(repeatable, HERALD_SEEDS, default: a:1,b:2\)/,
  );
});

test('help shows neither secret defaults nor --no- forms', () => {
  assert.ok(!help().includes('hunter2'));
  assert.ok(!help().includes('--no-once'));
});

test('help ends with examples, and says where to read what applies to all commands', () => {
  assert.match(section('Examples:'), /herald sample --ttl 3s HERALD_TTL=3s herald sample/);
  assert.match(help(), /\n\nherald --help explains exit statuses and variables\.\n$/);
  assert.doesNotMatch(help(), /Exit status:/);
});

test('the help of a program explains variables and exit codes, also for a single command', () => {
  for (const text of [programHelp('herald', '', [{ name: 'a', summary: '' }]), help('')]) {
    assert.match(text, /Flags override environment variables/);
    for (const code of [0, 1, 2, 3, 4]) assert.match(text, new RegExp(`^  ${code}  `, 'm'));
  }
});
