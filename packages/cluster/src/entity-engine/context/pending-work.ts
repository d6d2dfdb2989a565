// Describes the work that the cluster holds, and the scans that find it by its subject or because it has failed.

/**
 * A run, or something that waits to be handled, which was given a `subject`. `type` and `id` name the run, the queue, the
 * entity that has the reminder, or the receiver of the message.
 */
export type PendingWork = {
  readonly type: string;
  readonly id: string;
  /** Present only in a list of failed work. @experimental */
  readonly failure?: WorkFailure | undefined;
} & (
  | {
      /** A workflow run or a schedule. A run that has ended is listed for as long as it is retained. */
      readonly kind: 'run';
      readonly state: string;
    }
  | {
      /** The subject's inputs in one queue of `oneAtATime` or `debounce`, including that of the current run. */
      readonly kind: 'inputs';
      readonly count: number;
    }
  | { readonly kind: 'reminder' | 'message' | 'dead-letter'; readonly name: string }
);

/** Why work has failed, and what identifies it in a request to retry or discard it. @experimental */
export interface WorkFailure {
  /** Undefined if an `inspect` option hides it. */
  readonly error?: string | undefined;
  /** When the reminder was due, the message failed, or the run became stuck. Unknown for an input. */
  readonly sinceMs?: number | undefined;
  /** A reminder's occurrence, a dead letter's id, or an input's run id. A run has none. */
  readonly key?: string | undefined;
  /** The store of a dead letter, and its sender as `type/id`. */
  readonly store?: string | undefined;
  readonly sender?: string | undefined;
  /** The start of a dead letter's payload, as JSON. It is hidden together with `error`. */
  readonly payload?: string | undefined;
}

/** The argument of a {@link WorkScan}. @experimental */
export interface WorkScanRequest {
  /** Undefined selects the work of all subjects and of none. It is allowed only with `isFailed`. */
  readonly subject: string | undefined;
  /** True selects only failed work, each item with its `failure`. It never comes with `erases`. */
  readonly isFailed: boolean;
  /** The `next` field of the previous page. */
  readonly after: string | undefined;
  /** True if the scan must also erase what it finds. */
  readonly erases: boolean;
  /** The timeout of each call that the scan makes. */
  readonly timeoutMs: number;
}

/** @experimental */
export interface WorkPage {
  readonly items: readonly PendingWork[];
  /** The cursor of the next page, or undefined on the last. Even an empty page may have one. */
  readonly next?: string | undefined;
}

/**
 * Reads one bounded page of work, for the whole cluster. It must be safe to repeat on any node that hosts the
 * type, and must reject if it can't reach all that the page covers.
 * @experimental
 */
export type WorkScan = (request: WorkScanRequest) => Promise<WorkPage>;

/**
 * `inputs` is for work that starts runs, and `parents` for runs whose cancellation needs other runs. @experimental
 */
export type HookStage = 'inputs' | 'parents' | 'runs';
