// Defines the part of a handler's context that reaches the rest of the cluster. This package doesn't know
// the cluster, so a node supplies the implementation through `system.setCluster`.

import { configError } from '../errors.ts';
import type { Protocol } from './protocol.ts';
import type { ActorRef, SendResult } from './ref.ts';
import type { Topic } from './topic.ts';

/** Returns refs to the entities of one type. */
export interface EntityHandle<P extends Protocol> {
  /**
   * Returns a ref to the entity. The ref stays valid when the entity moves, and the first message activates
   * the entity.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the id is longer than 1,024 bytes.
   * @example
   * const total = await carts.get('alice').ask.total();
   */
  get(id: string): ActorRef<P>;
}

/** The methods of `ctx` that every actor of a cluster node can use, unless it runs in a worker thread. */
export interface ClusterContext {
  /**
   * Returns a handle for sending to the entities of a protocol, on whichever nodes they run. A message leaves
   * immediately, even if the handler fails afterwards.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the actor's system doesn't belong to a cluster node,
   * the actor runs in a worker thread, or the argument is not a protocol.
   * @example
   * const left = await ctx.entities(Stock).get(article).ask.count();
   */
  entities<P extends Protocol>(protocol: P): EntityHandle<P>;
  /**
   * Publishes a value to the subscribers of a topic, like `cluster.publish`.
   * @returns `no-route` if the topic has no subscribers. Otherwise the first failed send, or `accepted`.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the actor's system doesn't belong to a cluster node,
   * or the actor runs in a worker thread.
   * @example
   * ctx.publish(prices, { sku: 'book', cents: 1_299 });
   */
  publish<T>(topic: Topic<unknown, T>, value: NoInfer<T>): SendResult;
}

/** @internal The cluster of a system that doesn't belong to a node. */
export const noCluster: ClusterContext = unavailableCluster(
  "needs a cluster, but this actor's system doesn't belong to one. Start the actor with " +
    'cluster.entities(), cluster.registerActor() or cluster.system.spawn().',
);

/** @internal The cluster of the system in a worker thread. */
export const noClusterInThread: ClusterContext = unavailableCluster(
  'is not available in a worker thread. Send the worker a ref in a message, or return the result to an ' +
    'actor in the main thread.',
);

function unavailableCluster(reason: string): ClusterContext {
  const fail = (method: string): never => {
    throw configError(`ctx.${method}() ${reason}`, { path: 'cluster' });
  };
  return { entities: () => fail('entities'), publish: () => fail('publish') };
}
