/** The ways to follow a leader that are compared, as tables call them. */
export const ways = {
  'plain-watch': 'plain watch',
  'careful-watch': 'careful watch',
  'election-observe': '`Election.observe`',
  'herald-node': 'Herald node',
  'herald-get-leader': '`getLeader()`',
  'herald-watch-leader': '`watchLeader()`',
} as const;

export type Way = keyof typeof ways;

export const allWays = Object.keys(ways) as readonly Way[];
