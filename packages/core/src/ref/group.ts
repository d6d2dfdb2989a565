// Routes messages from one ref to a changing set of local or remote actors that were started elsewhere. The
// routee is chosen during the sender's call, so a message takes no extra hop.

import type { Envelope } from '../contract/envelope.ts';
import { noSuchActorError, notConnectedError } from '../contract/caller-errors.ts';
import type { Recipient } from '../contract/recipient.ts';
import { RefHandle } from './ref-handle.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { ActorRef, SendResult } from '../contract/ref.ts';
import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import type { Rating, RoutingPolicy } from './router.ts';
import { type RouteTarget, Routing, checkRoutingKeyOption, type RoutingKey } from './routing.ts';

/** The routing policy of a group. */
export type GroupRouting =
  | {
      /**
       * How to choose an actor. With each of these policies, a reliable message goes to one actor that is
       * chosen by its idempotency key instead.
       *
       * - `round-robin`: each actor in turn.
       * - `random`: a random actor.
       * - `least-load`: the actor with the fewest open asks and streams from this ref.
       * - `broadcast`: a tell goes to all actors, while asks and streams use round-robin.
       *
       * With `consistent-hash` instead, `key` chooses the actor for every message.
       */
      readonly policy: Exclude<RoutingPolicy, 'consistent-hash' | 'least-mailbox'>;
      /** For `consistent-hash`: returns the routing key of a message. */
      readonly key?: undefined;
    }
  | {
      /**
       * Messages for which `key` returns the same string go to the same actor, even if they are sent
       * reliably. When an actor leaves, only its keys move.
       */
      readonly policy: 'consistent-hash';
      readonly key: RoutingKey;
    };

/** The options of `system.group`. */
export type GroupOptions = GroupRouting & {
  /** The group's name in errors and dead letters. */
  readonly address: string;
  /**
   * Returns the current actors. It is called for every send, so it should return the same array until the set
   * changes, and reuse the refs of the actors that remain.
   */
  readonly actors: () => readonly ActorRef[];
  /**
   * For `least-load`: returns one rating per actor, in the same order, or undefined if all are equal. It is
   * called for every send, after `actors`.
   * @defaultValue only open asks and streams count
   */
  readonly ratings?: (() => readonly Rating[] | undefined) | undefined;
};

const groupOptions = new OptionTable<GroupOptions, 'key' | 'ratings'>(
  {
    policy: {
      rule: rules.oneOf('round-robin', 'random', 'least-load', 'consistent-hash', 'broadcast'),
      required: true,
    },
    key: { rule: rules.callable },
    address: { rule: rules.string, required: true },
    actors: { rule: rules.callable, required: true },
    ratings: { rule: rules.callable },
  },
  { together: checkRoutingKeyOption },
);

export class Group implements Recipient {
  readonly uid: undefined = undefined;
  readonly #options: GroupOptions;
  readonly #kernel: Kernel;
  readonly #routing: Routing;
  #refs: readonly ActorRef[] = [];
  #routees: readonly Routee[] = [];
  readonly #routeeByRef = new WeakMap<ActorRef, Routee>();

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID if the options are invalid. */
  constructor(options: GroupOptions, kernel: Kernel) {
    groupOptions.check(options);
    this.#options = options;
    this.#kernel = kernel;
    this.#routing = new Routing(options, kernel);
  }

  get address(): string {
    return this.#options.address;
  }

  send(envelope: Envelope): SendResult {
    const routees = this.#currentRoutees();
    if (routees.length === 0) return this.#rejectNoRoutee(envelope);
    if (this.#routing.isBroadcast(envelope)) return this.#routing.broadcast(envelope, routees);
    try {
      return this.#routing.pick(envelope, routees)?.send(envelope) ?? this.#rejectNoRoutee(envelope);
    } catch (error) {
      return this.#routing.rejectInvalidKey(envelope, this.address, error);
    }
  }

  /** Does nothing, because a group never terminates: new actors can always join it. */
  watch(): void {}

  unwatch(): void {}

  #currentRoutees(): readonly Routee[] {
    const refs = this.#options.actors();
    if (refs !== this.#refs) {
      const before = this.#routees;
      let next = 0;
      this.#routees = refs.map((ref, index) => {
        // The list of actors changes little between calls, so this actor is probably the next one in the
        // previous list. Checking that first avoids a slower map lookup.
        const likely = before[next];
        const routee =
          likely?.ref === ref ? likely : (this.#routeeByRef.get(ref) ?? this.#createRoutee(ref, next - 1));
        next = routee.index + 1;
        routee.index = index;
        return routee;
      });
      this.#refs = refs;
    }
    return this.#routees;
  }

  #createRoutee(ref: ActorRef, index: number): Routee {
    const routee = new Routee(ref, index);
    this.#routeeByRef.set(ref, routee);
    return routee;
  }

  #rejectNoRoutee(envelope: Envelope): SendResult {
    this.#kernel.discard(envelope, this.address, 'no-such-actor');
    const { bridge, addresses } = this.#kernel;
    const isNodeStopped = bridge === undefined && addresses.detachedReason === 'for-good';
    envelope.reply?.reject(
      isNodeStopped
        ? notConnectedError(this.address, addresses.detachedReason)
        : noSuchActorError(this.address),
    );
    return 'no-route';
  }
}

class Routee implements RouteTarget {
  readonly ref: ActorRef;
  /** The routee's index in the most recent list of actors. */
  index: number;
  readonly #recipient: Recipient;
  /** The number of open requests from this group. */
  backlog = 0;

  constructor(ref: ActorRef, index: number) {
    this.ref = ref;
    this.index = index;
    this.#recipient = RefHandle.recipientOf(ref);
  }

  get name(): string {
    return this.#recipient.address;
  }

  send(envelope: Envelope): SendResult {
    const { reply } = envelope;
    if (reply !== undefined) {
      this.backlog += 1;
      const closed = (): void => {
        this.backlog -= 1;
      };
      reply.onClosed = closed;
    }
    return this.#recipient.send(envelope);
  }
}
