// The ids of batches, their runs and enqueued jobs. The id of a batch's run contains the id of its batch:
// `digest/batch-3/17` is the run at index 17 of `digest/batch-3`.

import type { Runtime } from '@actor/core';

/** The batch and the index at which a run is stored until it has its own entity. */
export interface BatchPosition {
  readonly batch: string;
  readonly at: number;
}

export const batchId = (key: string, number: number): string => `${key}/batch-${number}`;

/** Returns the id of a run that `startAll` starts outside a batch. */
export const separateRunId = (key: string, index: number): string => `${key}/run-${index}`;

/**
 * Returns a unique token that sorts by its time, so that a store's index of ids grows at its end. It has 80 random bits or
 * more. The previous release recognizes the id of a job only in the long form.
 */
function newAscendingToken(runtime: Runtime, isShort = true): string {
  const [radix, timeDigits, randomDigits] = isShort ? [32, 9, 16] : [16, 11, 21];
  const time = Math.max(0, Math.floor(runtime.wallMs())).toString(radix).padStart(timeDigits, '0');
  const random = Array.from(runtime.randomBytes(randomDigits), (byte) => (byte % radix).toString(radix));
  return time.slice(-timeDigits) + random.join('');
}

/** Returns a new id for a batch of `enqueue`. No key of `startAll` yields it. */
export const newEnqueuedBatchId = (runtime: Runtime, isShort: boolean): string =>
  `${newAscendingToken(runtime, isShort)}/batch-00`;

/** Returns a new id for a job that `enqueue` starts outside a batch. */
export const newEnqueuedRunId = (runtime: Runtime, isShort: boolean): string =>
  newAscendingToken(runtime, isShort) + (isShort ? '~q' : '-enqueued');

/** Returns true for the id of a job or a batch that `enqueue` has generated. */
export const isEnqueuedId = (id: string): boolean =>
  /^([\da-v]{25}~q|[\da-f]{32}-enqueued|([\da-v]{25}|[\da-f]{32})\/batch-00(\/\d+)?)$/.test(id);

/** Returns the key of a `startAll` that gets none. It differs from every run's id, which a caller may choose as a key. */
export const newBatchKey = (runtime: Runtime): string => `${newAscendingToken(runtime)}~a`;

/** Returns true for an id of `enqueue`, and for a batch or a separate run of a `startAll` without a key. */
export const isGeneratedId = (id: string): boolean =>
  isEnqueuedId(id) || /^[\da-v]{25}~a\/(batch|run)-\d+$/.test(id);

export const isBatchId = (id: string): boolean => /\/batch-\d+$/.test(id);

export const runIdAt = ({ batch, at }: BatchPosition): string => `${batch}/${at}`;

/** Parses the id of a run of a batch. Returns undefined for any other id. */
export function batchPositionOf(id: string): BatchPosition | undefined {
  const match = /\/batch-\d+\/(0|[1-9]\d{0,5})$/.exec(id)?.[1];
  return match === undefined ? undefined : { batch: id.slice(0, -match.length - 1), at: Number(match) };
}
