/** What the lists of edits share. */

/** Paths are below the elector's sources, unless they name another package. */
const pathOf = (name) => (name.includes('/src/') ? name : `services/elector/src/${name}`);

/** @param tests Fast test files without their ending, in the order in which they are run. */
export function editsOf(file, tests, edits) {
  const paths = { file: pathOf(file), tests: tests.map((name) => pathOf(`${name}.test.ts`)) };
  return edits.map(([rule, name, from, to, harmless]) => ({
    rule,
    name,
    from,
    to,
    harmless,
    ...paths,
  }));
}

export const simulation = ['rules', 'leases', 'calls', 'electors-scenario'].map(
  (name) => `simulation/${name}`,
);
export const handOvers = ['simulation/planned-change', 'simulation/electors-scenario'];
