/** Advice for an elector that refuses etcd only because of its state folder. */

/** The elector's `lineage/tracker.ts` ends the reason with these words. Releases up to 0.8 do not. */
export function restsOnStateFolder(refusal: string, electorId: string): boolean {
  return `${refusal}. `.includes(`according to the state folder of ${electorId}. `);
}

/** Give this only while another elector leads. Otherwise the folder may be the last witness of a real loss. */
export function adviseOnStateFolder(ids: string): string {
  return `If they are the same, the state folder of ${ids} remembers another etcd: stop ${ids}, empty that folder (--state), and start it again`;
}
