// The id of a run in a batch says where to look for it: `digest/batch-3/17` is the eighteenth run of `digest/batch-3`.

/** Where a run is until it has an entity of its own. */
export interface Seat {
  readonly batch: string;
  readonly at: number;
}

export const batchId = (key: string, number: number): string => `${key}/batch-${number}`;

export const isBatchId = (id: string): boolean => /\/batch-\d+$/.test(id);

export const idAt = ({ batch, at }: Seat): string => `${batch}/${at}`;

/** Undefined for the id of any other run. */
export function seatOf(id: string): Seat | undefined {
  const match = /\/batch-\d+\/(0|[1-9]\d{0,5})$/.exec(id)?.[1];
  return match === undefined ? undefined : { batch: id.slice(0, -match.length - 1), at: Number(match) };
}
