// The status of a node, with the transitions that are allowed, and the feed of cluster events.

import { ActorError, type Feed, type FeedOptions, FeedSource, isActorError, type Logger } from '@actor/core';
import { messageOf, reduceError } from '@actor/core/plugin';
import { type ClusterEvent, type ClusterStatus, logEvent } from '../operations/monitoring/cluster-event.ts';

export class NodeStatus {
  readonly #logger: Logger;
  readonly #events = new FeedSource<ClusterEvent>();
  #status: ClusterStatus = 'initializing';
  #failure: ActorError | undefined;

  constructor(logger: Logger) {
    this.#logger = logger;
  }

  get current(): ClusterStatus {
    return this.#status;
  }

  /** The error that made the node fail, if it has failed. */
  get failure(): ActorError | undefined {
    return this.#failure;
  }

  /** True while the node is joining or running. */
  get isActive(): boolean {
    return this.#status === 'joining' || this.#status === 'running';
  }

  events(options: FeedOptions): Feed<ClusterEvent> {
    return this.#events.open(options);
  }

  /** Logs an event, and publishes it to the feed. */
  report(event: ClusterEvent): void {
    logEvent(this.#logger, event);
    this.#events.publish(event);
  }

  /**
   * Changes the status, and publishes the change. `stopped` is final, and `leaving` and
   * `failed` can only change to `stopped`. A call that breaks these rules is ignored.
   */
  transitionTo(status: ClusterStatus): void {
    const previous = this.#status;
    if (status === previous || previous === 'stopped') return;
    if ((previous === 'leaving' || previous === 'failed') && status !== 'stopped') return;
    this.#status = status;
    this.#logger.info({ status, previous }, `the node ${status === 'failed' ? 'has' : 'is'} ${status}`);
    const error =
      status === 'failed' && this.#failure !== undefined
        ? { error: reduceError(this.#failure) as ActorError }
        : {};
    this.#events.publish({ kind: 'status-changed', status, previous, ...error });
    if (status === 'stopped') this.#events.close();
  }

  /** Marks the node as failed. Returns false, and ignores the error, if the node is already leaving or stopped. */
  fail(error: unknown): boolean {
    if (this.#status === 'leaving' || this.#status === 'stopped') return false;
    this.#failure = isActorError(error)
      ? error
      : new ActorError('ACTOR_ASSERTION', `The node failed: ${messageOf(error)}`, { cause: error });
    this.#logger.error({ err: error }, 'the node has failed');
    this.transitionTo('failed');
    return true;
  }
}
