// Decides whether the entities of one type have passed their `deleteAt` deadline. It gathers the inputs for
// the rule in expiry-rule.ts: the clocks of the peers, and whether a shard's previous owner still holds
// messages.

import type { Runtime } from '@actor/core';
import { ShardKey } from '../shards/shard.ts';
import type { ShardSet } from '../shards/shard-set.ts';
import type { WorkGate } from '../../shared/work-gate.ts';
import { ownClockView } from './clock-vote.ts';
import { type ExpiryVerdict, type HandoverStatus, handoverMaxMs, evaluateExpiry } from './expiry-rule.ts';
import type { Handovers } from './handovers.ts';
import type { PeerClocks } from './peer-clocks.ts';
import type { RemindersByName } from './reminder.ts';
import type { ReminderStores } from './reminder-stores.ts';

/** The cluster state that expiry depends on. */
export interface ExpiryContext {
  readonly kind: string;
  readonly clocks: Pick<PeerClocks, 'view' | 'ownClockLagMs'>;
  readonly handovers: Pick<Handovers, 'nextRequestNumber' | 'hasOlderPeers' | 'isDrained'>;
  /** Returns true if any message on this node is still waiting to be put into its entity's queue. */
  readonly hasUnqueuedMessages: () => boolean;
}

export interface ExpiryCheckerOptions {
  readonly shards: ShardSet;
  readonly stores: ReminderStores;
  /** The peers' clocks and the state of shard handovers. Undefined if the reminders run without a cluster. */
  readonly context: ExpiryContext | undefined;
  readonly gate: WorkGate;
  readonly runtime: Runtime;
}

/**
 * Records when this node acquired a shard, and whether other nodes have since forwarded all their messages
 * for it.
 */
interface ShardTakeover {
  readonly atMs: number;
  readonly firstRequest: number;
  hadOlderPeers: boolean;
  isDrained: boolean;
}

/**
 * How long a shard's new owner waits for forwarded messages if the previous owner may run an earlier release,
 * which can't report whether it still has any.
 */
const olderOwnerGraceMs = 15_000;

const takeoverShardKey = new ShardKey<ShardTakeover>();

export class ExpiryChecker {
  readonly #options: ExpiryCheckerOptions;

  constructor(options: ExpiryCheckerOptions) {
    this.#options = options;
  }

  /**
   * Records that this node has acquired or lost the shard. Returns the record of its acquisition, or
   * undefined if this node does not own it.
   */
  handleOwnerChange(number: number): ShardTakeover | undefined {
    const { shards, context, runtime } = this.#options;
    const shard = shards.getIfOwned(number);
    if (shard === undefined || context === undefined) {
      shards.latest(number)?.delete(takeoverShardKey);
      return undefined;
    }
    const known = shard.get(takeoverShardKey);
    if (known !== undefined) return known;
    const { nextRequestNumber: firstRequest, hasOlderPeers: hadOlderPeers } = context.handovers;
    const atMs = runtime.monotonicMs();
    return shard.set(takeoverShardKey, { atMs, firstRequest, hadOlderPeers, isDrained: false });
  }

  /**
   * Returns false if the deadline is certainly still in the future. It is cheap enough to call for each
   * message.
   */
  mayHavePassed(deadlineMs: number): boolean {
    const { runtime, context } = this.#options;
    return runtime.wallMs() + (context?.clocks.ownClockLagMs ?? 0) >= deadlineMs;
  }

  /**
   * Returns true if the moment `monotonicMs`, on this node's monotonic clock, was before the wall-clock
   * deadline.
   */
  wasBeforeDeadline(monotonicMs: number, deadlineMs: number): boolean {
    const { runtime, context } = this.#options;
    const { status, earliestOffsetMs } = context?.clocks.view() ?? ownClockView;
    const nowMs = runtime.wallMs() + (status === 'unknown' ? 0 : earliestOffsetMs);
    return nowMs - (runtime.monotonicMs() - monotonicMs) < deadlineMs;
  }

  /**
   * Returns the wall-clock time from which `deleteAfterMs` is counted. If this node's clock differs from the
   * majority's, it is corrected with its peers' clocks.
   */
  nowMs(): number {
    const { runtime, context } = this.#options;
    return runtime.wallMs() + (context?.clocks.view().latestOffsetMs ?? 0);
  }

  decideExpiry(shard: number, reminders: RemindersByName): ExpiryVerdict {
    const { runtime, context, stores, gate } = this.#options;
    // During a pause an operator must be able to read the entity and move its deadline.
    if (gate.isPaused) return 'alive';
    const clock = context?.clocks.view() ?? ownClockView;
    const handover = (): HandoverStatus => this.#handoverStatus(shard);
    const verdict = evaluateExpiry({ reminders, wallMs: runtime.wallMs(), clock, handover });
    if (verdict !== 'expired' && verdict !== 'reminder-first') return verdict;
    if (!gate.isOpen) return 'undecided';
    // Don't expire the entity while its shard still has reminders in the old format (one list per shard) that
    // are waiting to be migrated. One of them may be due before the entity's deadline, and its handler may
    // extend that deadline.
    const store = stores.getOrOpen(shard);
    if (store === undefined) return 'undecided';
    return store.isIndexed ? verdict : 'alive';
  }

  #handoverStatus(shard: number): HandoverStatus {
    const { context, runtime } = this.#options;
    if (context === undefined) return 'done';
    const takeover = this.handleOwnerChange(shard);
    if (takeover === undefined || context.hasUnqueuedMessages()) return 'running';
    const { handovers, kind } = context;
    const ageMs = runtime.monotonicMs() - takeover.atMs;
    takeover.isDrained ||= ageMs > handoverMaxMs || handovers.isDrained(kind, shard, takeover.firstRequest);
    if (!takeover.isDrained) return 'running';
    takeover.hadOlderPeers ||= ageMs < olderOwnerGraceMs && handovers.hasOlderPeers;
    return takeover.hadOlderPeers && ageMs < olderOwnerGraceMs ? 'unreported' : 'done';
  }
}
