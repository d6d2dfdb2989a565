// Decides from the wall clocks of a node and of its peers whether the node may delete entities by its own clock.

/**
 * The result of comparing this node's wall clock with those of its peers. The offsets are relative to this
 * node's wall clock.
 */
export interface ClockView {
  /**
   * `agreed` if a majority of the clocks is close to this node's, `skewed` if not, and `unknown` if too few
   * peers have replied to decide.
   */
  readonly status: 'agreed' | 'skewed' | 'unknown';
  /**
   * The number of milliseconds to add to this node's clock to get a time that most of the compared clocks
   * have already reached. An entity expires only when that time is past its deadline.
   */
  readonly earliestOffsetMs: number;
  /**
   * The number of milliseconds to add to this node's clock to get a time that most of the compared clocks
   * have not passed yet. `deleteAfterMs` is counted from that time, so that a clock that is behind doesn't
   * make an entity expire early.
   */
  readonly latestOffsetMs: number;
}

/** The largest difference at which two nodes' clocks are still considered to agree. */
const clockSkewMaxMs = 30_000;
/** The precision of clock comparisons. A smaller difference can't be distinguished from network latency. */
export const clockPrecisionMs = 1_000;

export const ownClockView: ClockView = { status: 'agreed', earliestOffsetMs: 0, latestOffsetMs: 0 };

/**
 * Returns whether a majority of the clocks agrees with this node's clock, and the offsets to the median
 * clock.
 * @param offsets - for each peer that has replied, how far its clock is ahead of this node's, in milliseconds
 * @param silent - the number of peers that have not replied
 */
export function voteOnClock(offsets: readonly number[], silent: number): ClockView {
  const sorted = [0, ...offsets].toSorted((a, b) => a - b);
  const voters = sorted.length + silent;
  const close = sorted.filter((offset) => Math.abs(offset) <= clockSkewMaxMs).length;
  const lowerMedian = sorted[Math.floor((sorted.length - 1) / 2)] ?? 0;
  const upperMedian = sorted[Math.floor(sorted.length / 2)] ?? 0;
  if (close * 2 > voters)
    return {
      status: 'agreed',
      earliestOffsetMs: lowerMedian < -clockPrecisionMs ? lowerMedian : 0,
      latestOffsetMs: upperMedian > clockPrecisionMs ? upperMedian : 0,
    };
  const status = (close + silent) * 2 > voters ? 'unknown' : 'skewed';
  return { status, earliestOffsetMs: lowerMedian, latestOffsetMs: upperMedian };
}
