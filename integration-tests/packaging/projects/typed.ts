import { createClient as createClientAlone } from '@herald/client';
import { createElector } from 'herald';
import { createClient } from 'herald/client';
import { leaderChannel } from 'herald/client/grpc';
import { createTestTier } from 'herald/client/testing';
import { createTestElector } from 'herald/testing';

// Each line would compile if its import had no types.
export const mistakes = () => [
  // @ts-expect-error
  createElector({ elections: 7 }),
  // @ts-expect-error
  createClient(7),
  // @ts-expect-error
  createClientAlone(7),
  // @ts-expect-error
  leaderChannel(7),
  // @ts-expect-error
  createTestTier(7),
  // @ts-expect-error
  createTestElector(7),
];

require('./lead.cjs').lead({ createElector, createClient }).then(console.log);
