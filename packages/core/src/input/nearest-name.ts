/** Suggests a known name for a misspelt one. */

/**
 * The known name that needs the fewest edits to become `name`. It is returned only if it needs at
 * most one edit, or edits to at most a third of its letters.
 */
export function nearestName(name: string, knownNames: Iterable<string>): string | undefined {
  let nearest: string | undefined;
  let nearestEdits = Infinity;
  for (const known of knownNames) {
    const edits = countEdits(name, known);
    if (edits < nearestEdits && edits <= Math.max(1, Math.floor(known.length / 3))) {
      nearest = known;
      nearestEdits = edits;
    }
  }
  return nearest;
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
