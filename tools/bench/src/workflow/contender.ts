// The interfaces that contenders implement in the workflow benchmark. Steps and jobs do no work, so only the
// cost of persistence is measured.

/** The connection pool size of each contender. */
export const connectionsMax = 10;
export const stepsOfRun = 10;
/** The number of concurrent senders of single jobs. */
export const senders = 32;
/** The cluster-wide concurrency limit for limited jobs. */
export const atOnce = 20;
/** The number of jobs that a worker runs concurrently, which is our default for `stepsMax`. */
export const concurrency = 100;

export interface Runs {
  /**
   * Runs a workflow whose steps each add one to the previous result. Resolves when its completion is
   * persisted.
   */
  run(from: number): Promise<number>;
  stop(): Promise<void>;
}

export interface JobOptions {
  readonly isLimited: boolean;
  /** False if single jobs need no ids of their own, so that our contender uses `enqueue` on a batched workflow. The others ignore it. */
  readonly hasOwnId?: boolean | undefined;
  /** The body of each job. */
  readonly work: (number: number) => void;
}

export interface Jobs {
  /** Enqueues the jobs, and resolves when all are persisted. */
  enqueue(numbers: readonly number[]): Promise<unknown>;
  /** Returns true if the completion of every started job is persisted. */
  areDone(): Promise<boolean>;
  /**
   * Starts to delete the finished jobs, unless completing a job has already deleted it. The first of them was
   * enqueued `ageMs` ago.
   */
  startDeletion?(ageMs: number): Promise<unknown> | void;
  /** Returns true if no job is stored any more. */
  areDeleted(): Promise<boolean>;
  stop(): Promise<void>;
}
