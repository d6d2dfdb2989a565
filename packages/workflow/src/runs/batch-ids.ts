// The ids of batches and their runs. A run's id contains the id of its batch:
// `digest/batch-3/17` is the run at index 17 of `digest/batch-3`.

/** The batch and the index at which a run is stored until it has its own entity. */
export interface BatchPosition {
  readonly batch: string;
  readonly at: number;
}

export const batchId = (key: string, number: number): string => `${key}/batch-${number}`;

export const isBatchId = (id: string): boolean => /\/batch-\d+$/.test(id);

export const runIdAt = ({ batch, at }: BatchPosition): string => `${batch}/${at}`;

/** Parses the id of a run that `startAll` created. Returns undefined for any other id. */
export function batchPositionOf(id: string): BatchPosition | undefined {
  const match = /\/batch-\d+\/(0|[1-9]\d{0,5})$/.exec(id)?.[1];
  return match === undefined ? undefined : { batch: id.slice(0, -match.length - 1), at: Number(match) };
}
