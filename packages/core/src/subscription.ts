// The subscriber's side of a topic: a feed that also says when it starts, and when it may have missed values.

import type { Feed, FeedOptions } from './feed.ts';

export interface SubscriptionOptions extends FeedOptions {
  /**
   * Called when `missed` or `gaps` has grown, without waiting for another value. Reload the state that the topic updates. Losses
   * in quick succession are reported at once, and then once per second. An error that it throws or rejects with is logged.
   */
  readonly onGap?: (() => unknown) | undefined;
}

/** The values of a topic. A value that is published after `ready` is delivered, counted in `missed`, or followed by a gap. */
export interface Subscription<T> extends Feed<T> {
  /**
   * Resolves when all members know of the subscription, or when it ends. If a member has not confirmed after two seconds, it
   * resolves and a gap is reported. It never rejects.
   */
  readonly ready: Promise<void>;
  /** The number of values that reached this node but not this reader, because a buffer was full or the schema refused them. */
  readonly missed: number;
  /** How often an unknown number of values may have been lost since `ready`, for example with a member. */
  readonly gaps: number;
}
