// Observes one call of a non-strict run's workflow function through stack traces.

import { captureCallSites } from '../replay/race-detection.ts';
import type { Replay, Step } from '../replay/replay.ts';
import type { RunHooks } from '../replay/run-hooks.ts';
import type { PromiseSubscriberObserver, SettleCallback } from '../replay/run-promise.ts';
import type { HistoryEntry } from '../contract/status.ts';
import { awaitWorkflowFunction } from './awaiters.ts';
import type { DetachedBranches } from './detached-branches.ts';
import type { VersionRead, VersionReader } from './version-reads.ts';

/** The place in the workflow function from which a step was requested. */
interface StepOrigin {
  readonly calledFrom: readonly NodeJS.CallSite[];
  /** The last read of `run.version` before the request. */
  readonly versionRead: VersionRead | undefined;
}

const stackFramesMax = 32;

const originsByStep = new WeakMap<Step, StepOrigin>();

/** Returns the origin of a step. It is only recorded after a retry. */
export const originOf = (step: Step): StepOrigin | undefined => originsByStep.get(step);

export class CallObserver implements RunHooks {
  readonly #replay: Replay;
  readonly #versionReader: VersionReader | undefined;
  readonly #branches: DetachedBranches | undefined;
  #lastVersionRead: VersionRead | undefined;

  /**
   * @param versionReader - Supplies `run.version` if more steps ran between a failure and `retry()`. Each
   * step then records its call stack too, which is slow.
   * @param branches - Detects messages that go to a branch which the function is not awaiting.
   */
  constructor(replay: Replay, versionReader: VersionReader | undefined, branches?: DetachedBranches) {
    this.#replay = replay;
    this.#versionReader = versionReader;
    this.#branches = branches;
  }

  callFunction(body: () => unknown): Promise<unknown> {
    return awaitWorkflowFunction(body);
  }

  readVersion(): number {
    if (this.#versionReader === undefined) return this.#replay.version;
    const sites = captureCallSites(stackFramesMax + 1).slice(1);
    this.#lastVersionRead = { sites, version: this.#versionReader(sites, this.#replay.version) };
    return this.#lastVersionRead.version;
  }

  onRequest(step: Step, resolve: SettleCallback): PromiseSubscriberObserver | undefined {
    if (this.#versionReader !== undefined) {
      const calledFrom = captureCallSites(stackFramesMax + 1).slice(1);
      originsByStep.set(step, { calledFrom, versionRead: this.#lastVersionRead });
    }
    return this.#branches?.track(step, resolve);
  }

  deliver(step: Step, entry: HistoryEntry, settle: () => void): void {
    if (this.#branches === undefined) settle();
    else this.#branches.deliver(step, entry, settle);
  }
}
