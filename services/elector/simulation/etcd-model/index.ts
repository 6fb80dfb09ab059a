/** A model of etcd for the simulation. */
export { EtcdModel } from './etcd-model.ts';
export type { EtcdModelOptions, EtcdSnapshot, KeyChange, StoredKey } from './etcd-model.ts';
