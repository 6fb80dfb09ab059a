/** Users may skip releases. This file builds five older ones, so it runs before a release and not for each change. */
import { olderReleases } from './releases.ts';
import { describeUpgradeFrom } from './upgrade-suite.ts';

await Promise.all(olderReleases.filter((each) => 'keepsFleet' in each).map(describeUpgradeFrom));
