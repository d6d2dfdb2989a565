// Decides what a run does while the store fails its writes. The cluster repeats a failed write for as long as a reload
// would repeat a step, or count one as interrupted that has not started. A request that waited for that write
// would block the mailbox, and its caller would get a timeout instead of the store's error. So once the outage looks
// lasting, the run is stalled, and such requests fail at once.

import { ActorError, isActorError, type Logger, type Runtime, storeFailureOf } from '@actor/core';
import { isStoreFull, storeDetails, type WriteRepeater } from '@actor/core/internal';
import { messageOf } from '@actor/core/plugin';

/** How long requests wait for a write that is being repeated. That covers a restart of the store. */
const requestWaitMaxMs = 60_000;

interface WritingRun {
  readonly log: Logger;
  /** True if a step is running, or has an outcome that is not stored. */
  readonly wouldRepeatStep: boolean;
  /** True if a step is about to start, so that a write may hold its start record. */
  readonly isStartingStep: boolean;
  /** True if the run is waiting for a write of its history. */
  readonly isWriting: boolean;
  /** True if the run has been asked to move or stop, even if a running step has postponed that. */
  readonly isStopRequested: boolean;
  /** Makes the steps that have not started release their permits and slots. They start after the write. */
  withdrawWaitingSteps(): void;
}

const isUnconfirmed = (error: unknown): boolean =>
  storeDetails(error).isStoreOutage === true && (!isActorError(error) || error.outcome === 'unknown');

export class WriteStall implements WriteRepeater {
  readonly #run: WritingRun;
  readonly #runtime: Runtime;
  readonly #pendingRejections = new Set<(error: ActorError) => void>();
  #error: ActorError | undefined;
  #failingSinceMs: number | undefined;
  /** Created on first use, because most runs never see a failed write. */
  #abortController: AbortController | undefined;
  #isClosed = false;
  #isReloadDue = false;

  constructor(run: WritingRun, runtime: Runtime) {
    this.#run = run;
    this.#runtime = runtime;
  }

  get isStalled(): boolean {
    return this.#error !== undefined;
  }

  /** True once the cluster has given up the run's write. A step that started now would be cut off. */
  get isReloadDue(): boolean {
    return this.#isReloadDue;
  }

  get stopped(): AbortSignal {
    return (this.#abortController ??= new AbortController()).signal;
  }

  mustRepeat(error: unknown): boolean {
    const run = this.#run;
    const mayHaveStoredStart =
      run.isWriting && run.isStartingStep && !run.isStopRequested && isUnconfirmed(error);
    const mustRepeat = !this.#isClosed && (run.wouldRepeatStep || mayHaveStoredStart);
    if (!run.isWriting) return mustRepeat;
    this.#isReloadDue = !mustRepeat;
    if (!mustRepeat) return false;
    // Other runs must not wait for this write.
    run.withdrawWaitingSteps();
    const nowMs = this.#runtime.monotonicMs();
    // The store itself logs that it is full.
    if (this.#failingSinceMs === undefined && !isStoreFull(error))
      run.log.warn({ err: error }, 'failed to store a run; the write is repeated so that no step runs twice');
    const failingMs = nowMs - (this.#failingSinceMs ??= nowMs);
    if (failingMs >= requestWaitMaxMs || run.isStopRequested || storeFailureOf(error) === 'full')
      this.#stall(error);
    return true;
  }

  /** Records that the run's write has succeeded. */
  end(): void {
    this.#error = this.#failingSinceMs = undefined;
    this.#isReloadDue = false;
  }

  /** Ends the repeats, because the run has stopped. */
  close(): void {
    this.#isClosed = true;
    this.#abortController?.abort();
  }

  /** Returns a promise that settles like `request`, or rejects as soon as the run stalls. */
  rejectIfStalled<T>(request: Promise<T>): Promise<T> {
    return new Promise((resolve, reject) => {
      const settle = (done: () => void): void => {
        this.#pendingRejections.delete(reject);
        done();
      };
      request.then(
        (answer) => settle(() => resolve(answer)),
        (error: unknown) => settle(() => reject(error)),
      );
      if (this.#error === undefined) this.#pendingRejections.add(reject);
      else reject(this.#error);
    });
  }

  /** Rejects the waiting requests. Their changes may still be written later, so the outcome is unknown. */
  #stall(cause: unknown): void {
    const code = isActorError(cause) ? cause.code : 'ACTOR_STORAGE_UNAVAILABLE';
    const details = { ...storeDetails(cause) };
    this.#error = new ActorError(code, messageOf(cause), { cause, details, outcome: 'unknown' });
    for (const reject of this.#pendingRejections) reject(this.#error);
    this.#pendingRejections.clear();
  }
}
