/** Emits a process warning, on platforms that have a process. */
export function warn(message: string): void {
  const { process } = globalThis as { readonly process?: Partial<NodeJS.Process> };
  process?.emitWarning?.(message, 'HeraldWarning');
}
