/** Suggests a known name for a misspelt one. */

/**
 * Returns the known name with the smallest edit distance to `name`. The distance may be at most 1, or a third of
 * the known name's length. Anagrams are preferred, because two transposed letters count as two edits but are a
 * single typo.
 */
export function nearestName(name: string, knownNames: Iterable<string>): string | undefined {
  let nearest: string | undefined;
  let nearestRank = Infinity;
  for (const known of knownNames) {
    const edits = countEdits(name, known);
    const rank = edits > 0 && sortLetters(known) === sortLetters(name) ? 0.5 : edits;
    if (rank < nearestRank && edits <= Math.max(1, Math.floor(known.length / 3))) {
      nearest = known;
      nearestRank = rank;
    }
  }
  return nearest;
}

function sortLetters(name: string): string {
  return name.split('').sort().join('');
}

/** Levenshtein distance. Only one row of the table is kept. */
function countEdits(left: string, right: string): number {
  let row = Array.from({ length: right.length + 1 }, (_, column) => column);
  for (let i = 1; i <= left.length; i++) {
    const next = [i];
    for (let j = 1; j <= right.length; j++) {
      const substitution = (row[j - 1] ?? 0) + (left[i - 1] === right[j - 1] ? 0 : 1);
      next.push(Math.min(substitution, (row[j] ?? 0) + 1, (next[j - 1] ?? 0) + 1));
    }
    row = next;
  }
  return row[right.length] ?? 0;
}
