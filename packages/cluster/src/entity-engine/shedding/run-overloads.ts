// Decides which asks a node rejects because workflow runs are behind. The calls of accepted runs are never
// rejected, so the node makes room for them by rejecting new runs, and the asks that compete with those
// calls.
//
// An overload starts when a caller times out while runs are behind. It is prolonged while runs wait longer
// than that caller's timeout, or while the work that it has admitted is delayed. Rejections don't prolong it,
// because the rejected callers might have been answered in time.

import type { QueueEstimate } from '@actor/core/internal';
import type { Ask } from './ask.ts';
import { Overload } from './overload.ts';
import type { WaitEstimate } from './wait-estimate.ts';
import type { EntityTypeConfig } from '../context/entity-options.ts';

export interface QueuedType {
  readonly config: EntityTypeConfig;
  /** The node's queue, as the entities of this type measure it. */
  readonly nodeQueue: WaitEstimate;
  /** The names of the types whose entities or runs have waited for a reply of this type on this node. */
  readonly callers: Set<string>;
}

/**
 * A type's queue is a bottleneck if its wait exceeds this fraction of a timeout. The fraction is small,
 * because a run waits in that queue many times.
 */
const nodeWaitFraction = 0.04;
/**
 * Limits the queue of runs for an ask that starts no run. `waitFraction` is the longest estimated wait, as a
 * fraction of the ask's timeout. It is low, because a burst of finished runs can make the queue look twice as
 * fast as it is. A queue shorter than `lengthMin` admits every ask, so that the node has work while it waits
 * for the store.
 */
const runLimit = { waitFraction: 0.3, lengthMin: 6 };
/**
 * The limit for asks that start a run. It is higher, because rejecting a start wastes the asks that prepared
 * it.
 */
const runLimitForStarts = { waitFraction: 0.4, lengthMin: 8 };
const inboxWaitFraction = 0.15;
/**
 * The cap on the timeout from which the limits are computed. With longer queues, runs would finish in bursts
 * that are too far apart to measure their rate.
 */
const timeoutMaxMs = 5_000;
/** How long runs must keep up for an overload to end. */
const quietMs = 10_000;
/** Runs keep up if neither they nor their calls have waited for this fraction of the timeout. */
const caughtUpFraction = 0.05;
/**
 * Runs and calls count as admitted by an overload if they have waited for this fraction of the time since it last
 * admitted an ask. The fraction is below 1, because they begin to wait some time after their ask. Work that the
 * overload doesn't limit, such as an import with longer timeouts, keeps being replaced and soon falls below it.
 */
const admittedFraction = 0.5;
const saturatedLoad = 0.75;

class RunOverload extends Overload {
  /** The last time at which an ask that the overload affects could join the runs or their calls. */
  lastAdmittedMs = -Infinity;

  /**
   * Returns the wait of runs or calls that prolongs the overload. An admitted burst can take longer than `quietMs`,
   * during which every ask is rejected. If the overload ended then, the node would accept every run for a whole timeout.
   */
  prolongingWaitMs(nowMs: number): number {
    const caughtUpMs = Math.min(this.timeoutMs, timeoutMaxMs) * caughtUpFraction;
    return Math.min(this.timeoutMs, Math.max(caughtUpMs, (nowMs - this.lastAdmittedMs) * admittedFraction));
  }
}

export class RunOverloads {
  readonly types: QueuedType[] = [];
  readonly #overloads = new Map<QueueEstimate, RunOverload>();
  readonly #loop: { readonly load: number } | undefined;

  /** @param loop - the recent utilization of the node's event loop, from 0 to 1 */
  constructor(loop: { readonly load: number } | undefined) {
    this.#loop = loop;
  }

  /**
   * Starts an overload only if the runs are behind, because a caller also times out while its run sleeps or
   * waits.
   */
  noteTimeout(runs: QueueEstimate, timeoutMs: number, nowMs: number): void {
    if (!hasWaited(runs, timeoutMs * inboxWaitFraction, nowMs)) return;
    const overload = this.#overloads.get(runs) ?? new RunOverload(quietMs);
    this.#overloads.set(runs, overload);
    if (!overload.affects(timeoutMs)) overload.lastAdmittedMs = nowMs;
    overload.noteTimeout(timeoutMs, nowMs);
  }

  /**
   * @param callsWaitSinceMs - the time since which calls of runs have been waiting in the inbox of the ask's
   * entity
   */
  sheds(ask: Ask, type: QueuedType, nowMs: number, callsWaitSinceMs: number = nowMs): boolean {
    const { timeoutMs, runQueue } = ask;
    const cappedMs = Math.min(timeoutMs, timeoutMaxMs);
    const inboxWaitMs = nowMs - callsWaitSinceMs;
    for (const [runs, overload] of this.#overloads) {
      // Check the inbox too: its calls may come from runs that `runs` omits, because they are remote or
      // passivated.
      const haveWaited = (waitMs: number): boolean => inboxWaitMs > waitMs || hasWaited(runs, waitMs, nowMs);
      overload.noteQueue(overload.timeoutMs > 0 && haveWaited(overload.prolongingWaitMs(nowMs)), nowMs);
      if (!overload.affects(timeoutMs)) continue;
      if (inboxWaitMs > cappedMs * inboxWaitFraction) return true;
      const { lengthMin, waitFraction } = runs === runQueue ? runLimitForStarts : runLimit;
      const isFull = runs.length >= lengthMin && runs.isLongerThan(cappedMs * waitFraction, nowMs);
      const own = runs === runQueue ? undefined : type;
      if (isFull && this.#competes(runs, own, cappedMs * nodeWaitFraction, nowMs)) return true;
      if (runs === runQueue || inboxWaitMs > 0) overload.lastAdmittedMs = nowMs;
    }
    return false;
  }

  /**
   * Returns true if shedding an ask can make the runs faster, because they share a bottleneck: the event
   * loop, or the store of a type that the runs call, directly or through other entities.
   * @param own - the ask's type, or undefined if the ask starts one of the runs
   */
  #competes(runs: QueueEstimate, own: QueuedType | undefined, waitMs: number, nowMs: number): boolean {
    const awaited = new Set(this.types.filter(({ config }) => config.hooks?.runQueue === runs));
    for (const { config } of awaited)
      for (const type of this.types) if (type.callers.has(config.name)) awaited.add(type);
    const stores = new Set([...awaited].map(storeOf));
    const isSaturated = (this.#loop?.load ?? 0) > saturatedLoad;
    const isLong = (type: QueuedType): boolean => type.nodeQueue.isLongerThan(waitMs, nowMs);
    if (own === undefined)
      return isSaturated || this.types.some((one) => stores.has(storeOf(one)) && isLong(one));
    return stores.has(storeOf(own)) ? isSaturated || isLong(own) : isSaturated && isLong(own);
  }
}

const storeOf = ({ config }: QueuedType): object | string => config.store?.group ?? config.store ?? config;

const hasWaited = (runs: QueueEstimate, waitMs: number, nowMs: number): boolean =>
  runs.length >= runLimit.lengthMin && runs.meanAgeMs(nowMs) >= waitMs;
