/**
 * Loads Herald's library from the packed package, which `usePackedPackage` has built. Loaded from its source, Herald
 * would start more slowly, and need more memory, than it does for users.
 */
import type * as Client from '@herald/client';
import type * as Grpc from '@herald/client/grpc';
import type * as Library from '@herald/elector';

export const packedPackage = new URL('../../dist/herald/', import.meta.url);

const load = <Entry>(name: string) =>
  import(new URL(`library/${name}.mjs`, packedPackage).href) as Promise<Entry>;

export const loadHerald = () => load<typeof Library>('index');
export const loadHeraldClient = () => load<typeof Client>('client');
export const loadHeraldGrpc = () => load<typeof Grpc>('client/grpc');
