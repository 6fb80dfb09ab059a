/** Every command that the manual shows means the same in bash and in zsh. No program runs: the shells only note the words. */
import assert from 'node:assert/strict';
import { mkdirSync, readFileSync, writeFileSync } from 'node:fs';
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

const NOTE_WORDS = `
command_not_found_handle() { local words; printf -v words '[%s]' "$@"; printf '%s\\n' "$words" >>"$CLONE/ran"; }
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

async function wordsIn(shell, text) {
  const folder = await temporaryFolder('herald-paste');
  for (const file of [...FILES, 'ran']) {
    mkdirSync(dirname(join(folder.path, file)), { recursive: true });
    writeFileSync(join(folder.path, file), '');
  }
  const options = { cwd: folder.path, env: { PATH: process.env.PATH, CLONE: folder.path } };
  // A block may fail, because no program does anything.
  await paste(shell, `${NOTE_WORDS}\n${text}`, options).catch(({ stderr }) => {
    assert.doesNotMatch(stderr, /setsid: failed/);
  });
  const ran = readFileSync(join(folder.path, 'ran'), 'utf8').replaceAll(folder.path, 'CLONE');
  await folder[Symbol.asyncDispose]();
  // The programs of a pipeline start in any order.
  return ran.split('\n').sort();
}

for (const page of pages.filter((path) => commandsOf(path).length > 0)) {
  it(`${page} can be pasted into zsh`, async () => {
    for (const text of commandsOf(page)) {
      assert.deepEqual(await wordsIn('zsh', text), await wordsIn('bash', text), text);
    }
  });
}

for (const text of ['npm test # all', 'curl http://node/?a', 'a=b; docker push "$a:latest"']) {
  it(`notices that zsh reads this differently: ${text}`, async () => {
    assert.notDeepEqual(await wordsIn('zsh', text), await wordsIn('bash', text));
  });
}
