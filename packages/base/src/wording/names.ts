/** The most names that a message lists. Further names are only counted. */
const namesMax = 8;

/** `a, b, c and 12 more`. */
export function listNames(names: readonly string[]): string {
  const more = names.length - namesMax;
  if (more <= 1) return names.join(', ');
  return `${names.slice(0, namesMax).join(', ')} and ${more} more`;
}
