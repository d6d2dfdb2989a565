// The size limits of the history of one round. (A workflow run starts a new round with each
// `run.again`.) The run's own stored state holds up to `inlineMaxBytes` of the history. Beyond that, step
// results move to history pages, which are separate entities: see runs/pages.ts.

import type { Protocol } from '@actor/core';
import type { HistoryEntry } from '../contract/status.ts';
import { WorkflowError } from '../contract/workflow-error.ts';
import { serializedByteLength } from './values.ts';

export interface HistoryBounds {
  readonly historyMaxBytes: number;
  readonly historyMaxSteps: number;
  readonly resultMaxBytes: number;
  /**
   * The maximum size of the history within the run's own state. The rest of the state is reserved for
   * messages, replies and the result.
   */
  readonly inlineMaxBytes: number;
  /** The asks of the workflow's protocol, which have a budget of their own: see ask-budget.ts. */
  readonly askNames: readonly string[];
}

export type BoundsOptions = {
  readonly [K in Exclude<keyof HistoryBounds, 'inlineMaxBytes' | 'askNames'>]?: number | undefined;
};

/** Limits that are never reached, for a replay that adds no history entries. */
export const infiniteHistoryBounds: HistoryBounds = {
  historyMaxBytes: Infinity,
  historyMaxSteps: Infinity,
  resultMaxBytes: Infinity,
  inlineMaxBytes: Infinity,
  askNames: [],
};

/**
 * Returns the bounds for a store. The defaults grow with the store's value limit, and are never lower than
 * for a limit of 1,000,000 bytes.
 */
export function resolveHistoryBounds(
  valueMaxBytes: number,
  options: BoundsOptions,
  { methods }: Protocol,
): HistoryBounds {
  const inlineMaxBytes = Math.floor(Math.max(1_000_000, Math.min(valueMaxBytes, 2 ** 27)) / 2);
  return {
    inlineMaxBytes,
    askNames: [...methods.values()].flatMap(({ kind, name }) =>
      kind === 'ask' && name !== 'run' ? name : [],
    ),
    historyMaxBytes: options.historyMaxBytes ?? Math.max(4_000_000, inlineMaxBytes),
    historyMaxSteps: options.historyMaxSteps ?? Math.min(10_000, Math.floor(inlineMaxBytes / 500)),
    resultMaxBytes: Math.min(options.resultMaxBytes ?? Math.floor(inlineMaxBytes / 5), inlineMaxBytes),
  };
}

/** The estimated size of an entry, excluding its name and value. */
export const entryOverheadBytes = 80;
const pagedValueMinBytes = 100;

export const estimateEntryBytes = ({ name, value, child, sentBy }: HistoryEntry): number =>
  entryOverheadBytes +
  name.length +
  serializedByteLength(value) +
  serializedByteLength(sentBy) +
  serializedByteLength(child?.workflow) +
  serializedByteLength(child?.id);

/** Returns how many bytes of a history entry can be moved to a history page. Small values are never moved. */
export function bytesMovableToPage({ kind, is, value }: HistoryEntry, movesFailures = false): number {
  const isMovable = is === 'done' || (is === 'failed' && movesFailures);
  const bytes =
    isMovable && (kind === 'step' || kind === 'call' || kind === 'until') ? serializedByteLength(value) : 0;
  return bytes < pagedValueMinBytes ? 0 : bytes;
}

export const historyTooLargeError = (bytes: number, maxBytes: number, option: string): WorkflowError =>
  new WorkflowError(
    'WORKFLOW_TOO_LARGE',
    `The history of a round is limited to ${maxBytes} bytes, and has ${bytes}. Check run.usage and start a new round ` +
      `with run.again(), use children, or raise ${option}.`,
  );
