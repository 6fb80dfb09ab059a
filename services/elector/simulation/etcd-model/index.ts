export { EtcdModel } from './etcd-model.ts';
export type { EtcdModelOptions, EtcdSnapshot, KeyChange, StoredKey } from './etcd-model.ts';
