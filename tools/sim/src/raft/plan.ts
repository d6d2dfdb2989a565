// The parameters of a run, derived from its seed: the size of the group, its options and its workload. A plan
// is plain data.
import { RandomStream } from '@actor/core/testkit';
import type { RaftOptions } from '@actor/raft';
import type { Size } from '../job.ts';

export interface Plan {
  readonly nodes: number;
  readonly clients: number;
  /** The fault-free time at the start of the run. */
  readonly calmMs: number;
  /** The duration of the phase in which faults are injected. */
  readonly faultsMs: number;
  readonly raft: Omit<RaftOptions, 'storage'> & { readonly electionTimeoutMs: number };
  readonly segmentBytes: number;
  /** The network's delays when no fault is active. */
  readonly calm: { readonly delayMinMs: number; readonly delayMeanMs: number };
  /** How long the transport takes to detect a partition. `null` means never, because JSON has no Infinity. */
  readonly noticeMs: number | null;
  readonly workload: Workload;
  readonly snapshots: SnapshotProfile;
  /** Whether the first node bootstraps the group alone and is imaged before the others join. */
  readonly images: boolean;
  /**
   * The number of uncommitted entries at which a state machine with its own storage is full, or 0 for a state
   * machine in memory.
   */
  readonly uncommittedMax: number;
}

/** The size and duration of the state machine's snapshots. */
interface SnapshotProfile {
  /** The padding that each snapshot has in addition to the state. */
  readonly paddingBytes: number;
  /** How long it takes to write one snapshot. */
  readonly durationMs: number;
}

/** The workload of the clients. */
interface Workload {
  readonly keys: number;
  /** The mean delay between two calls. */
  readonly pauseMs: number;
  /** The maximum number of concurrent writes from one client. */
  readonly burst: number;
  /** The fraction of calls that are writes. */
  readonly writes: number;
  /** The fraction of clients that use sessions to retry writes safely. */
  readonly sessions: number;
}

/** The minimum time for which the first node runs alone when `images` is set. */
export const soleVoterMs = 3_000;

/**
 * Derives the plan from a seed.
 * @param overrides - Values that replace those derived from the seed.
 */
export function createPlan(seed: number, overrides: Size = {}): Plan {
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
    workload: {
      keys: random.pick([1, 3, 10]),
      pauseMs: random.pick([10, 50, 200]),
      burst: random.pick([1, 1, 5, 20]),
      writes: random.pick([0.2, 0.5, 0.8]),
      sessions: random.pick([0, 0.5, 1]),
    },
    snapshots: { paddingBytes: random.pick([0, 0, 50_000]), durationMs: random.pick([0, 0, 300, 2_000]) },
    images: random.chance(0.4),
    uncommittedMax: random.pick([0, 0, 0, 50, 200, 10_000]),
  };
  return { ...plan, ...overrides };
}
