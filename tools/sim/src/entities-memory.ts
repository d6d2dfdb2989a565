// Gives some runs so little memory that their nodes passivate entities all the time.

import type { ClusterConfig } from '@actor/cluster';
import type { RandomStream } from '@actor/core/testkit';

/** Returns no limit for most runs, and otherwise room for no entity, for a few, or for a few dozen. */
export const drawEntitiesMemory = (random: RandomStream): Pick<ClusterConfig, 'entitiesMaxBytes'> =>
  random.chance(0.35) ? { entitiesMaxBytes: random.pick([1, 40_000, 250_000]) } : {};
