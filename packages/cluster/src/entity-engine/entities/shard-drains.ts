// Lets a shard move voluntarily only at a moment when none of its entities runs a handler or background work.
//
// A busy shard may never have such a moment by itself, so it is drained: its entities start no new message, background work is told to stop,
// and both get a few seconds to finish. If something takes longer, the move is postponed, and the shard handles messages again. So a long
// handler is never cut off, and never blocks the other entities of its shard for long. Streams don't count: they end when the shard moves.

import type { Timer } from '@actor/core';
import { backoffMs } from '@actor/core/plugin';
import { type Shard, ShardKey } from '../shards/shard.ts';
import type { Activation } from './activation.ts';
import type { TypeContext } from '../context/type-context.ts';

type DrainedEntity = Pick<Activation, 'entityId' | 'isHandling' | 'pause' | 'resume' | 'stopBackgroundWork'>;

export interface ShardDrainsOptions extends TypeContext<DrainedEntity> {
  /** Returns true if the router's buffer is so full that further messages may soon be rejected. */
  readonly isCongested: () => boolean;
}

/**
 * How long a shard's entities are paused while running handlers finish before a move. It is shorter than the
 * default ask timeout, so waiting asks don't time out.
 */
const drainMaxMs = 4_000;
/** How often a shard is checked for running handlers while it drains, and while its move is postponed. */
const [drainPollMs, postponedPollMs] = [5, 100];
/**
 * The delay before a shard is drained again after its handlers did not finish in time. It doubles with each
 * failed attempt.
 */
const drainBackoff = { minMs: 15_000, maxMs: 300_000 };
/**
 * The number of failed attempts to drain a shard after which a warning is logged. With the backoff between
 * them, that is after about eight minutes.
 */
const warnAfterFailedDrains = 6;

interface ShardDrain {
  readonly shard: Shard<DrainedEntity>;
  phase: 'draining' | 'postponed' | 'done';
  /** The deadline of the current phase, on the monotonic clock. */
  untilMs: number;
  failures: number;
  /**
   * The entity that was running a handler at the last poll. The next poll checks it first, which usually
   * avoids a scan of the whole shard.
   */
  blocker: DrainedEntity | undefined;
  timer: Timer | undefined;
}

const drainKey = new ShardKey<ShardDrain>();

const mayDelayMove = ({ owner }: Shard): boolean => owner?.isMoveVoluntary === true;

export class ShardDrains {
  readonly #options: ShardDrainsOptions;
  readonly #drains = new Set<ShardDrain>();

  constructor(options: ShardDrainsOptions) {
    this.#options = options;
  }

  /**
   * Starts draining the shards that are about to move, and cancels the drains of shards that no longer are.
   * Call it after each change of ownership.
   */
  handleOwnerChange(): void {
    const { shards } = this.#options;
    // Cancelling a drain may call this method recursively. That is safe, because a `Set` may be modified
    // during iteration.
    for (const drain of this.#drains) if (!mayDelayMove(drain.shard)) this.#cancelDrain(drain);
    for (const { number } of shards.shardsWithActivations()) {
      const shard = shards.getIfOwned(number);
      if (shard !== undefined && mayDelayMove(shard) && shard.get(drainKey) === undefined)
        this.#startDrain(shard);
    }
  }

  /**
   * Returns true while the move of a shard is waiting for running handlers. Its entities must not be stopped
   * during that time.
   */
  isMoveDelayed(shard: Shard): boolean {
    return (shard.get(drainKey)?.phase ?? 'done') !== 'done';
  }

  stop(): void {
    for (const drain of this.#drains) this.#removeDrain(drain);
  }

  #removeDrain(drain: ShardDrain): void {
    this.#drains.delete(drain);
    drain.shard.delete(drainKey);
    drain.timer?.cancel();
  }

  #startDrain(shard: Shard<DrainedEntity>): void {
    const { type, ownership } = this.#options;
    const drain: ShardDrain = {
      shard,
      phase: 'done',
      untilMs: 0,
      failures: 0,
      blocker: undefined,
      timer: undefined,
    };
    this.#drains.add(shard.set(drainKey, drain));
    if (!this.#hasRunningHandler(drain)) return;
    ownership.delayMove?.(type, shard.number);
    this.#enterPhase(drain, 'draining', drainMaxMs);
  }

  #cancelDrain(drain: ShardDrain): void {
    const { type, ownership } = this.#options;
    this.#removeDrain(drain);
    for (const entity of drain.shard.activations.values()) entity.resume();
    if (drain.phase === 'postponed') ownership.postponeMove?.(type, drain.shard.number, false);
  }

  #enterPhase(drain: ShardDrain, phase: 'draining' | 'postponed', forMs: number): void {
    const { type, ownership, runtime } = this.#options;
    const isFirst = drain.phase === 'done';
    drain.phase = phase;
    drain.untilMs = runtime.monotonicMs() + forMs;
    for (const entity of drain.shard.activations.values())
      if (phase === 'draining') entity.pause();
      else entity.resume();
    this.#schedulePoll(drain);
    if (!isFirst) ownership.postponeMove?.(type, drain.shard.number, phase === 'postponed');
  }

  #schedulePoll(drain: ShardDrain): void {
    const ms = drain.phase === 'draining' ? drainPollMs : postponedPollMs;
    drain.timer = this.#options.runtime.after(ms, () => this.#poll(drain));
  }

  #poll(drain: ShardDrain): void {
    const { type, ownership, runtime, logger, isCongested } = this.#options;
    const isCutShort = drain.phase === 'draining' && isCongested();
    if (!this.#hasRunningHandler(drain)) {
      // No handler is running, so let the move proceed. The ownership notifies the host synchronously, so the
      // entities stop before another handler can start.
      drain.phase = 'done';
      ownership.postponeMove?.(type, drain.shard.number, false);
    } else if (runtime.monotonicMs() < drain.untilMs && !isCutShort) {
      // Tell background work to stop again, because a handler that was running when the drain began may have
      // started new work since.
      if (drain.phase === 'draining') drain.blocker?.stopBackgroundWork();
      this.#schedulePoll(drain);
    } else if (drain.phase === 'postponed') this.#enterPhase(drain, 'draining', drainMaxMs);
    else {
      drain.failures += 1;
      const level =
        drain.failures === warnAfterFailedDrains ? 'warn' : drain.failures === 1 ? 'info' : 'debug';
      logger[level](
        { shard: drain.shard.number, entity: drain.blocker?.entityId },
        'the move of a shard is postponed until its running handlers have finished',
      );
      this.#enterPhase(drain, 'postponed', backoffMs(drainBackoff, drain.failures));
    }
  }

  #hasRunningHandler(drain: ShardDrain): boolean {
    if (drain.blocker?.isHandling === true) return true;
    for (const entity of drain.shard.activations.values())
      if (entity.isHandling) {
        drain.blocker = entity;
        return true;
      }
    drain.blocker = undefined;
    return false;
  }
}
