/** The options of all commands. As a step of the build, this lists their variables for `packages/cli/src/variables.ts`. */
import { writeFileSync } from 'node:fs';
import { pathToFileURL } from 'node:url';
import { listCommands } from '../packages/cli/dist/commands.js';
import { withLogOptions } from '../packages/program/dist/log/service-logger.js';

export const optionsByCommand = new Map();
for (const { name, load } of listCommands()) {
  const command = await load();
  const { options } = command.service === undefined ? command : withLogOptions(command);
  optionsByCommand.set(name, Object.values(options));
}

if (import.meta.url === pathToFileURL(process.argv[1]).href) {
  const names = new Set([...optionsByCommand.values()].flat().flatMap(({ env }) => env ?? []));
  writeFileSync(
    'packages/cli/dist/option-variables.js',
    `export const optionVariables = ${JSON.stringify([...names].sort())};\n`,
  );
}
