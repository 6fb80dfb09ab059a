/** Patches the method `name` of `owner` to call `before` first. `before` may modify the arguments. */
export function intercept(owner: object, name: string, before: (args: unknown[]) => void): void {
  const methods = owner as Partial<Record<string, (...args: unknown[]) => unknown>>;
  const method = methods[name];
  methods[name] = (...args) => {
    before(args);
    return method?.apply(owner, args);
  };
}
