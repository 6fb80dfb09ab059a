/**
 * Copies bytes that may be kept for long into memory of their own. A slice keeps the whole received
 * frame alive. `Buffer.from` and protobufjs's encoder take from Node's pool, where a few bytes keep a
 * slab of up to 64 KiB alive, outside the heap.
 */
export function ownedCopy(bytes: Uint8Array | string): Buffer {
  // A user's stream or serializer may yield anything that `Buffer.from` takes, such as text.
  const source = bytes instanceof Uint8Array ? bytes : Buffer.from(bytes);
  const copy = Buffer.alloc(source.byteLength);
  copy.set(source);
  return copy;
}
