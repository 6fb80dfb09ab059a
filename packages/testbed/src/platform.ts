/** For tests that depend on the operating system. */

/**
 * The `skip` option of a test that cannot run on other systems. The summary of `npm test` prints it.
 *
 * @param feature What the test needs of Linux, such as "cgroups".
 */
export function needsLinux(feature: string): string | false {
  return process.platform !== 'linux' && `NOT RUN, since it needs Linux for ${feature}`;
}

/** Changes `process.platform` until the result is disposed of. */
export function pretendPlatform(platform: NodeJS.Platform): Disposable {
  const real = process.platform;
  const set = (value: NodeJS.Platform): void => {
    Object.defineProperty(process, 'platform', { value, configurable: true });
  };
  set(platform);
  return { [Symbol.dispose]: () => set(real) };
}
