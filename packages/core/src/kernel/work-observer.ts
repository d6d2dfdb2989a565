// Tells a rehearsal of `@actor/testkit` what the application's code does on a node. A log line would not do, because the
// application can log any fields too. A process in production has no observer.

import type { Runtime } from '../runtime/runtime.ts';

/** An error of the application's code. `type` and `id` name its entity or run, as far as it has one. */
export interface ObservedFailure {
  readonly type: string | undefined;
  readonly id: string | undefined;
  /** The name of the message or view. */
  readonly at?: string | undefined;
  readonly step?: string | undefined;
  readonly error: unknown;
}

/** An attempt to deliver a reminder of the application. A refusal is not a failure. */
export interface ObservedReminder {
  readonly type: string;
  readonly id: string;
  readonly name: string;
  /** The stored name of its message. */
  readonly message: string;
  readonly hasFailed: boolean;
}

/** The state of a workflow run. @experimental */
export interface ObservedRun {
  readonly type: string;
  readonly id: string;
  /** Distinguishes the runs that have had this id. */
  readonly token: string | undefined;
  /** The number of runs that this describes. It differs from 1 only for a batch, which counts its unfinished runs. */
  readonly count: number;
  readonly state: string;
  readonly step?: string | undefined;
  readonly limit?: string | undefined;
  readonly error?: { readonly code: string; readonly message: string } | undefined;
  /** The parent run, as `type/id`. */
  readonly parent?: string | undefined;
  /** The names of the messages that an open run has accepted but not read, and that its protocol lacks. */
  readonly unknownMessages?: readonly string[] | undefined;
  /** Set from the moment of the cancellation, also while the steps are being undone. */
  readonly cancellation?:
    | {
        readonly why: string;
        readonly step: string | undefined;
        /** The code of the final failure, or else its name. */
        readonly code: string | undefined;
        /** True if the run's deadline has passed, or its last event was the timeout of a wait for a message. */
        readonly isOverdue: boolean;
      }
    | undefined;
}

/** What the replay of an open run has shown. @experimental */
export interface ReplayedRun {
  /** Set if the code doesn't match the history. */
  readonly mismatch: { readonly step: string; readonly why: string } | undefined;
  /** The names of the undos that the application has given to the run's finished steps. */
  readonly undos: readonly string[];
  readonly cancel: (why: string) => Promise<unknown>;
}

export interface WorkObserver {
  onFailure(failure: ObservedFailure): void;
  onReminder(reminder: ObservedReminder): void;
  /** Called whenever the state of a run changes. */
  onRun(run: ObservedRun): void;
  /** Returns false to make the run stuck if a step has failed, whatever that step's `retry` option says. */
  mayRetry(type: string, id: string): boolean;
  /** The node waits for this before it loads or reads a key of a store. It must not reject. */
  readonly beforeRead?: ((key: string) => Promise<void>) | undefined;
}

/** The observer of each process. */
export const workObservers: WeakMap<Runtime, WorkObserver> = new WeakMap();
