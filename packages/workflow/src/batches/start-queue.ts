// Calls the workflow functions of a batch's runs, and starts their first steps one after another.
//
// The functions are called in groups. The steps that they request are stored in one write, and start only
// after that write. A function that awaits an ordinary promise joins a later write.
//
// Such a function may be waiting for the function of another run, for example through a semaphore. So a run
// whose function has been called never waits for it: the queue skips it, gives up its batch permit when it
// has no step to start, and needs its call permit only to call more functions.

import { pause } from '@actor/core/plugin';
import type { Permit } from '../worker/priority-semaphore.ts';
import type { WorkflowHost } from '../worker/workflow-node.ts';
import type { FirstAttempt } from './first-attempt.ts';

export interface StartQueueOptions {
  readonly host: WorkflowHost;
  readonly runCount: number;
  /** Returns true if the run is unfinished and is not leaving the batch. */
  readonly isUntried: (at: number) => boolean;
  /** Calls the workflow function of a run. */
  readonly call: (at: number) => FirstAttempt;
  /** Resolves when the batch and the first steps of these runs are stored, or when the write has failed. */
  readonly record: (attempts: ReadonlyMap<number, FirstAttempt>) => Promise<void>;
  /** Executes a run. Resolves with its step's priority once the step has started, or with 0 if it won't. */
  readonly start: (at: number, attempt: FirstAttempt) => Promise<number>;
}

/**
 * How long a batch may start runs without yielding to the event loop. Yielding lets I/O proceed, and lets the
 * node check that it still owns the batch.
 */
const yieldToEventLoopAfterMs = 10;
/**
 * The minimum number of runs whose first steps a batch records in one write. The usual number is `stepsMax`.
 * Larger groups need fewer writes. Smaller groups leave fewer runs that count as started after a crash.
 */
const groupSizeMin = 10;
/** The call permits bound the calls in memory, but a few slow functions must not keep other batches from theirs. */
const idleFractionWithoutPermit = 0.1;

export class StartQueue {
  readonly #options: StartQueueOptions;
  readonly #groupSize: number;
  /** The runs whose functions are awaiting an ordinary promise, by index. */
  readonly #idle = new Map<number, FirstAttempt>();
  /** The runs that are waiting for the next write. */
  readonly #unrecorded = new Map<number, FirstAttempt>();
  /** The runs that are waiting for their turn to start. */
  readonly #recorded = new Map<number, FirstAttempt>();
  /** The index of the first run whose function has not been called. */
  #nextIndex = 0;
  /** The priority of the latest step, with which the queue waits for permits. */
  #priority: number | undefined;
  #batchPermit: Permit | undefined;
  #callPermit: Permit | undefined;
  #hasCallPermit = false;
  #isStopped = false;
  #timeSliceEndMs = 0;
  #wake: (() => void) | undefined;

  constructor(options: StartQueueOptions) {
    this.#options = options;
    this.#groupSize = Math.max(groupSizeMin, options.host.stepPermits.permitsMax);
  }

