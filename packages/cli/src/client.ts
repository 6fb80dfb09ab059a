/** Provides `herald/client` inside this repository, so that the example can import it as a user does. */
// eslint-disable-next-line no-restricted-syntax -- the list that one can read is there
export * from '@herald/client';
