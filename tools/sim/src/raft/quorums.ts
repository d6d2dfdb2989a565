// Naive quorum calculations, used as a reference for Raft's own.
import type { Configuration } from '../../../../packages/raft/dist/core/index.js';

type Voters = Pick<Configuration, 'voters' | 'outgoing'>;

/** Returns whether `has` is true for a majority of each half of the configuration. */
export function hasMajority({ voters, outgoing }: Voters, has: (id: number) => boolean): boolean {
  return [voters, outgoing].every((half) => half.length === 0 || half.filter(has).length * 2 > half.length);
}

/** Returns whether every quorum of one configuration overlaps every quorum of the other. */
export function quorumsOverlap(one: Voters, other: Voters): boolean {
  const ids = [...new Set([one, other].flatMap(({ voters, outgoing }) => [...voters, ...outgoing]))];
  for (let set = 0; set < 2 ** ids.length; set += 1) {
    const isIn = (id: number): boolean => (set & (1 << ids.indexOf(id))) !== 0;
    if (hasMajority(one, isIn) && hasMajority(other, (id) => !isIn(id))) return false;
  }
  return true;
}
