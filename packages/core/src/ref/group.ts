// One ref in front of actors that somebody else has started, here or at other nodes, and that come and go. It picks in the
// sender's call, so a message takes no extra hop.

import type { Envelope } from '../contract/envelope.ts';
import { noSuchActor, unconnected } from '../contract/failure.ts';
import type { Recipient } from '../contract/recipient.ts';
import { Handle } from './handle.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { ActorRef, SendResult } from '../contract/ref.ts';
import * as rules from '../options/rules.ts';
import { OptionTable } from '../options/table.ts';
import type { Rating, RoutingPolicy } from './router.ts';
import { type Choice, Routing, routingFaults, type RoutingKey } from './routing.ts';

/** Which of the actors gets a message. */
export type GroupRouting =
  | {
      /**
       * `round-robin`: each in its turn. `random`: any. `least-load`: the one with the fewest asks and streams that this ref
       * has sent and that are still open. `broadcast`: a tell goes to all; asks and streams, which have one answer, go to
       * each in its turn. What is sent reliably goes to one of them by its key, whatever the policy.
       */
      readonly policy: Exclude<RoutingPolicy, 'consistent-hash' | 'least-mailbox'>;
      readonly key?: undefined;
    }
  | {
      /** Equal keys go to the same actor; when one goes only its keys move. */
      readonly policy: 'consistent-hash';
      readonly key: RoutingKey;
    };

/** For `system.group`. */
export type GroupOptions = GroupRouting & {
  /** What errors and dead letters call it. */
  readonly address: string;
  /** Who there is. Asked at each send, so it gives the same array until something changes, and the same refs again then. */
  readonly actors: () => readonly ActorRef[];
  /**
   * For `least-load`: one rating for each actor, in their order; undefined while all are alike. Asked at each send, after `actors`.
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
  { together: routingFaults },
);

export class Group implements Recipient {
  readonly uid: undefined = undefined;
  readonly #options: GroupOptions;
  readonly #kernel: Kernel;
  readonly #routing: Routing;
  #refs: readonly ActorRef[] = [];
  #routees: readonly Routee[] = [];
  readonly #known = new WeakMap<ActorRef, Routee>();

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID */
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
    const routees = this.#present();
    if (routees.length === 0) return this.#nobody(envelope);
    if (this.#routing.isForAll(envelope)) return this.#routing.toAll(envelope, routees);
    try {
      return this.#routing.pick(envelope, routees)?.send(envelope) ?? this.#nobody(envelope);
    } catch (error) {
      return this.#routing.refuse(envelope, this.address, error);
    }
  }

  /** It is there for as long as its system: whoever comes next takes what is sent. */
  watch(): void {}

  unwatch(): void {}

  #present(): readonly Routee[] {
    const refs = this.#options.actors();
    if (refs !== this.#refs) {
      const before = this.#routees;
      let next = 0;
      this.#routees = refs.map((ref, place) => {
        // Few come and go at a time: most are behind the same neighbour as before.
        const likely = before[next];
        const routee = likely?.ref === ref ? likely : (this.#known.get(ref) ?? this.#add(ref, next - 1));
        next = routee.place + 1;
        routee.place = place;
        return routee;
      });
      this.#refs = refs;
    }
    return this.#routees;
  }

  #add(ref: ActorRef, place: number): Routee {
    const routee = new Routee(ref, place);
    this.#known.set(ref, routee);
    return routee;
  }

  #nobody(envelope: Envelope): SendResult {
    this.#kernel.discard(envelope, this.address, 'no-such-actor');
    const { bridge, addresses } = this.#kernel;
    const isOver = bridge === undefined && addresses.solitude === 'for-good';
    envelope.reply?.reject(
      isOver ? unconnected(this.address, addresses.solitude) : noSuchActor(this.address),
    );
    return 'no-route';
  }
}

class Routee implements Choice {
  readonly ref: ActorRef;
  /** Among all, when they were last looked at. */
  place: number;
  readonly #recipient: Recipient;
  /** Requests of this group that are still open. */
  backlog = 0;

  constructor(ref: ActorRef, place: number) {
    this.ref = ref;
    this.place = place;
    this.#recipient = Handle.recipientOf(ref);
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
