// Decides which runs of the transfer workload have rolling restarts instead of random node failures.
import { RandomStream } from '@actor/core/testkit';

/** Returns true if the nodes restart one after another, twice, as in a deploy and its rollback. */
export const restartsInTurn = (seed: number): boolean => new RandomStream(seed).fork('restarts').chance(0.4);
