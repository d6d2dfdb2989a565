// Lets a shard move voluntarily only at a moment when none of its entities runs a handler or background work.
//
// A busy shard may never have such a moment by itself, so it is drained: its entities start no new message, background work is told to stop,
// and both get a few seconds to finish. If something takes longer, the move is postponed, and the shard handles messages again. So a long
// handler is never cut off, and never blocks the other entities of its shard for long. Streams don't count: they end when the shard moves.

import type { Logger, Runtime, Timer } from '@actor/core';
import type { Ownership } from '../ownership/ownership.ts';
import type { Activation } from './activation.ts';

type Drained = Pick<Activation, 'entityId' | 'isHandling' | 'pause' | 'resume' | 'retire'>;

export interface ShardDrainsOptions {
  readonly kind: string;
  readonly ownership: Pick<Ownership, 'ownerOf' | 'isHeld' | 'delayMove' | 'postponeMove'>;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Returns true if so many messages are held back on this node that further ones may soon be dropped. */
  readonly isCongested: () => boolean;
  /** Returns the active entities of the shard. */
  readonly entitiesOf: (shard: number) => Iterable<Drained>;
}

/** How long new messages wait for the running handlers of their shard. It is below the default timeout of an ask. */
const drainMaxMs = 4_000;
/** How often a shard is checked for running handlers while it drains, and while its move is postponed. */
const [drainPollMs, postponedPollMs] = [5, 100];
/** The time between two drains of a shard. It doubles after each one that fails. */
const [backoffMinMs, backoffMaxMs] = [15_000, 300_000];
/** After this many failed drains, which take about eight minutes, the log has a warning. */
const warnAfterFailures = 6;

interface Drain {
  readonly epoch: number | undefined;
  phase: 'draining' | 'postponed' | 'done';
  /** When the phase ends at the latest, on the monotonic clock. */
  untilMs: number;
  failures: number;
  /** The entity that was running at the last check. Checking it first saves a scan of the shard. */
  blocker: Drained | undefined;
  timer: Timer | undefined;
}

export class ShardDrains {
  readonly #options: ShardDrainsOptions;
  readonly #drains = new Map<number, Drain>();

  constructor(options: ShardDrainsOptions) {
    this.#options = options;
  }

  /** Call it after each change of ownership, with the shards that have active entities. */
  review(active: Iterable<number>): void {
    const { kind, ownership } = this.#options;
    for (const shard of new Set([...this.#drains.keys(), ...active])) {
      const owner = ownership.ownerOf(kind, shard);
      const mayWait = owner?.isHere === true && owner.isMoveVoluntary === true && ownership.isHeld;
      const known = this.#drains.get(shard);
      if (known !== undefined && !(mayWait && known.epoch === owner.epoch)) this.#cancel(shard, known);
      if (mayWait && !this.#drains.has(shard)) this.#start(shard, owner.epoch);
    }
  }

  /** Returns true while the entities of a shard that is to move have to keep running. */
  isDelayed(shard: number): boolean {
    return (this.#drains.get(shard)?.phase ?? 'done') !== 'done';
  }

  stop(): void {
    for (const { timer } of this.#drains.values()) timer?.cancel();
    this.#drains.clear();
  }

  #start(shard: number, epoch: number | undefined): void {
    const { kind, ownership } = this.#options;
    const drain: Drain = {
      epoch,
      phase: 'done',
      untilMs: 0,
      failures: 0,
      blocker: undefined,
      timer: undefined,
    };
    this.#drains.set(shard, drain);
    if (!this.#isHandling(shard, drain)) return;
    ownership.delayMove?.(kind, shard);
    this.#enter(shard, drain, 'draining', drainMaxMs);
  }

  #cancel(shard: number, drain: Drain): void {
    const { kind, ownership, entitiesOf } = this.#options;
    this.#drains.delete(shard);
    drain.timer?.cancel();
    for (const entity of entitiesOf(shard)) entity.resume();
    if (drain.phase === 'postponed') ownership.postponeMove?.(kind, shard, false);
  }

  #enter(shard: number, drain: Drain, phase: 'draining' | 'postponed', forMs: number): void {
    const { kind, ownership, runtime, entitiesOf } = this.#options;
    const isFirst = drain.phase === 'done';
    drain.phase = phase;
    drain.untilMs = runtime.monotonicMs() + forMs;
    for (const entity of entitiesOf(shard))
      if (phase === 'draining') entity.pause();
      else entity.resume();
    this.#pollLater(shard, drain);
    if (!isFirst) ownership.postponeMove?.(kind, shard, phase === 'postponed');
  }

  #pollLater(shard: number, drain: Drain): void {
    const ms = drain.phase === 'draining' ? drainPollMs : postponedPollMs;
    drain.timer = this.#options.runtime.after(ms, () => this.#poll(shard, drain));
  }

  #poll(shard: number, drain: Drain): void {
    const { kind, ownership, runtime, logger, isCongested } = this.#options;
    const isCutShort = drain.phase === 'draining' && isCongested();
    if (!this.#isHandling(shard, drain)) {
      // The ownership reports this change at once, so the entities are ended before another handler can start.
      drain.phase = 'done';
      ownership.postponeMove?.(kind, shard, false);
    } else if (runtime.monotonicMs() < drain.untilMs && !isCutShort) {
      // A handler that was running when the drain began may have started background work since.
      if (drain.phase === 'draining') drain.blocker?.retire();
      this.#pollLater(shard, drain);
    } else if (drain.phase === 'postponed') this.#enter(shard, drain, 'draining', drainMaxMs);
    else {
      const backoffMs = Math.min(backoffMaxMs, backoffMinMs * 2 ** drain.failures);
      drain.failures += 1;
      const level = drain.failures === warnAfterFailures ? 'warn' : drain.failures === 1 ? 'info' : 'debug';
      logger[level](
        { shard, entity: drain.blocker?.entityId },
        'the move of a shard is postponed until its running handlers have finished',
      );
      this.#enter(shard, drain, 'postponed', backoffMs);
    }
  }

  #isHandling(shard: number, drain: Drain): boolean {
    if (drain.blocker?.isHandling === true) return true;
    for (const entity of this.#options.entitiesOf(shard))
      if (entity.isHandling) {
        drain.blocker = entity;
        return true;
      }
    drain.blocker = undefined;
    return false;
  }
}
