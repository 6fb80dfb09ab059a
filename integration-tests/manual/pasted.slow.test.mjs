/**
 * Every command that the manual shows means the same in bash and in zsh. No program runs: the shells only note the
 * words. Each program's output and each unset variable has two words, because the shells split them differently.
 */
import assert from 'node:assert/strict';
import { mkdirSync, readdirSync, readFileSync, writeFileSync } from 'node:fs';
import { dirname, join } from 'node:path';
import { it } from 'node:test';
import { temporaryFolder } from '@herald/testbed';
import { pages, paste } from '../../scripts/documents.mjs';

/** What the patterns in the commands stand for. zsh refuses a pattern that matches nothing. */
const FILES = [
  'dist-packages/herald-1.tgz',
  'herald-1.tgz',
  'elector-1/signing.pub',
  'keys/elector-1/cert.pem',
  'new-keys/node/ca.pem',
  'new-keys/node/trusted-keys.pem',
];

/** The output is also valid in arithmetic. */
const NOTE_WORDS = `
command_not_found_handle() { local words; printf -v words '[%s]' "$@"; printf '%s\\n' "$words" >>"$CLONE/ran"; echo 1 +1; }
command_not_found_handler() { command_not_found_handle "$@"; }
PATH=$CLONE/no-programs HISTFILE=/dev/null`;

/** The blocks that a reader sees, except those that the reader saves as a file. */
function commandsOf(path) {
  const page = readFileSync(path, 'utf8').replaceAll(/<!--.*?-->/gs, '');
  const blocks = page.matchAll(/^ *```(sh|console)\b(?! file).*?\n(.*?)^ *```$/gms);
  return Array.from(blocks, ([, language, text]) =>
    language === 'sh' ? text : text.match(/(?<=^\$ ).*/gm).join('\n'),
  );
}

/** The commands that the block starts, and the files that it writes. */
async function effectsIn(shell, text) {
  const folder = await temporaryFolder('herald-paste');
  for (const file of [...FILES, 'ran']) {
    mkdirSync(dirname(join(folder.path, file)), { recursive: true });
    writeFileSync(join(folder.path, file), '');
  }
  const variables = Array.from(text.matchAll(/\$\{?([A-Z]\w*)/g), ([, name]) => [
    name,
    'two words',
  ]);
  const env = { ...Object.fromEntries(variables), PATH: process.env.PATH, CLONE: folder.path };
  const options = { cwd: folder.path, env };
  // A block may fail, because no program does anything.
  await paste(shell, `${NOTE_WORDS}\n${text}`, options).catch(({ stderr }) => {
    assert.doesNotMatch(stderr, /setsid: failed/);
  });
  const read = (file) =>
    readFileSync(join(folder.path, file), 'utf8').replaceAll(folder.path, 'CLONE');
  const files = readdirSync(folder.path, { withFileTypes: true }).filter((each) => each.isFile());
  const { ran, ...written } = Object.fromEntries(files.map(({ name }) => [name, read(name)]));
  await folder[Symbol.asyncDispose]();
  // The programs of a pipeline start in any order.
  return { ran: ran.split('\n').sort(), written };
}

for (const page of pages.filter((path) => commandsOf(path).length > 0)) {
  it(`${page} can be pasted into zsh`, async () => {
    for (const text of commandsOf(page)) {
      assert.deepEqual(await effectsIn('zsh', text), await effectsIn('bash', text), text);
    }
  });
}

for (const text of [
  'npm test # all',
  'curl http://node/?a',
  'a=b; docker push "$a:latest"',
  'herald status $FLAGS',
  'files=$(ls); cat $files',
  'for file in $(ls); do cat "$file:h"; done',
  String.raw`echo 'a\nb' > file`,
]) {
  it(`notices that zsh reads this differently: ${text}`, async () => {
    assert.notDeepEqual(await effectsIn('zsh', text), await effectsIn('bash', text));
  });
}
