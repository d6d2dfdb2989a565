// Gives some runs so little memory that their nodes passivate entities all the time.

import type { RandomStream } from '@actor/core/testkit';

export const littleMemoryShare = 0.35;

/** Returns an `entitiesMaxBytes` with room for no entity, for a few, or for a few dozen. */
export const drawLittleMemory = (random: RandomStream): number => random.pick([1, 40_000, 250_000]);

/** Returns the option for a share of the runs. */
export const drawEntitiesMemory = (random: RandomStream): { readonly entitiesMaxBytes?: number } =>
  random.chance(littleMemoryShare) ? { entitiesMaxBytes: drawLittleMemory(random) } : {};
