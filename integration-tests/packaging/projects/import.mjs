import { createElector } from 'herald';
import { createClient } from 'herald/client';
import { lead } from './lead.cjs';

lead({ createElector, createClient }).then(console.log);
