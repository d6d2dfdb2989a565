// A hold is one call of `SlotPool.hold`: a part of the workflow function whose steps and waits share one slot of a pool.

/** A tenant's share of a pool. */
export interface Share {
  readonly limit: string;
  readonly tenantKey: string;
  readonly atOnce: number;
  readonly perTenant: number;
}

export interface Hold extends Share {
  /** The hold's name, and its number among the round's holds with that name. */
  readonly id: string;
  readonly name: string;
  state: 'open' | 'returned' | 'threw';
  /** True once one of its steps has ended. From then on, its slot must outlast the node's memory. */
  hasEntered: boolean;
}

/** The holds around a piece of a workflow function, outermost first. `owner` identifies that call of the function. */
export interface HoldScope {
  readonly owner: object;
  readonly holds: readonly Hold[];
}

/** The slots that a loaded run has, by the id of their hold. */
export type SlotsByHold = Pick<ReadonlySet<string>, 'has' | 'size'>;
