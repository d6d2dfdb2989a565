// Hands the shards of one entity type over to their next owners. It stops the entities of a shard that is lost or
// leaving, and releases a leaving shard only when nothing runs in it.

import type { Timer } from '@actor/core';
import type { Reminders } from '../reminders/reminders.ts';
import type { Activation } from './activation.ts';
import type { ShardDrains } from './shard-drains.ts';
import type { TypeContext } from '../context/type-context.ts';

export interface ShardHandoverOptions extends TypeContext<Activation> {
  readonly drains: ShardDrains;
  readonly reminders: Reminders | undefined;
  /** Returns true while this node releases no shard, because it is the only one. */
  readonly keepsShards?: () => boolean;
  /** Makes the host check its shards as it does after a change of ownership. */
  readonly checkAgain: () => void;
}

/** The interval at which a leaving node or shard checks whether its entities have finished their work. */
export const handoverPollMs = 20;

export class ShardHandover {
  readonly #options: ShardHandoverOptions;
  #checkTimer: Timer | undefined;

  constructor(options: ShardHandoverOptions) {
    this.#options = options;
  }

  stopDisplacedEntities(): void {
    for (const { number } of this.#options.shards.shardsWithActivations()) this.#stopDisplacedIn(number);
  }

  #stopDisplacedIn(number: number): void {
    const { ownership, shards, drains } = this.#options;
    const { isHeld } = ownership;
    // Look up the shard and its owner only now, because stopping the entities of a previous shard may have
    // changed the ownership.
    const shard = shards.latest(number);
    if (shard === undefined) return;
    const owner = shard.refresh();
    const isStaying = drains.isMoveDelayed(shard) || (owner?.isHere === true && !owner.isLeaving);
    // Skip the shard if its status is unchanged since the last check. Most ownership changes concern other
    // shards, and this one may have very many entities.
    const status = `${isHeld} ${shard.isClosed} ${isStaying}`;
    if (shard.lastCheckedOwnershipStatus === status) return;
    shard.lastCheckedOwnershipStatus = status;
    for (const activation of [...shard.activations.values()]) {
      if (!ownership.isHeld || activation.shard.isClosed) activation.end({ kind: 'lease-lost' });
      else if (!isStaying && activation.isInLeavingShard && activation.actor?.isIdle !== true) {
        shard.lastCheckedOwnershipStatus = undefined;
        this.scheduleCheck();
      } else if (!isStaying) {
        // Without a consensus, the next owner takes over the shard without waiting for this node. A handler
        // that is still running here therefore doesn't delay the move, and may finish without a deadline.
        const mayFinish = owner?.isHere === false && owner.isMoveVoluntary === true;
        activation.end({ kind: 'moved' }, !mayFinish);
      } else if (activation.epoch === undefined && !activation.isPassivated) {
        // The shard has returned while this entity is still stopping. New messages now wait for it to stop,
        // so apply the stop deadline.
        activation.forceStop();
      }
    }
  }

  /** Schedules another check, because an entity in a leaving shard must stop as soon as it is idle. */
  scheduleCheck(): void {
    this.#checkTimer?.cancel();
    this.#checkTimer = this.#options.runtime.after(handoverPollMs, this.#options.checkAgain);
  }

  /** Releases a leaving shard to its next owner, once it has no activations and the outcomes of its reminders are stored. */
  releaseIfEmpty(number: number): void {
    const { ownership, type, shards, reminders } = this.#options;
    const owner = ownership.ownerOf(type, number);
    if (owner?.isHere !== true || !owner.isLeaving) {
      const latest = shards.latest(number);
      if (latest !== undefined) latest.isReleased = false;
      return;
    }
    const shard = shards.acquire(number, owner.epoch);
    if (shard.isReleased || shard.activations.size > 0 || this.#options.keepsShards?.() === true) return;
    if (reminders?.dispatcher.hasUnstoredOutcome(number) === true) return;
    if (ownership.release(type, number, shard.epoch)) shard.isReleased = true;
  }

  stop(): void {
    this.#checkTimer?.cancel();
  }
}
