/**
 * Signed 32-bit hashes. Members compare their data by one hash, the XOR of the hashes of all parts.
 * After a change, that hash can be updated in one step. Two different states collide with a
 * probability of 1 in 2^32, and only until the next change.
 */
const fnvOffsetBasis = 0x811c9dc5;

/** FNV-1a over the text's code units and the numbers, then the murmur3 finaliser to spread the bits. */
export function hashOf(text: string, ...numbers: readonly number[]): number {
  let hash = fnvOffsetBasis;
  for (let index = 0; index < text.length; index++) {
    hash = Math.imul(hash ^ text.charCodeAt(index), 0x01000193);
  }
  for (const value of numbers) {
    hash = mixBits(hash ^ value);
    if (value >= 0x1_0000_0000) hash = mixBits(hash ^ Math.floor(value / 0x1_0000_0000));
  }
  hash = Math.imul(hash ^ (hash >>> 16), 0x85ebca6b);
  hash = Math.imul(hash ^ (hash >>> 13), 0xc2b2ae35);
  return hash ^ (hash >>> 16);
}

function mixBits(hash: number): number {
  const product = Math.imul(hash, 0x01000193);
  return Math.imul(product ^ (product >>> 15), 0x85ebca6b);
}
