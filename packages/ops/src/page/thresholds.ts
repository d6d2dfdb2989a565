// The thresholds above which the console reports a problem.

export const thresholds = {
  /** How long a handler may run before it is reported as stuck, even if no ask is waiting for it. */
  handlerMs: 10_000,
  /**
   * How long an ask may wait for its reply before it is reported. A caller with the default timeout has given
   * up by then.
   */
  askMs: 5_000,
  mailboxMessages: 1_000,
  mailboxOldestMs: 10_000,
  outboxOldestMs: 60_000,
  /**
   * The event loop delay from which a node is reported as blocked. At this delay, other nodes begin to
   * suspect that the node has failed.
   */
  eventLoopMs: 500,
  linkQueueBytes: 1_000_000,
  raftEntries: 1_000,
  /**
   * The fraction of a protocol's messages that must fail for a problem to be reported. In addition, at least
   * one message per second must fail.
   */
  failedShare: 0.05,
  /** The time without a failure after which a failing handler that has also succeeded is only a note. */
  handlerRecoveredMs: 60_000,
} as const;
