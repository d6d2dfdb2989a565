// Service discovery for actors: each node registers its own actors under service names, and can look up those
// of all members.

import {
  type ActorRef,
  type Feed,
  type FeedOptions,
  FeedSource,
  type Protocol,
  type Runtime,
  type Unsubscribe,
} from '@actor/core';
import { requireText } from '@actor/core/plugin';
import type { Directory } from './directory.ts';
import type { Registrations } from './registrations.ts';

/**
 * A cluster-wide registry in which actors are found by service name. It is available as
 * `cluster.receptionist`.
 *
 * @example
 * cluster.receptionist.register('resizers', resizer);
 * const resizers = cluster.receptionist.find('resizers', Resizer);
 */
export class Receptionist {
  readonly #directory: Directory;
  readonly #registrations: Registrations;
  readonly #runtime: Runtime;
  /** The functions that close the open `watch` feeds. */
  readonly #feedClosers = new Set<() => void>();
  #isClosed = false;

  /** @internal */
  constructor(directory: Directory, registrations: Registrations, runtime: Runtime) {
    this.#directory = directory;
    this.#registrations = registrations;
    this.#runtime = runtime;
  }

  /**
   * Registers a local actor as `service`, so that every node can find it. The registration lasts until the
   * actor or its node stops, or until `deregister`. Many actors can share a service name, and one actor can
   * have several. Registering twice has no effect.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the actor is on another node, the ref has no protocol,
   * the name is empty or longer than 256 characters, or this node already has 100,000 registrations.
   */
  register(service: string, ref: ActorRef): void {
    requireText('service', service);
    this.#registrations.add(service, ref);
  }

  /** Removes the actor's registration as `service`. The actor keeps running. */
  deregister(service: string, ref: ActorRef): void {
    this.#registrations.remove(service, ref);
  }

  /**
   * Returns the actors that are registered as `service` with that protocol. Changes on other nodes appear
   * after a short delay. The order is the same on every node, and the same array is returned until the
   * registrations change.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the name is empty or longer than 256 characters.
   */
  find<P extends Protocol>(service: string, protocol: P): readonly ActorRef<P>[] {
    requireText('service', service);
    return this.#directory.find(service, protocol);
  }

  /**
   * Returns a feed that yields the current result of `find`, and then each new result. A slow reader may skip
   * all but the latest.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the name is invalid, or `bufferMax` is not an integer
   * of at least 1.
   *
   * @example
   * for await (const resizers of cluster.receptionist.watch('resizers', Resizer)) {
   *   console.log(`${resizers.length} resizers are available`);
   * }
   */
  watch<P extends Protocol>(
    service: string,
    protocol: P,
    options: FeedOptions = {},
  ): Feed<readonly ActorRef<P>[]> {
    requireText('service', service);
    let isDue = false;
    const publish = (): void => {
      isDue = false;
      source.publish(this.#directory.find(service, protocol));
    };
    // Defer the update, so that registrations made in the same tick yield one new list.
    const changed = (): void => {
      if (!isDue) this.#runtime.microtask(() => isDue && publish());
      isDue = true;
    };
    let unsubscribe: Unsubscribe = () => {};
    const source = new FeedSource<readonly ActorRef<P>[]>(() => {
      this.#feedClosers.delete(close);
      unsubscribe();
    });
    const close = (): void => {
      if (isDue) publish();
      source.close();
    };
    const feed = source.open(options);
    if (source.readers === 0) return feed;
    unsubscribe = this.#directory.onChange(service, protocol, changed);
    this.#feedClosers.add(close);
    publish();
    if (this.#isClosed) close();
    return feed;
  }

  /** Closes all `watch` feeds after the node has stopped. @internal */
  close(): void {
    this.#isClosed = true;
    for (const end of [...this.#feedClosers]) end();
  }
}
