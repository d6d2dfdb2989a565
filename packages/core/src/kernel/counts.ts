// What the actors of each contract do and have done, as numbers that all actors of a contract share: counting costs a message
// one addition, and a look at the numbers takes as long for a million actors as for ten.

import type { Decision } from '../contract/supervision.ts';
import { isActorError } from '../errors.ts';
import { Failures } from './failures.ts';

/** What became of a message that a handler has seen to its end. `cancelled`: the handler gave up, as its signal was aborted. */
export const outcomes = ['ok', 'failed', 'refused', 'cancelled'] as const;
export type Outcome = (typeof outcomes)[number];

export function outcomeOf(error: unknown, gaveUp = false): Outcome {
  if (gaveUp) return 'cancelled';
  return isActorError(error, 'ACTOR_REFUSED') ? 'refused' : 'failed';
}

/** One message of a contract. */
export class MessageCounts implements Record<Outcome, number> {
  /** The name of the contract. */
  readonly protocol: string;
  readonly name: string;
  ok = 0;
  failed = 0;
  refused = 0;
  cancelled = 0;
  /** With so many that are `ok` the next one is timed. */
  timedFrom: number;

  constructor(protocol: string, name: string, timedFrom: number) {
    this.protocol = protocol;
    this.name = name;
    this.timedFrom = timedFrom;
  }

  get handled(): number {
    return this.ok + this.failed + this.refused + this.cancelled;
  }
}

export class ProtocolCounts {
  /** The name of the contract. */
  readonly protocol: string;
  /** Those that live. */
  actors = 0;
  /** The capacity of their mailboxes. Undefined if those are unbounded, or drop messages when they are full. */
  mailboxMax: number | undefined = undefined;
  /** By name. */
  readonly messages: Map<string, MessageCounts> = new Map();
  /** What was decided about actors that failed. */
  readonly decisions: Map<Decision['kind'], number> = new Map();
  readonly failures: Failures = new Failures();
  readonly #timedFrom: number;

  constructor(protocol: string, timedFrom: number) {
    this.protocol = protocol;
    this.#timedFrom = timedFrom;
  }

  /** Those of one message; the same object each time. */
  of(message: string): MessageCounts {
    let counts = this.messages.get(message);
    if (counts === undefined) {
      counts = new MessageCounts(this.protocol, message, this.#timedFrom);
      this.messages.set(message, counts);
    }
    return counts;
  }

  get handled(): number {
    return this.sum('handled');
  }

  sum(what: Outcome | 'handled'): number {
    let sum = 0;
    for (const counts of this.messages.values()) sum += counts[what];
    return sum;
  }
}

/** By the names of the contracts, as protocols are told apart. */
export class Counts {
  readonly #protocols = new Map<string, ProtocolCounts>();
  readonly #timedFrom: number;

  /** @param areTimed - some of the messages */
  constructor(areTimed: boolean) {
    this.#timedFrom = areTimed ? 0 : Infinity;
  }

  /** Those of one contract; the same object each time. */
  of(protocol: string): ProtocolCounts {
    let counts = this.#protocols.get(protocol);
    if (counts === undefined)
      this.#protocols.set(protocol, (counts = new ProtocolCounts(protocol, this.#timedFrom)));
    return counts;
  }

  protocols(): Iterable<ProtocolCounts> {
    return this.#protocols.values();
  }

  /** Messages that a handler has seen to its end. */
  get handled(): number {
    let sum = 0;
    for (const { handled } of this.protocols()) sum += handled;
    return sum;
  }
}
