/** `T`, whose optional properties also accept `undefined` under `exactOptionalPropertyTypes`. */
export type AllowUndefined<T> = {
  [Name in keyof T]: undefined extends T[Name] ? T[Name] | undefined : T[Name];
};
