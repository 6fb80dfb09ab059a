/**
 * The edits of `npm run mutate`, which are listed in `mutations/`.
 * Each breaks one rule of docs/SPEC.md: [rule, name, text, replacement]. The text occurs exactly
 * once in its file. A fifth entry says why an edit that survives breaks no promise.
 *
 * The mutation test is a list of edits, each with the promise that it breaks. Each run of the tests takes seconds, and
 * a list says which rules are covered. Refused: StrykerJS, with thousands of mutants.
 */
import { readFileSync } from 'node:fs';
import { campaign } from './mutations/campaign.mjs';
import { client } from './mutations/client.mjs';
import { gossip } from './mutations/gossip.mjs';
import { handOver } from './mutations/hand-over.mjs';
import { history } from './mutations/history.mjs';
import { jobs } from './mutations/jobs.mjs';
import { tools } from './mutations/tools.mjs';
import { wiring } from './mutations/wiring.mjs';

export const mutations = [campaign, client, gossip, handOver, history, jobs, tools, wiring].flat();

/** @returns the source of the file with the edit */
export function mutate({ rule, name, file, from, to }) {
  const parts = readFileSync(file, 'utf8').split(from);
  if (parts.length === 2) return parts.join(to);
  throw new Error(
    `the text of the edit "${rule} ${name}" occurs ${parts.length - 1} times in ${file}, and must occur once: ` +
      'adapt it in scripts/mutations/',
  );
}
