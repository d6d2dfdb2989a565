// A topic that has subscribers on this node, and the members that have yet to confirm its registration.

import type { NodeId, Runtime, StandardSchema, Timer } from '@actor/core';
import { conform } from '@actor/core/plugin';
import type { TopicSubscription } from './topic-subscription.ts';

/**
 * A published value before validation, and the schema that it was validated with. Subscribers with other
 * schemas need the unconverted value.
 */
export interface UnvalidatedValue {
  readonly value: unknown;
  readonly schema: StandardSchema;
}

/** How long a subscription's `ready` promise waits for a member that doesn't acknowledge the subscription. */
const readyTimeoutMs = 2_000;

export class SubscribedTopic {
  readonly subscriptions: Set<TopicSubscription> = new Set();
  /** The first subscriber's schema. A value that fails it becomes a dead letter. */
  readonly schema: StandardSchema | undefined;
  /** The members that haven't confirmed the subscription yet. The topic is ready once the set is empty. */
  readonly #unconfirmedMembers: Set<NodeId>;
  readonly #timer: Timer | undefined;

  constructor(schema: StandardSchema | undefined, peers: Iterable<NodeId>, runtime: Runtime) {
    this.schema = schema;
    this.#unconfirmedMembers = new Set(peers);
    this.#timer = this.#isReady ? undefined : runtime.after(readyTimeoutMs, () => this.#handleReadyTimeout());
  }

  add(subscription: TopicSubscription): void {
    this.subscriptions.add(subscription);
    if (this.#isReady) subscription.markReady();
  }

  /**
   * Stops waiting for a member, because it has confirmed the registration or is gone.
   * @param mayHaveLost - whether the member may have published values that it didn't deliver
   */
  stopWaitingForMember(nodeId: NodeId, mayHaveLost: boolean): void {
    if (mayHaveLost) this.reportGap();
    if (this.#unconfirmedMembers.delete(nodeId) && this.#isReady) this.#becomeReady();
  }

  /**
   * Tells all subscribers that they may have missed values. It does nothing until the subscription is ready,
   * because no delivery is promised before then.
   */
  reportGap(): void {
    if (this.#isReady) for (const subscription of this.subscriptions) subscription.recordGap();
  }

  /**
   * Passes a value to every subscriber, validated and converted by that subscriber's own schema. Subscribers
   * that share a schema share its result.
   */
  deliver(value: unknown, original: UnvalidatedValue | undefined): void {
    const published = original === undefined ? value : original.value;
    let results: Map<StandardSchema, ReturnType<typeof conform>> | undefined;
    for (const subscription of this.subscriptions) {
      const { schema } = subscription;
      if (schema === original?.schema) subscription.push(value);
      else if (schema === undefined) subscription.push(published);
      else {
        const result = results?.get(schema) ?? conform(schema, published);
        (results ??= new Map()).set(schema, result);
        if (result.why === undefined) subscription.push(result.value);
        else subscription.recordMissedValue();
      }
    }
  }

  stop(): void {
    this.#timer?.cancel();
  }

  get #isReady(): boolean {
    return this.#unconfirmedMembers.size === 0;
  }

  /**
   * Marks the topic as ready although some members have not confirmed the subscription in time. Those members
   * aren't sending their values, so the subscribers are told that they may have missed some.
   */
  #handleReadyTimeout(): void {
    this.#becomeReady();
    this.reportGap();
  }

  #becomeReady(): void {
    this.#timer?.cancel();
    this.#unconfirmedMembers.clear();
    for (const subscription of this.subscriptions) subscription.markReady();
  }
}
