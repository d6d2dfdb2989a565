// Applies an action to a fixed list of failed work, for the console and the CLI. Each item is
// attempted at most once, so one that fails again during the action is left for the operator.

import { formatCount } from './format.ts';
import { groupBy } from './group-by.ts';

export interface BulkOptions {
  /** Aborts the bulk action. Requests in flight still finish. */
  readonly signal: AbortSignal;
  /** Returns the message to report for an error that a request threw. */
  readonly describeError: (error: unknown) => string;
  /** Returns true if the request that threw this error may have been applied. */
  readonly isOutcomeUnknown?: (error: unknown) => boolean;
  readonly onProgress?: (finished: number) => void;
}

interface Labelled {
  /** Replaces the usual word for the result in a summary, if that word would claim too much. */
  readonly label?: string | undefined;
}

export const unknownOutcomeLabel = 'with an unknown outcome';

export interface FailedResult extends Labelled {
  readonly is: 'failed';
  readonly why: string;
  /** True if the receiver itself rejected the request, so sending it again does not help. */
  readonly isRefusal: boolean;
}

type Outcome = 'applied' | 'skipped' | 'failed' | 'unconfirmed';
type Outcomes = readonly (Labelled & { readonly id: string; readonly is: Outcome })[];

/**
 * The number of requests that a bulk action keeps in flight. It stays below the six connections that a
 * browser opens to one host, and the 32 console requests that a node handles at a time.
 */
const bulkConcurrency = 4;
/**
 * The number of consecutive errors after which a bulk action gives up. That many errors usually mean that the
 * endpoint is down or that a permission is missing.
 */
const consecutiveErrorsMax = 20;

/**
 * Calls `apply` for each id, and returns the results in the order of the ids. Never rejects. If the action stops
 * early, the remaining ids are reported as failed.
 * @param groups - The ids of one group are processed one after another, and different groups concurrently.
 */
export async function applyToEach<Result extends { readonly is: Outcome }>(
  groups: readonly (readonly string[])[],
  apply: (id: string) => Promise<Result>,
  { signal, describeError, isOutcomeUnknown, onProgress }: BulkOptions,
): Promise<readonly ((Result | FailedResult) & { readonly id: string })[]> {
  const results = new Map<string, Result | FailedResult>();
  const queue = groups.values();
  let consecutiveErrors = 0;
  let hasGivenUp = false;
  const runWorker = async (): Promise<void> => {
    for (const group of queue)
      for (const id of group) {
        if (signal.aborted || hasGivenUp) return;
        try {
          results.set(id, await apply(id));
          consecutiveErrors = 0;
        } catch (error) {
          const label = isOutcomeUnknown?.(error) === true ? unknownOutcomeLabel : undefined;
          results.set(id, { is: 'failed', why: describeError(error), isRefusal: false, label });
          consecutiveErrors += 1;
          hasGivenUp ||= consecutiveErrors >= consecutiveErrorsMax;
        }
        onProgress?.(results.size);
      }
  };
  await Promise.all(Array.from({ length: bulkConcurrency }, runWorker));
  const why = `Not attempted: ${signal.aborted ? 'the action was stopped' : `${consecutiveErrorsMax} requests in a row failed`}.`;
  const notAttempted: FailedResult = { is: 'failed', why, isRefusal: false, label: 'not attempted' };
  return groups.flat().map((id) => ({ id, ...(results.get(id) ?? notAttempted) }));
}

export const idsWithResult = (results: Outcomes, is: Outcome): readonly string[] =>
  results.filter((result) => result.is === is).map(({ id }) => id);

const pastTense = { retry: 'retried', cancel: 'cancelled', discard: 'discarded' } as const;

/** Returns a summary such as `118 retried, 1 failed, 1 waiting for confirmation.` */
export function summarizeResults(results: Outcomes, action: keyof typeof pastTense): string {
  const labels = {
    applied: pastTense[action],
    skipped: 'skipped',
    failed: 'failed',
    unconfirmed: 'waiting for confirmation',
  };
  const sorted = Object.keys(labels).flatMap((outcome) => results.filter(({ is }) => is === outcome));
  const groups = new Map<string, Outcomes>([
    [labels.applied, []],
    ...groupBy(sorted, ({ is, label }) => label ?? labels[is]),
  ]);
  return `${Array.from(groups, ([label, { length }]) => `${formatCount(length)} ${label}`).join(', ')}.`;
}
