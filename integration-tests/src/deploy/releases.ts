/** The releases that this build must work with. Add each new one here (docs/RELEASING.md). */

export interface ReleasedBuild {
  /** As in CHANGELOG.md. The build of 0.2.0 itself reports 0.1.0. */
  readonly version: string;
  readonly commit: string;
  /**
   * Why fleets with this build still run after the next release. Each other build has a sample of what it has stored
   * (`scripts/stored.test.mjs`).
   */
  readonly keepsFleet?: string;
}

/** The newest is first. */
export const releases = [
  { version: '0.12.0', commit: 'e52daa12' },
  { version: '0.11.0', commit: 'c537c427' },
  { version: '0.10.0', commit: 'bf02ad21' },
  { version: '0.9.0', commit: '5c0986a5' },
  { version: '0.8.0', commit: '80e0c73d' },
  { version: '0.7.0', commit: '1e02886e' },
  { version: '0.6.0', commit: 'e06b860e', keepsFleet: 'the last without conditions' },
  { version: '0.5.0', commit: 'b7a36701' },
  { version: '0.4.0', commit: '6422eba0', keepsFleet: 'the first of format 4' },
  { version: '0.3.0', commit: 'ebf47594' },
  { version: '0.3.0', commit: 'd89f032c', keepsFleet: 'the first of format 3' },
  { version: '0.2.0', commit: '6b7fa89', keepsFleet: 'the first of format 2' },
  { version: '0.1.0', commit: 'ccbb35d', keepsFleet: 'the first of format 1' },
] as const satisfies readonly ReleasedBuild[];

export const [newestRelease, ...olderReleases] = releases;

/** The commit of the last release with this version. */
export function commitOf(version: (typeof releases)[number]['version']): string {
  const release = releases.find((each) => each.version === version);
  if (release === undefined) throw new RangeError(`${version} was not released`);
  return release.commit;
}

/** Whether the build of this commit records its leaderships, as all do from 0.4.0 on. */
export function hasHistory(commit: string): boolean {
  const index = releases.findIndex((each) => each.commit === commit);
  return index <= releases.findIndex(({ version }) => version === '0.4.0');
}
