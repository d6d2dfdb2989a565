// The thresholds for high and light load. Load is a node's event loop utilization, from 0 to 1. A node sheds
// shards above the high threshold, and freely accepts shards only below the light one. The gap between the
// thresholds keeps shards from moving back and forth.

export interface LoadRules {
  /** The load at which a node starts to shed shards. `Infinity` disables balancing by load. */
  readonly minLoad: number;
  /** The duration of one measurement, in milliseconds. */
  readonly intervalMs: number;
}

export const loadRulesOf = (config: {
  readonly rebalanceMinLoad: number;
  readonly rebalanceIntervalMs: number;
}): LoadRules => ({ minLoad: config.rebalanceMinLoad, intervalMs: config.rebalanceIntervalMs });

/** The number of consecutive measurements that must show high load before shards are moved off a node. */
export const consecutiveMeasurementsMin = 3;

/**
 * The number of intervals without high load after which a node no longer counts as recently busy. That is ten minutes
 * by default. A node counts as new for no longer, so shards that it gives up don't return because it is new.
 */
export const recentlyBusyIntervalCount = 120;

/**
 * Returns the threshold for light load. Up to this load, a node accepts any shard that is moved to even out
 * the nodes' shard counts.
 */
export const lightLoadThreshold = ({ minLoad }: LoadRules): number => minLoad * 0.6;
