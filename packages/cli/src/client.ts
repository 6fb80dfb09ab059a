/** `herald/client` within this repository, where the example imports it as a user does. */
// eslint-disable-next-line no-restricted-syntax -- the list that one can read is there
export * from '@herald/client';
