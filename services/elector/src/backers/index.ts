/**
 * The option `surviveOutageMs`: a leader leads on while etcd does not answer, and is still replaced after one TTL.
 *
 * etcd still decides. The elector's keys are on a *long lease*, so every other candidate waits for it. Its *pulse* is a
 * key on a lease of one TTL. If the pulse is missing, the standbys on its *list of backers* may revoke the long lease,
 * unless they have *pledged* not to. A leader whose renewals are late asks them for these pledges.
 *
 * Why two never lead: at the read that lets a backer revoke, the pulse is missing, so every renewal that the leader has
 * counted has run out (P1.15). Any pledges that outlast those renewals include this backer's (P1.16, P1.17), which has
 * run out too (P1.18). So the leader's deadline has passed, and an ended lease never comes back (P1.1).
 */
export { watchLeasesInTheWay } from './in-the-way.ts';
export { longLeaseSecondsOf } from './long-lease.ts';
export { Survival } from './survival.ts';
export { openPledgeCalls, type PledgeCalls } from './pledge-calls.ts';
