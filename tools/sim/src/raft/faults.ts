// What goes wrong with a group of Raft besides what goes wrong with any nodes on a network: its disks, and its members.
import type { NodeId } from '@actor/core';
import {
  type Fault,
  type FaultHabits,
  faultHabits,
  type FaultSchedule,
  type RandomStream,
  type Timed,
} from '@actor/core/testkit';

/** How a disk loses what it had: a bit turns over, a file ends too early or is gone, a write goes to the wrong place. */
export type Damage = 'rot' | 'cut' | 'loss' | 'misdirection';

/** Its process ends, its machine loses power, it does nothing for a while, it is cut off, it does not hear or is not heard. */
export type LeaderFate = 'crash' | 'power-cut' | 'pause' | 'isolation' | 'deafness' | 'silence';

type DiskFault = Timed &
  (
    | { readonly kind: 'power-cut'; readonly nodes: readonly NodeId[] }
    /** The node comes back with an empty disk. */
    | { readonly kind: 'wipe'; readonly node: NodeId }
    /** `at` says where, as a part of everything that the disk has. It is noticed when the node starts again. */
    | { readonly kind: 'damage'; readonly node: NodeId; readonly how: Damage; readonly at: number }
    /** A bit turns over in its newest snapshot, and the node runs on. */
    | { readonly kind: 'rotten-snapshot'; readonly node: NodeId }
    /** The node comes back with a copy of the disk of another one, which runs. */
    | { readonly kind: 'copied-disk'; readonly node: NodeId; readonly from: NodeId }
    /** An image is taken of its disk. When all other faults are over, it is restored on the same node, or else on `onto`. */
    | { readonly kind: 'old-image'; readonly node: NodeId; readonly onto?: NodeId }
    | { readonly kind: 'failing-sync'; readonly node: NodeId }
    | { readonly kind: 'stalled-sync'; readonly node: NodeId }
    /** Each sync takes so much longer. */
    | { readonly kind: 'slow-disk'; readonly node: NodeId; readonly byMs: number }
    | { readonly kind: 'full-disk'; readonly node: NodeId }
  );

type DrawnFault =
  | Fault
  | DiskFault
  | (Timed &
      (
        | { readonly kind: 'corruption'; readonly rate: number }
        | { readonly kind: 'slow-line'; readonly bandwidthBytesPerMs: number }
        /** Something happens to whoever leads then. */
        | { readonly kind: 'leader'; readonly how: LeaderFate }
        /** The node is taken out of the group, and let in again, in some cases with an empty disk. */
        | { readonly kind: 'removal'; readonly node: NodeId; readonly isWiped: boolean }
      ));

/**
 * Each new leader is heard no more, and the one before it is heard again. Little else happens meanwhile, so it is in no
 * schedule that is drawn.
 */
type Succession = Timed & { readonly kind: 'succession' };

export type GroupFault = DrawnFault | Succession;

export type GroupSchedule = FaultSchedule<GroupFault>;

/** Half of the images are restored under the name of their node. */
export function oldImage(
  timed: Timed,
  node: NodeId,
  random: RandomStream,
  nodes: readonly NodeId[],
): DiskFault & { readonly kind: 'old-image' } {
  return { ...timed, kind: 'old-image', node, onto: random.chance(0.5) ? node : random.pick(nodes) };
}

/** For an election timeout of 300 ms. */
const habits: FaultHabits<DrawnFault> = {
  ...faultHabits,
  corruption: {
    draw: (timed, random) => ({ ...timed, kind: 'corruption', rate: random.pick([0.01, 0.1]) }),
    everyMs: 6_000,
    lastsMs: [500, 5_000],
  },
  leader: {
    draw: (timed, random) => ({
      ...timed,
      kind: 'leader',
      how: random.pick([
        'crash',
        'power-cut',
        'pause',
        'isolation',
        'isolation',
        'deafness',
        'silence',
      ] as const),
    }),
    everyMs: 1_500,
    lastsMs: [1, 2_000],
  },
  'power-cut': {
    draw: (timed, random, nodes) => ({
      ...timed,
      kind: 'power-cut',
      nodes: random.chance(0.4) ? nodes : random.shuffle(nodes).slice(0, 1 + random.below(nodes.length)),
    }),
    everyMs: 6_000,
    lastsMs: [1, 3_000],
  },
  wipe: {
    draw: (timed, random, nodes) => ({ ...timed, kind: 'wipe', node: random.pick(nodes) }),
    everyMs: 6_000,
    lastsMs: [1, 4_000],
  },
  damage: {
    draw: (timed, random, nodes) => ({
      ...timed,
      kind: 'damage',
      node: random.pick(nodes),
      how: random.pick(['rot', 'rot', 'cut', 'loss', 'misdirection'] as const),
      at: random.next(),
    }),
    everyMs: 6_000,
    lastsMs: [1, 2_000],
  },
  'rotten-snapshot': {
    draw: (timed, random, nodes) => ({ ...timed, kind: 'rotten-snapshot', node: random.pick(nodes) }),
    everyMs: 6_000,
    lastsMs: [1, 2],
  },
  'copied-disk': {
    draw: (timed, random, nodes) => {
      const [node = '', from = node] = random.shuffle(nodes);
      return { ...timed, kind: 'copied-disk', node, from };
    },
    everyMs: 6_000,
    lastsMs: [1, 2_000],
  },
  'old-image': {
    draw: (timed, random, nodes) => oldImage(timed, random.pick(nodes), random, nodes),
    everyMs: 10_000,
    lastsMs: [1, 2],
  },
  'slow-line': {
    draw: (timed, random) => ({ ...timed, kind: 'slow-line', bandwidthBytesPerMs: random.pick([50, 200]) }),
    everyMs: 6_000,
    lastsMs: [500, 3_000],
  },
  'failing-sync': {
    draw: (timed, random, nodes) => ({ ...timed, kind: 'failing-sync', node: random.pick(nodes) }),
    everyMs: 6_000,
    lastsMs: [1, 2_000],
  },
  'stalled-sync': {
    draw: (timed, random, nodes) => ({ ...timed, kind: 'stalled-sync', node: random.pick(nodes) }),
    everyMs: 5_000,
    lastsMs: [50, 4_000],
  },
  'slow-disk': {
    draw: (timed, random, nodes) => ({
      ...timed,
      kind: 'slow-disk',
      node: random.pick(nodes),
      byMs: random.pick([20, 200]),
    }),
    everyMs: 6_000,
    lastsMs: [500, 4_000],
  },
  'full-disk': {
    draw: (timed, random, nodes) => ({ ...timed, kind: 'full-disk', node: random.pick(nodes) }),
    everyMs: 8_000,
    lastsMs: [50, 4_000],
  },
  removal: {
    draw: (timed, random, nodes) => ({
      ...timed,
      kind: 'removal',
      node: random.pick(nodes),
      isWiped: random.chance(0.5),
    }),
    everyMs: 6_000,
    lastsMs: [100, 5_000],
  },
};

/** Faults come and go as often as elections may. */
export function habitsOf(electionTimeoutMs: number): FaultHabits<DrawnFault> {
  const pace = electionTimeoutMs / 300;
  const scaled = Object.entries(habits).map(
    ([
      kind,
      {
        draw,
        everyMs,
        lastsMs: [min, max],
      },
    ]) => [kind, { draw, everyMs: everyMs * pace, lastsMs: [min * pace, max * pace] }],
  );
  return Object.fromEntries(scaled) as FaultHabits<DrawnFault>;
}
