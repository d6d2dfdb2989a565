// What the runs of a bulk call store and pass to each other, and the sizes of their waves.

import type { AskSpec } from '@actor/core';
import type { Fields } from './match-check.ts';

/** The progress and the result of a bulk call. */
export interface BulkProgress {
  /** The number of entities that matched at the start. */
  readonly total: number;
  /** The number of entities that have handled the ask. */
  readonly called: number;
  /** The number of entities that no longer matched when they were called. */
  readonly skipped: number;
  /** The number of entities that refused the ask. */
  readonly refused: number;
}

/** The argument of the `check` function of {@link callEveryMatch}. */
export interface WaveCheck {
  /** The id of the run. */
  readonly id: string;
  /** The run's query. */
  readonly where: Readonly<Record<string, unknown>>;
  /** The payload of the run's ask. */
  readonly payload: unknown;
  /** The counts of the waves so far. */
  readonly progress: BulkProgress;
  /** Aborts when the check times out or the run is cancelled. */
  readonly signal: AbortSignal;
}

/** The options with which a run has started. A deploy doesn't change them, so that each replay takes the same steps. */
export interface Plan {
  readonly call: string;
  readonly undo?: string | undefined;
  readonly waveSize: number;
  readonly waveSizes?: readonly number[] | undefined;
  readonly hasCheck?: boolean;
  readonly pauseMs: number;
  readonly refusalsMax: number;
  readonly keepMs: number;
  readonly runId?: string;
  readonly startedBy?: string | undefined;
  readonly label?: string | undefined;
  /** Only a stored plan has it, if its run recounts a total. */
  readonly isRecount?: boolean;
}

export type Outcome = BulkProgress & { readonly after?: string | undefined };
type Request = { readonly where: Fields; readonly payload?: unknown };
export type Job = Request & { readonly plan: Plan };
type Position = { readonly progress: Outcome; readonly wavesLeft: number };
export type CallPass = Job & Position & { readonly undoId?: string };
export type UndoPass = { readonly undoId: string; readonly progress?: BulkProgress };
export type Input =
  | Request
  | { readonly waves: Position & { readonly undoId: string } }
  | { readonly undoPass: UndoPass }
  // The schema rejects this input, so only `run.again` can pass it.
  | { readonly callPass: CallPass };
export type WaveMessages = { run: AskSpec<Input, Outcome> };

/** Returns how many entities the next round calls, and whether it starts a wave. */
export function nextRound(
  { waveSize, waveSizes = [] }: Plan,
  progress: BulkProgress,
): { limit: number; startsWave: boolean } {
  let position = progress.called + progress.skipped + progress.refused;
  for (const [at, size] of waveSizes.entries()) {
    if (at === waveSizes.length - 1) position %= size;
    if (position < size) return { limit: Math.min(waveSize, size - position), startsWave: position === 0 };
    position -= size;
  }
  return { limit: waveSize, startsWave: true };
}
