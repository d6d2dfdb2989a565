// The ids of batches, their runs and enqueued jobs. The id of a batch's run contains the id of its batch:
// `digest/batch-3/17` is the run at index 17 of `digest/batch-3`.

/** The batch and the index at which a run is stored until it has its own entity. */
export interface BatchPosition {
  readonly batch: string;
  readonly at: number;
}

export const batchId = (key: string, number: number): string => `${key}/batch-${number}`;

/** Returns the id of a run that `startAll` starts outside a batch. */
export const separateRunId = (key: string, index: number): string => `${key}/run-${index}`;

/** Returns the id of a batch of `enqueue`. No key of `startAll` yields it. */
export const enqueuedBatchId = (token: string): string => `${token}/batch-00`;

/** Returns the id of a job that `enqueue` starts outside a batch. */
export const enqueuedRunId = (token: string): string => `${token}-enqueued`;

/** Returns true for the id of a job or a batch that `enqueue` has generated. */
export const isEnqueuedId = (id: string): boolean => /^[\da-f]{32}(-enqueued|\/batch-00(\/\d+)?)$/.test(id);

export const isBatchId = (id: string): boolean => /\/batch-\d+$/.test(id);

export const runIdAt = ({ batch, at }: BatchPosition): string => `${batch}/${at}`;

/** Parses the id of a run of a batch. Returns undefined for any other id. */
export function batchPositionOf(id: string): BatchPosition | undefined {
  const match = /\/batch-\d+\/(0|[1-9]\d{0,5})$/.exec(id)?.[1];
  return match === undefined ? undefined : { batch: id.slice(0, -match.length - 1), at: Number(match) };
}
