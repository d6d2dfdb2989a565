// Passivates the entities of one type that have been idle for `passivateAfterMs`. One timer scans them all, a
// subset of the shards in each step.

import type { Runtime, Timer } from '@actor/core';
import { type DueWork, timeSkippings } from '@actor/core/internal';
import type { ShardSet } from '../shards/shard-set.ts';
import type { Activation } from './activation.ts';

/** The number of times that each entity is checked for idleness within `passivateAfterMs`. */
const idleScansPerTimeout = 4;
/**
 * The maximum number of steps into which a scan for idle entities is split, so that a node with very many
 * entities isn't blocked by one long scan. Steps are at least `idleScanStepMinMs` apart.
 */
const idleScanStepsMax = 64;
const idleScanStepMinMs = 1_000;

export class IdleScan {
  readonly #runtime: Runtime;
  readonly #shards: ShardSet<Activation>;
  #passivateAfterMs: number;
  #timer: Timer | undefined;

  /** Starts the scan. */
  constructor(runtime: Runtime, shards: ShardSet<Activation>, passivateAfterMs: number) {
    this.#runtime = runtime;
    this.#shards = shards;
    this.#passivateAfterMs = passivateAfterMs;
    this.#scheduleStep();
    timeSkippings.get(runtime)?.sources.add(this);
  }

  get isEnabled(): boolean {
    return this.#passivateAfterMs !== Infinity;
  }

  setPassivateAfterMs(passivateAfterMs: number): void {
    if (passivateAfterMs === this.#passivateAfterMs) return;
    this.#passivateAfterMs = passivateAfterMs;
    this.#timer?.cancel();
    this.#scheduleStep();
  }

  stop(): void {
    this.#timer?.cancel();
    timeSkippings.get(this.#runtime)?.sources.delete(this);
  }

  /** Returns the times by which a scan has passivated the first and the last entity. A test uses them to skip time. */
  listDueWork(): readonly DueWork[] {
    let [firstMs, lastMs] = [Infinity, -Infinity];
    for (const { activations } of this.#shards.all())
      for (const { isBusy, lastUsedMs } of activations.values())
        if (!isBusy) [firstMs, lastMs] = [Math.min(firstMs, lastUsedMs), Math.max(lastMs, lastUsedMs)];
    const afterMs = this.#passivateAfterMs * (1 + 1 / idleScansPerTimeout) - this.#runtime.monotonicMs();
    return [firstMs + afterMs, lastMs + afterMs]
      .filter((inMs) => inMs > 0 && inMs < Infinity)
      .map((inMs) => ({ name: 'a passivation', kind: 'passivation', dueMs: this.#runtime.wallMs() + inMs }));
  }

  onSkipped(ms: number): void {
    const nowMs = this.#runtime.monotonicMs();
    for (const { activations } of this.#shards.all())
      for (const activation of activations.values()) {
        activation.lastUsedMs -= ms;
        this.#check(activation, nowMs);
      }
  }

  #check(activation: Activation, nowMs: number): void {
    if (activation.isBusy) activation.lastUsedMs = nowMs;
    else if (nowMs - activation.lastUsedMs >= this.#passivateAfterMs) activation.end({ kind: 'passivated' });
  }

  #scheduleStep(part = 0): void {
    const [runtime, passivateAfterMs] = [this.#runtime, this.#passivateAfterMs];
    if (passivateAfterMs === Infinity) return;
    const everyMs = passivateAfterMs / idleScansPerTimeout;
    const parts = Math.max(1, Math.min(idleScanStepsMax, Math.floor(everyMs / idleScanStepMinMs)));
    this.#timer = runtime.after(everyMs / parts, () => {
      const nowMs = runtime.monotonicMs();
      for (const { number, activations } of this.#shards.all()) {
        if (number % parts !== part) continue;
        for (const activation of activations.values()) this.#check(activation, nowMs);
      }
      this.#scheduleStep((part + 1) % parts);
    });
  }
}
