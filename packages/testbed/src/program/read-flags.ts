/** The command line of the repository's own tools. */
import { parseArgs, type ParseArgsConfig } from 'node:util';

/**
 * Like `parseArgs`, but prints the usage and exits: with 0 for `--help`, and with 1 after a
 * mistake.
 */
export function readFlags<Config extends ParseArgsConfig>(
  usage: string,
  config: Config,
): ReturnType<typeof parseArgs<Config>> {
  if (process.argv.includes('--help')) {
    console.log(`Usage: ${usage}`);
    process.exit(0);
  }
  try {
    return parseArgs(config);
  } catch (error) {
    if (!(error instanceof TypeError)) throw error;
    // Print only the first sentence of the error. The rest is advice about positional arguments.
    console.error(`${error.message.replace(/\. .*/s, '')}\nUsage: ${usage}`);
    process.exit(1);
  }
}
