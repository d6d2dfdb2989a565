// What the refs that stand for several actors have in common: a pool, which has made them, and a group, which has not.

import type { Envelope, Message } from '../contract/envelope.ts';
import type { SendResult } from '../contract/ref.ts';
import { payloadInvalid } from '../contract/failure.ts';
import type { Kernel } from '../kernel/kernel.ts';
import {
  atRandom,
  Homes,
  leastLoaded,
  nextByShare,
  nextInTurn,
  type Rating,
  type RoutingPolicy,
} from './router.ts';
import { messageOf } from '../thrown.ts';

/** Names the part of a message that decides where it goes, an id say. */
export type RoutingKey = (message: Message) => string;

export interface RoutingOptions {
  readonly policy: RoutingPolicy;
  readonly key?: RoutingKey | undefined;
  readonly ratings?: (() => readonly Rating[] | undefined) | undefined;
}

/** One of the actors, as a policy sees it. */
export interface Choice {
  readonly name: string;
  /** What it has to do already. */
  readonly backlog: number;
  send(envelope: Envelope): SendResult;
}

/** What is wrong with a policy and a key together. */
export const routingFaults = ({ policy, key }: RoutingOptions): { readonly key: string | false } => ({
  key:
    policy === 'consistent-hash' &&
    key === undefined &&
    'is missing: consistent-hash needs a function that names the key of a message',
});

export class Routing {
  readonly #options: RoutingOptions;
  readonly #kernel: Kernel;
  #turn = -1;
  /** Where keys belong among these choices, whose names change with the address of the node. */
  #homes: { readonly choices: readonly Choice[]; readonly origin: string; readonly all: Homes } | undefined;

  constructor(options: RoutingOptions, kernel: Kernel) {
    this.#options = options;
    this.#kernel = kernel;
  }

  /** An ask or a stream has one answer, so it never is. */
  isForAll(envelope: Envelope): boolean {
    return this.#options.policy === 'broadcast' && envelope.reply === undefined;
  }

  /** @throws what the key throws, which is code of the user. */
  pick<T extends Choice>(envelope: Envelope, choices: readonly T[]): T | undefined {
    const { policy } = this.#options;
    const key = this.#keyOf(envelope);
    if (key !== undefined) {
      const homes = this.#homesAmong(choices);
      // A program without types may give anything, and what is no text throws here. What is sent reliably has a new key each time.
      return choices[policy === 'consistent-hash' ? homes.remembered(`${key}`) : homes.of(key)];
    }
    if (policy === 'random') return choices[atRandom(this.#kernel.runtime.random(), choices.length)];
    const ratings = policy === 'least-load' ? this.#options.ratings?.() : undefined;
    if (ratings?.length === choices.length) return choices[this.#bestRated(choices, ratings)];
    this.#turn = nextInTurn(this.#turn, choices.length);
    if (policy === 'round-robin' || policy === 'broadcast') return choices[this.#turn];
    return choices[leastLoaded(choices.length, this.#turn, (place) => choices[place]?.backlog ?? 0)];
  }

  /** Ratings are a little old, and the same for all who send: so they make a turn less likely, and nobody runs to the one best actor. */
  #bestRated(choices: readonly Choice[], ratings: readonly Rating[]): number {
    const turn = nextByShare(this.#turn, ratings, () => this.#kernel.runtime.random());
    this.#turn = turn;
    return leastLoaded(choices.length, turn, (place) => {
      const { room = 1, handicap = 0 } = ratings[place] ?? {};
      return ((choices[place]?.backlog ?? 0) + (place === turn ? 0 : handicap)) / room;
    });
  }

  #homesAmong(choices: readonly Choice[]): Homes {
    const { origin } = this.#kernel;
    if (this.#homes?.choices !== choices || this.#homes.origin !== origin)
      this.#homes = { choices, origin, all: new Homes(choices.map(({ name }) => name)) };
    return this.#homes.all;
  }

  /** Of what is sent reliably, only the one who has had it knows that it need not run again. */
  #keyOf({ method, payload, reply }: Envelope): string | undefined {
    const { policy, key } = this.#options;
    if (policy === 'consistent-hash') return key?.({ name: method.name, payload });
    return reply?.kind === 'ask' ? reply.key : undefined;
  }

  /** Each copy counts as a message. What is told is the first refusal, if there is one. */
  toAll(envelope: Envelope, choices: readonly Choice[]): SendResult {
    this.#kernel.sent += choices.length - 1;
    const results = choices.map((choice) => choice.send(envelope));
    return results.find((result) => result !== 'accepted') ?? 'accepted';
  }

  /** A send never throws, also when its key can't be told. */
  refuse(envelope: Envelope, address: string, error: unknown): SendResult {
    const why = `its key can't be told: ${messageOf(error)}`;
    this.#kernel.discard(envelope, address, 'payload-invalid');
    envelope.reply?.reject(payloadInvalid(address, envelope.method, why));
    return 'dropped';
  }
}
