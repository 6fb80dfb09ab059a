/**
 * The variables of all options. The build writes them (`scripts/options.mjs`), because a running command does not load
 * the other commands.
 */
export const optionVariables: readonly string[];
