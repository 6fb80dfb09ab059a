/** For tests that depend on the operating system. */

/**
 * The `skip` option of a test that cannot run on other systems. The summary of `npm test` prints it.
 *
 * @param feature What the test needs of Linux, such as "cgroups".
 */
export function needsLinux(feature: string): string | false {
  return process.platform !== 'linux' && `NOT RUN, since it needs Linux for ${feature}`;
}

/** Calls `act` while `process.platform` has another value. */
export function onPlatform<T>(platform: NodeJS.Platform, act: () => T): T {
  const real = process.platform;
  const set = (value: NodeJS.Platform): void => {
    Object.defineProperty(process, 'platform', { value, configurable: true });
  };
  set(platform);
  try {
    return act();
  } finally {
    set(real);
  }
}
