/** What `herald status` shows of faults that several rows have. */
import type { Sight } from '../observer/observer.ts';

export const passing: Sight = { kind: 'passing' };

export const electorGone: Sight = {
  kind: 'problem',
  names: /^elector-\d at \S+ could not be reached: .*refused/,
  // The page's node dials through its line, which accepts each connection first.
  onPage: /^elector-\d at \S+ could not be reached/,
};

export const electorFrozen: Sight = {
  kind: 'problem',
  names: /^elector-\d at \S+ .*(did not answer|timed out)/,
};

export const etcdSilent: Sight = { kind: 'problem', names: /: etcd at .* -> check etcd/ };

export const etcdFull: Sight = { kind: 'problem', names: /space.*alarm disarm/ };
