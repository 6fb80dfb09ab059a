/**
 * Texts in which released commands look for certain words, because their electors sent no value for that. Do not reword
 * them. A fourth is `idTakenWording`, which the core writes. Only `earlier-builds.ts` may read them.
 */
export const releasedTexts = {
  /** Ends the cause of `HISTORY_LOST` if the elector's state folder is the only evidence. Electors up to 0.8 omit it. */
  stateFolder: (electorId: string): string => `according to the state folder of ${electorId}`,
  /** The `idleBecause` of a leader whose command is starting. */
  starting: 'its command has not passed its --check yet',
  /** @param what Such as `returned false`. */
  healthCheck: (what: string): string => `the health check ${what}`,
} as const;
