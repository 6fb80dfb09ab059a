/** The section of docs/TESTING.md that needs Docker. */
import { it } from 'node:test';
import { followSection, readerProject } from '../testing-page.mjs';

it('docs/TESTING.md works with testcontainers', async () => {
  await followSection('Testcontainers', await readerProject());
});
