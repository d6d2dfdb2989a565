// What a seed decides before a run: how large the group is, how it is set, how busy it is. Plain data.
import { RandomStream } from '@actor/core/testkit';
import type { RaftOptions } from '@actor/raft';
import type { Size } from '../job.ts';

export interface Plan {
  readonly nodes: number;
  readonly clients: number;
  /** Nothing goes wrong before. */
  readonly calmMs: number;
  /** How long faults come after that. */
  readonly faultsMs: number;
  readonly raft: RaftOptions & { readonly electionTimeoutMs: number };
  readonly segmentBytes: number;
  /** How the network is when nothing is wrong with it. */
  readonly calm: { readonly delayMinMs: number; readonly delayMeanMs: number };
  /** How long the transport takes to notice that it is cut off; `null`, as JSON has it, for never. */
  readonly noticeMs: number | null;
  readonly habits: ClientHabits;
  readonly snapshots: SnapshotHabits;
  /** The first node founds the group alone, and is imaged before the others join. */
  readonly images: boolean;
}

/** What the state machine's snapshots are like. */
interface SnapshotHabits {
  /** How much they have besides the state. */
  readonly ballastBytes: number;
  /** How long one takes to be written. */
  readonly takesMs: number;
}

/** What clients do. */
interface ClientHabits {
  readonly keys: number;
  /** Between two calls, on the average. */
  readonly pauseMs: number;
  /** How many writes go together, without waiting for each other. */
  readonly burst: number;
  /** The share of calls that write. */
  readonly writes: number;
  /** The share of clients that make their writes safe to repeat. */
  readonly sessions: number;
}

/** In a group that grows, the first node is alone for at least this long. */
export const aloneMs = 3_000;

/** @param given What is not left to the seed. */
export function planOf(seed: number, given: Size = {}): Plan {
  const random = new RandomStream(seed).fork('plan');
  const electionTimeoutMs = random.pick([500, 1_000, 1_000, 2_000]);
  const plan: Plan = {
    nodes: random.pick([1, 2, 3, 3, 3, 4, 5, 5, 5, 6, 7]),
    clients: 1 + random.below(6),
    calmMs: random.pick([0, 1_500]),
    faultsMs: 60_000,
    raft: {
      electionTimeoutMs,
      lease: random.chance(0.4),
      votersMax: random.pick([3, 5, 5, 7]),
      voterReplaceAfterMs: random.pick([2_000, 5_000, 60_000]),
      snapshotAfterBytes: random.pick([1_000, 10_000, 100_000]),
      keepEntries: random.pick([0, 10, 1_000]),
      pendingMaxBytes: random.pick([500, 10_000, 1_000_000]),
      bootstrapSettleMs: random.pick([0, 100, 500]),
    },
    segmentBytes: random.pick([16_384, 65_536, 262_144]),
    calm: { delayMinMs: random.pick([0, 0.1, 1]), delayMeanMs: random.pick([0.1, 1, 5]) },
    noticeMs: random.pick([0, 200, 2_000, null]),
    habits: {
      keys: random.pick([1, 3, 10]),
      pauseMs: random.pick([10, 50, 200]),
      burst: random.pick([1, 1, 5, 20]),
      writes: random.pick([0.2, 0.5, 0.8]),
      sessions: random.pick([0, 0.5, 1]),
    },
    snapshots: { ballastBytes: random.pick([0, 0, 50_000]), takesMs: random.pick([0, 0, 300, 2_000]) },
    images: random.chance(0.4),
  };
  return { ...plan, ...given };
}
