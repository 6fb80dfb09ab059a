/**
 * This build works beside the newest release, and opens what any of them has stored (`scripts/stored.test.mjs`). Add
 * each new one here (docs/RELEASING.md).
 */

interface ReleasedBuild {
  /** The build of 0.2.0 itself reports 0.1.0. */
  readonly version: string;
  readonly commit: string;
}

/** The newest is first. */
export const releases = [
  { version: '0.14.0', commit: 'dcbe6b3f' },
  { version: '0.13.0', commit: '8bdfdb37' },
  { version: '0.12.0', commit: 'e52daa12' },
  { version: '0.11.0', commit: 'c537c427' },
  { version: '0.10.0', commit: 'bf02ad21' },
  { version: '0.9.0', commit: '5c0986a5' },
  { version: '0.8.0', commit: '80e0c73d' },
  { version: '0.7.0', commit: '1e02886e' },
  { version: '0.6.0', commit: 'e06b860e' },
  { version: '0.5.0', commit: 'b7a36701' },
  { version: '0.4.0', commit: '6422eba0' },
  { version: '0.3.0', commit: 'ebf47594' },
  { version: '0.3.0', commit: 'd89f032c' },
  { version: '0.2.0', commit: '6b7fa89' },
  { version: '0.1.0', commit: 'ccbb35d' },
] as const satisfies readonly ReleasedBuild[];

export const [newestRelease] = releases;
