// The options of the Raft core, with their defaults and validation.
import { type Complete, optionRules as rules, OptionTable } from '@actor/core/plugin';
import type { Entry, HardState, SnapshotMark } from './entry.ts';
import type { PeerId } from './peer.ts';

export interface RaftOptions {
  /** This node's id, a positive integer. */
  readonly id: PeerId;
  /**
   * Returns a random number in [0, 1), used to randomize election timeouts. Identical sequences on all nodes
   * cause split votes.
   */
  readonly random: () => number;
  /**
   * The snapshot that the log starts from. A new group starts from a snapshot at index 0 and term 0 that
   * holds its initial members, and so does every node that joins later.
   */
  readonly snapshot: SnapshotMark;
  /** The persisted entries after the snapshot. @defaultValue none */
  readonly entries?: readonly Entry[] | undefined;
  /** The persisted term, vote and commit index. @defaultValue term 0, no vote */
  readonly hardState?: HardState | undefined;
  /** The last index that the state machine has already applied. @defaultValue the snapshot's index */
  readonly applied?: number | undefined;
  /**
   * The highest index that this node may have acknowledged before its disk lost entries. The node neither
   * votes nor leads until it has recovered them. @defaultValue 0, meaning no loss
   */
  readonly damagedThrough?: number | undefined;
  /**
   * The minimum election timeout, in ticks. The actual timeout is random, up to twice as long. @defaultValue
   * 10
   */
  readonly electionTicks?: number | undefined;
  /** The heartbeat interval, in ticks. @defaultValue 1 */
  readonly heartbeatTicks?: number | undefined;
  /**
   * Whether a leader that recently heard from a majority serves reads without a heartbeat round. This is safe
   * only if clocks drift by at most `leaseDriftTicks` per election timeout. It must be the same on all nodes
   * of a group. @defaultValue false
   */
  readonly lease?: boolean | undefined;
  /** The maximum clock drift between nodes per election timeout, in ticks. @defaultValue 1 */
  readonly leaseDriftTicks?: number | undefined;
  /** The maximum number of unacknowledged appends to one follower. @defaultValue 256 */
  readonly inflightMaxMessages?: number | undefined;
  /** The maximum total size of the unacknowledged appends to one follower. @defaultValue 16 MiB */
  readonly inflightMaxBytes?: number | undefined;
  /**
   * The maximum size of the entries in one append. A single larger entry is still sent. @defaultValue 1 MiB
   */
  readonly appendMaxBytes?: number | undefined;
  /**
   * The maximum total size of uncommitted commands. Further proposals are refused with the reason `full`.
   * @defaultValue 64 MiB
   */
  readonly uncommittedMaxBytes?: number | undefined;
  /**
   * The maximum size of the entries to apply in one batch. A single larger entry is still applied. @defaultValue
   * 1 MiB
   */
  readonly applyMaxBytes?: number | undefined;
  /**
   * The maximum number of entries handed to the state machine and not yet reported as applied. @defaultValue
   * 4,096
   */
  readonly applyMaxEntries?: number | undefined;
  /** The maximum number of writes in flight. @defaultValue 16 */
  readonly writesMax?: number | undefined;
  /**
   * The maximum number of pending reads, at the requesting node and again at the leader. @defaultValue 4,096
   */
  readonly readsMax?: number | undefined;
}

/** The options that carry persisted state. Only the constructor uses them. */
type PersistedOption = 'entries' | 'hardState' | 'applied' | 'damagedThrough';

/** The validated options that the components of the core share. */
export type Settings = Complete<Omit<RaftOptions, 'snapshot' | PersistedOption>>;

const positiveInteger = rules.whole(1);
const mebibyte = 1024 * 1024;

const coreOptions: OptionTable<RaftOptions, PersistedOption> = new OptionTable(
  {
    id: { rule: positiveInteger, required: true },
    random: { rule: rules.callable, required: true },
    snapshot: { rule: rules.object, required: true },
    entries: { rule: rules.that(Array.isArray, 'an array') },
    hardState: { rule: rules.object },
    applied: { rule: rules.whole(0) },
    damagedThrough: { rule: rules.amount },
    electionTicks: { rule: positiveInteger, default: 10 },
    heartbeatTicks: { rule: positiveInteger, default: 1 },
    lease: { rule: rules.flag, default: false },
    leaseDriftTicks: { rule: positiveInteger, default: 1 },
    inflightMaxMessages: { rule: positiveInteger, default: 256 },
    inflightMaxBytes: { rule: positiveInteger, default: 16 * mebibyte },
    appendMaxBytes: { rule: positiveInteger, default: mebibyte },
    uncommittedMaxBytes: { rule: positiveInteger, default: 64 * mebibyte },
    applyMaxBytes: { rule: positiveInteger, default: mebibyte },
    applyMaxEntries: { rule: positiveInteger, default: 4096 },
    writesMax: { rule: positiveInteger, default: 16 },
    readsMax: { rule: positiveInteger, default: 4096 },
  },
  {
    under: 'raft',
    together: ({ electionTicks, heartbeatTicks, lease, leaseDriftTicks }) => ({
      electionTicks:
        electionTicks <= heartbeatTicks &&
        `must be greater than heartbeatTicks (${heartbeatTicks}), not ${electionTicks}: otherwise followers time out between heartbeats`,
      // The lease lasts `electionTicks - 2 - leaseDriftTicks` ticks, which must be positive. The 2 allows for
      // the leader and the follower each being off by one tick.
      leaseDriftTicks:
        lease &&
        electionTicks <= leaseDriftTicks + 2 &&
        `must be less than electionTicks - 2 (${electionTicks - 2}), not ${leaseDriftTicks}: otherwise the lease expires immediately`,
    }),
  },
);

/**
 * Validates the options and fills in the defaults.
 * @throws {@link ActorError} `ACTOR_CONFIG_INVALID` listing every invalid option.
 */
export function resolveSettings(options: RaftOptions): Settings {
  // The settings outlive every compaction, so they must not keep the initial entries in memory.
  const { entries: _entries, ...settings } = coreOptions.read(options);
  return settings;
}
