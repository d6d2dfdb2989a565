// When a load counts as high or as light. A load is the share of the time in which the event loop of a node works, from 0 to 1. The gap between
// the two marks keeps the balancing by number and the balancing by work apart.

export interface LoadRules {
  /** From this load on, a node gives shards away. Infinity for never. */
  readonly minLoad: number;
  /** How long one measurement takes. */
  readonly intervalMs: number;
}

export const loadRulesOf = (config: {
  readonly rebalanceMinLoad: number;
  readonly rebalanceIntervalMs: number;
}): LoadRules => ({ minLoad: config.rebalanceMinLoad, intervalMs: config.rebalanceIntervalMs });

/** So many measurements in a row have to agree before anything follows from them. */
export const evidenceCount = 3;

/** Up to this load, a node takes any shard that is its due by number. */
export const lightLoad = ({ minLoad }: LoadRules): number => minLoad * 0.6;
