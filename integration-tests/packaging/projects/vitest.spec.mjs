import { createElector } from 'herald';
import { createClient } from 'herald/client';
import { lead } from './lead.cjs';

test('a service leads', async () => {
  console.log(await lead({ createElector, createClient }));
});
