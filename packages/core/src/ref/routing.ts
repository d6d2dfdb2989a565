// The routing logic shared by pools, which spawn their actors, and groups, which don't.

import { type Envelope, type Message, withoutPayloadFingerprint } from '../contract/envelope.ts';
import type { SendResult } from '../contract/ref.ts';
import { invalidPayloadError } from '../contract/caller-errors.ts';
import type { Kernel } from '../kernel/kernel.ts';
import {
  randomIndex,
  RendezvousHasher,
  findLeastLoadedIndex,
  pickWeightedRoundRobin,
  nextRoundRobin,
  type Rating,
  type RoutingPolicy,
} from './router.ts';
import { messageOf } from '../thrown.ts';

/** Extracts the routing key, such as an id, from a message. */
export type RoutingKey = (message: Message) => string;

export interface RoutingOptions {
  readonly policy: RoutingPolicy;
  readonly key?: RoutingKey | undefined;
  readonly ratings?: (() => readonly Rating[] | undefined) | undefined;
}

/** An actor that a routing policy can choose. */
export interface RouteTarget {
  readonly name: string;
  /** The amount of work that the actor already has. */
  readonly backlog: number;
  send(envelope: Envelope): SendResult;
}

/** Validates the combination of a policy and a key function. */
export const checkRoutingKeyOption = ({ policy, key }: RoutingOptions): { readonly key: string | false } => ({
  key:
    policy === 'consistent-hash' &&
    key === undefined &&
    'is missing: consistent-hash needs a function that returns the key of a message',
});

export class Routing {
  readonly #options: RoutingOptions;
  readonly #kernel: Kernel;
  #roundRobinIndex = -1;
  /**
   * The consistent hasher, cached together with the targets that it was built for. It is also rebuilt when
   * the node's address (`origin`) changes, because the targets' names contain that address.
   */
  #hasher:
    | { readonly targets: readonly RouteTarget[]; readonly origin: string; readonly all: RendezvousHasher }
    | undefined;

  constructor(options: RoutingOptions, kernel: Kernel) {
    this.#options = options;
    this.#kernel = kernel;
  }

  /**
   * Returns true if the message goes to all actors. Asks and streams never do, because they have a single
   * reply.
   */
  isBroadcast(envelope: Envelope): boolean {
    return this.#options.policy === 'broadcast' && envelope.reply === undefined;
  }

  /**
   * Chooses the actor for a message.
   * @throws any error from the application's key function.
   */
  pick<T extends RouteTarget>(envelope: Envelope, targets: readonly T[]): T | undefined {
    const { policy } = this.#options;
    const key = this.#getRoutingKey(envelope);
    if (key !== undefined) {
      const hasher = this.#hasherFor(targets);
      // The template literal converts a non-string key from untyped code to a string. Only routing keys are
      // cached, because the idempotency keys of reliable messages rarely recur.
      return targets[policy === 'consistent-hash' ? hasher.cachedIndexFor(`${key}`) : hasher.indexFor(key)];
    }
    if (policy === 'random') return targets[randomIndex(this.#kernel.runtime.random(), targets.length)];
    const ratings = policy === 'least-load' ? this.#options.ratings?.() : undefined;
    if (ratings?.length === targets.length) return targets[this.#pickByRating(targets, ratings)];
    this.#roundRobinIndex = nextRoundRobin(this.#roundRobinIndex, targets.length);
    if (policy === 'round-robin' || policy === 'broadcast') return targets[this.#roundRobinIndex];
    return targets[
      findLeastLoadedIndex(targets.length, this.#roundRobinIndex, (index) => targets[index]?.backlog ?? 0)
    ];
  }

  /**
   * Chooses an actor for the `least-load` policy. All senders see the same, slightly outdated load ratings,
   * and would overload the best-rated actor if they always chose it. The ratings therefore only weight the
   * choice.
   */
  #pickByRating(targets: readonly RouteTarget[], ratings: readonly Rating[]): number {
    const turn = pickWeightedRoundRobin(this.#roundRobinIndex, ratings, () => this.#kernel.runtime.random());
    this.#roundRobinIndex = turn;
    return findLeastLoadedIndex(targets.length, turn, (index) => {
      const { room = 1, handicap = 0 } = ratings[index] ?? {};
      return ((targets[index]?.backlog ?? 0) + (index === turn ? 0 : handicap)) / room;
    });
  }

  #hasherFor(targets: readonly RouteTarget[]): RendezvousHasher {
    const { origin } = this.#kernel;
    if (this.#hasher?.targets !== targets || this.#hasher.origin !== origin)
      this.#hasher = { targets, origin, all: new RendezvousHasher(targets.map(({ name }) => name)) };
    return this.#hasher.all;
  }

  /**
   * Returns the key whose hash selects the actor for a message, or undefined if the message has none. With
   * `consistent-hash`, it is the result of the application's `key` function. With any other policy, only a
   * reliable message has a key: its idempotency key. Retries must reach the same actor, because only that
   * actor can recognize them as duplicates.
   */
  #getRoutingKey({ method, payload, reply }: Envelope): string | undefined {
    const { policy, key } = this.#options;
    if (policy === 'consistent-hash') return key?.({ name: method.name, payload });
    return reply?.kind === 'ask' ? reply.key && withoutPayloadFingerprint(reply.key) : undefined;
  }

  /**
   * Sends a message to every actor, and counts each copy as sent. Returns the first result other than
   * `accepted`, if any.
   */
  broadcast(envelope: Envelope, targets: readonly RouteTarget[]): SendResult {
    this.#kernel.sentMessageCount += targets.length - 1;
    const results = targets.map((target) => target.send(envelope));
    return results.find((result) => result !== 'accepted') ?? 'accepted';
  }

  /** Turns a message whose key function threw into a dead letter, because a send must never throw. */
  rejectInvalidKey(envelope: Envelope, address: string, error: unknown): SendResult {
    const why = `its routing key could not be computed: ${messageOf(error)}`;
    this.#kernel.discard(envelope, address, 'payload-invalid');
    envelope.reply?.reject(invalidPayloadError(address, envelope.method, why));
    return 'dropped';
  }
}
