import { newestRelease } from './releases.ts';
import { describeUpgradeFrom } from './upgrade-suite.ts';

await describeUpgradeFrom(newestRelease);
