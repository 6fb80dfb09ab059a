/**
 * A platform may set NODE_OPTIONS for the command. An agent that it loads into Herald first can take the command's
 * port.
 */

/** Undefined unless the variable loads code other than Yarn's loader, which Herald needs too. */
export function preloadWarning(nodeOptions = ''): string | undefined {
  const preloads = nodeOptions.match(/(?<!\S)(?:-r|--require|--import)[ =]+(?:"[^"]*"|\S+)/g) ?? [];
  // A folder of pnpm begins with the same letters as that loader.
  return preloads.some((preload) => !/\.pnp\.c?js"?$/.test(preload))
    ? 'NODE_OPTIONS loads code into Herald too. ' +
        'If it is for the command alone, unset it, and write: -- env NODE_OPTIONS=… COMMAND'
    : undefined;
}
