// Programs also read the exported types, for example when they spread options over defaults, so adding `undefined` to
// one of those breaks them. Use this type only for parameters. Every entry point exports it, because a program's
// declaration files may have to name it.

/** `T`, whose optional properties also accept `undefined` under `exactOptionalPropertyTypes`. */
export type AllowUndefined<T> = {
  [Name in keyof T]:
    | (Name extends NestedName ? AllowUndefinedInEach<T[Name]> : T[Name])
    | (undefined extends T[Name] ? undefined : never);
};

/** The options that contain further options. All other values, such as loggers and signals, keep their types. */
type NestedName = 'client' | 'elections' | 'etcd' | 'hooks' | 'observer';

type AllowUndefinedInEach<T> = T extends readonly (infer Item)[]
  ? readonly AllowUndefined<Item>[]
  : AllowUndefined<T>;
