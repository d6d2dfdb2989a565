// Paces the background work on an index, so that the application's calls come first. That work starts during a deploy,
// when the nodes also take over each other's shards, load entities again and run code that V8 has not compiled yet.

import { hash } from 'node:crypto';
import { pause } from '@actor/core/plugin';
import { loadBetween, readClocks } from '../../clustering/load/utilization.ts';
import type { EngineContext } from '../context/engine-context.ts';

/** The event loop utilization from which a node has no time for a build. */
const busyLoad = 0.8;
/** The same while the cluster recovers from a change of its members, and needs its spare time to catch up. */
const recoveringBusyLoad = 0.4;
/** For how long a cluster recovers. It is longer than the time between two restarts of a rolling deploy. */
const recoveryMs = 60_000;
/** The longest pause as a multiple of the step, so that a build also ends on a node that is always busy. */
const pausesPerStepMax = 20;
/** The longest pause, which is shorter than a claim on the build. */
const pauseMaxMs = 5_000;

type Context = Pick<EngineContext, 'runtime' | 'members'>;

export class BuildPacer {
  readonly #context: Context;
  #members = { description: '', sinceMs: 0 };

  constructor(context: Context) {
    this.#context = context;
  }

  /** Returns a text that changes whenever a node joins, restarts or leaves. The pacer notices a change only here. */
  describeMembers(): string {
    const { runtime, members } = this.#context;
    const names = members().map(({ nodeId, incarnation }) => `${nodeId} ${incarnation}`);
    const description = hash('sha256', names.toSorted().join(), 'hex').slice(0, 16);
    if (description !== this.#members.description)
      this.#members = { description, sinceMs: runtime.monotonicMs() };
    return description;
  }

  /**
   * Pauses for as long as the step took, and repeats that while other work keeps the event loop busy.
   * @param isAwaited - true if queries need the work, which then doesn't wait for the cluster to recover
   */
  async pauseAfterStep(stepMs: number, signal: AbortSignal, isAwaited = false): Promise<void> {
    const { runtime } = this.#context;
    this.describeMembers();
    const nowMs = runtime.monotonicMs();
    const isRecovering = nowMs - this.#members.sinceMs < recoveryMs;
    const loadMax = isRecovering && !isAwaited ? recoveringBusyLoad : busyLoad;
    const endMs = nowMs + Math.min(pausesPerStepMax * stepMs, pauseMaxMs);
    while (runtime.monotonicMs() < endMs && !signal.aborted) {
      const start = readClocks(runtime);
      await pause(runtime, Math.min(stepMs, endMs - start.atMs), signal);
      if (loadBetween(start, readClocks(runtime)) <= loadMax) return;
    }
  }
}
