import { createElector } from 'herald';
import { createClient } from 'herald/client';
import { lead } from '../lead.cjs';

export async function POST() {
  return new Response(await lead({ createElector, createClient }));
}
