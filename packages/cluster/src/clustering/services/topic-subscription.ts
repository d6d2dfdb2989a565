// One subscriber of a topic: its buffer, its counts of lost values, and the throttled calls of its `onGap`.

import {
  ActorError,
  type Feed,
  FeedSource,
  type Logger,
  type Runtime,
  type StandardSchema,
  type Subscription,
  type SubscriptionOptions,
  type Timer,
  type Topic,
} from '@actor/core';

export interface TopicSubscriptionContext {
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly onEnd: (subscription: TopicSubscription) => void;
}

/**
 * The minimum interval between two calls of `onGap`. The callback usually reloads state, so calling it for
 * every lost value would add load to a cluster that is already overloaded.
 */
const onGapIntervalMinMs = 1_000;

export class TopicSubscription implements Subscription<unknown> {
  readonly name: string;
  readonly schema: StandardSchema | undefined;
  readonly ready: Promise<void>;
  readonly #context: TopicSubscriptionContext;
  readonly #source: FeedSource<unknown>;
  readonly #feed: Feed<unknown>;
  readonly #onGap: SubscriptionOptions['onGap'];
  #resolveReady!: () => void;
  #droppedCount = 0;
  #gapCount = 0;
  #isOnGapDue = false;
  #throttleTimer: Timer | undefined;

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID for an invalid option. */
  constructor(topic: Topic<unknown>, options: SubscriptionOptions, context: TopicSubscriptionContext) {
    this.name = topic.name;
    this.schema = topic.schema;
    this.#context = context;
    // Like the other options of a feed, these may be null in JavaScript.
    this.#onGap = options?.onGap ?? undefined;
    if (this.#onGap !== undefined && typeof this.#onGap !== 'function')
      throw new ActorError('ACTOR_CONFIG_INVALID', 'onGap must be a function.', {
        details: { path: 'onGap' },
      });
    this.ready = new Promise((resolve) => (this.#resolveReady = resolve));
    this.#source = new FeedSource(() => {
      this.#throttleTimer?.cancel();
      this.#resolveReady();
      context.onEnd(this);
    });
    this.#feed = this.#source.open(options);
  }

  get isOpen(): boolean {
    return this.#source.readers > 0;
  }

  get missed(): number {
    return this.#feed.missed + this.#droppedCount;
  }

  get gaps(): number {
    return this.#gapCount;
  }

  markReady(): void {
    this.#resolveReady();
  }

  push(value: unknown): void {
    const { missed } = this.#feed;
    this.#source.publish(value);
    if (this.#feed.missed > missed) this.#scheduleOnGap();
  }

  /** Counts a value that was lost before it reached the buffer. */
  recordMissedValue(): void {
    this.#droppedCount += 1;
    this.#scheduleOnGap();
  }

  recordGap(): void {
    this.#gapCount += 1;
    this.#scheduleOnGap();
  }

  /** Ends the iteration after the buffered values. */
  close(): void {
    this.#source.close();
  }

  next(): Promise<IteratorResult<unknown>> {
    return this.#feed.next();
  }

  async return(): Promise<IteratorResult<unknown>> {
    await this.#feed.return?.();
    return { value: undefined, done: true };
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  async [Symbol.asyncDispose](): Promise<void> {
    await this.return();
  }

  #scheduleOnGap(): void {
    if (this.#onGap === undefined || this.#isOnGapDue) return;
    this.#isOnGapDue = true;
    // Call `onGap` in a microtask, so that user code never runs in the middle of a membership change or a
    // handler.
    if (this.#throttleTimer === undefined) this.#context.runtime.microtask(() => void this.#callOnGap());
  }

  async #callOnGap(): Promise<void> {
    const { runtime, logger } = this.#context;
    this.#throttleTimer = undefined;
    if (!this.#isOnGapDue || !this.isOpen) return;
    this.#isOnGapDue = false;
    this.#throttleTimer = runtime.after(onGapIntervalMinMs, () => void this.#callOnGap());
    try {
      await this.#onGap?.();
    } catch (error) {
      logger.error({ err: error, topic: this.name }, 'the onGap callback of a subscription threw');
    }
  }
}
