/** Advice for an elector that refuses etcd only because of its state folder. */

/** Give this only while another elector leads. Otherwise the folder may be the last witness of a real loss. */
export function adviseOnStateFolder(ids: string): string {
  return `If they are the same, the state folder of ${ids} remembers another etcd: stop ${ids}, empty that folder (--state), and start it again`;
}
