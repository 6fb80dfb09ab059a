import { contract } from './contract.ts';
import { testRows } from './run-rows.ts';

await testRows(contract.filter(({ isLong }) => isLong !== true));