  /** Resolves when every run has started or left, or the queue has stopped. */
  async run(): Promise<void> {
    const { host, runCount } = this.#options;
    if (!this.#isStopped) this.#requestCallPermit();
    this.#beginTimeSlice();
    while (!this.#isStopped) {
      // The first run needs no permit, because its step determines the priority of the batch.
      const mayCall = this.#hasCallPermit || this.#nextIndex === 0;
      if (this.#recorded.size > 0) await this.#startNextRun();
      else if (this.#unrecorded.size > 0) await this.#recordGroup();
      else if (this.#nextIndex < runCount && mayCall) await this.#callGroup();
      else if (this.#nextIndex < runCount || this.#idle.size > 0) {
        this.#batchPermit?.release();
        this.#batchPermit = undefined;
        if (this.#nextIndex === runCount && this.#idle.size <= runCount * idleFractionWithoutPermit)
          this.#callPermit?.release();
        await new Promise<void>((resolve) => (this.#wake = resolve));
        await new Promise<void>((resolve) => host.node.afterMicrotasks(resolve));
      } else this.stop();
    }
  }

  /** Stops starting runs, and abandons the calls of the runs that have not started. */
  stop(): void {
    this.#isStopped = true;
    this.#batchPermit?.release();
    this.#callPermit?.release();
    for (const attempt of this.#idle.values()) attempt.withdraw();
    for (const runs of [this.#idle, this.#unrecorded, this.#recorded]) runs.clear();
    this.#wake?.();
  }

  /** Abandons the call of a run that is leaving the batch. */
  remove(at: number): void {
    this.#idle.get(at)?.withdraw();
    for (const runs of [this.#idle, this.#unrecorded, this.#recorded]) runs.delete(at);
  }

  /** Returns true if the run is waiting in this queue, and another node could take it over. */
  isMovable(at: number): boolean {
    return at >= this.#nextIndex ? this.#options.isUntried(at) : this.#recorded.get(at)?.isMovable === true;
  }

  #requestCallPermit(): void {
    this.#callPermit?.release();
    const permit = (this.#callPermit = this.#options.host.callPermits.acquire(this.#priority));
    this.#hasCallPermit = permit.granted === undefined;
    void permit.granted?.then(() => {
      this.#hasCallPermit ||= permit === this.#callPermit;
      this.#wake?.();
    });
  }

  async #callGroup(): Promise<void> {
    const { host, runCount, isUntried, call } = this.#options;
    const endIndex = Math.min(this.#nextIndex + (this.#hasCallPermit ? this.#groupSize : 1), runCount);
    while (this.#nextIndex < endIndex) {
      if (this.#isTimeSliceOver) await this.#yieldToEventLoop();
      if (this.#isStopped) return;
      const at = this.#nextIndex++;
      if (isUntried(at)) this.#add(at, call(at));
    }
    if (this.#idle.size > 0) await new Promise<void>((resolve) => host.node.afterMicrotasks(resolve));
    await this.#recordGroup();
  }

  #add(at: number, attempt: FirstAttempt): void {
    if (!attempt.isIdle) return void this.#unrecorded.set(at, attempt);
    this.#idle.set(at, attempt);
    void attempt.waitWhileIdle().then(() => {
      if (this.#idle.delete(at)) this.#unrecorded.set(at, attempt);
      this.#wake?.();
    });
  }

  async #recordGroup(): Promise<void> {
    const group = new Map([...this.#unrecorded].slice(0, this.#groupSize));
    await this.#options.record(group);
    for (const [at, attempt] of group) if (this.#unrecorded.delete(at)) this.#recorded.set(at, attempt);
    this.#beginTimeSlice();
  }

  /**
   * Resolves when the next run's step has started. So if the node is at its limit of concurrent steps
   * (`stepsMax`), only one run of each batch is waiting for a step permit.
   */
  async #startNextRun(): Promise<void> {
    const { host, start } = this.#options;
    if (this.#priority !== undefined && this.#batchPermit === undefined)
      await (this.#batchPermit = host.batchPermits.acquire(this.#priority)).granted;
    if (this.#isTimeSliceOver) await this.#yieldToEventLoop();
    const [next] = this.#recorded;
    if (next === undefined) return;
    this.#recorded.delete(next[0]);
    this.#priority = await start(...next);
    if (!this.#hasCallPermit && this.#priority !== 0 && !this.#isStopped) this.#requestCallPermit();
  }

  get #isTimeSliceOver(): boolean {
    return this.#options.host.node.runtime.monotonicMs() > this.#timeSliceEndMs;
  }

  #beginTimeSlice(): void {
    this.#timeSliceEndMs = this.#options.host.node.runtime.monotonicMs() + yieldToEventLoopAfterMs;
  }

  async #yieldToEventLoop(): Promise<void> {
    await pause(this.#options.host.node.runtime, 0);
    this.#beginTimeSlice();
  }
}
