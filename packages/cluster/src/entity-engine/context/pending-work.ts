// Describes the work that the cluster holds for a subject, and the scans that find and erase it.

/**
 * A run, or something that waits to be handled, which was given a `subject`. `type` and `id` name the run, the queue, the
 * entity that has the reminder, or the receiver of the message.
 */
export type PendingWork = { readonly type: string; readonly id: string } & (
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

/** The argument of a {@link WorkScan}. @experimental */
export interface WorkScanRequest {
  readonly subject: string;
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
 * Reads one bounded page of a subject's work, for the whole cluster. It must be safe to repeat on any node that hosts the
 * type, and must reject if it can't reach all that the page covers.
 * @experimental
 */
export type WorkScan = (request: WorkScanRequest) => Promise<WorkPage>;

/**
 * `inputs` is for work that starts runs, and `parents` for runs whose cancellation needs other runs. @experimental
 */
export type HookStage = 'inputs' | 'parents' | 'runs';
