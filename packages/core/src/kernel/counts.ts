// Counts actors and messages per protocol. All actors of a protocol share the counters, so counting costs one
// addition per message, and reading takes the same time for a million actors as for ten.

import type { SupervisionDecision } from '../contract/supervision.ts';
import { isActorError } from '../errors.ts';
import { RecentFailures } from './failures.ts';

/**
 * The possible results of a handler. `cancelled` means that the handler ended because its signal was aborted.
 */
export const outcomes = ['ok', 'failed', 'refused', 'cancelled'] as const;
export type Outcome = (typeof outcomes)[number];

export function outcomeOf(error: unknown, wasCancelled = false): Outcome {
  if (wasCancelled) return 'cancelled';
  return isActorError(error, 'ACTOR_REFUSED') ? 'refused' : 'failed';
}

/** The counters for one message of a protocol. */
export class MessageCounts implements Record<Outcome, number> {
  /** The name of the protocol. */
  readonly protocol: string;
  readonly name: string;
  ok = 0;
  failed = 0;
  refused = 0;
  cancelled = 0;
  /**
   * The value of the `ok` counter at which the next handler duration is measured. Only a sample of the
   * messages is timed.
   */
  nextSampleAtOkCount: number;

  constructor(protocol: string, name: string, nextTimedAt: number) {
    this.protocol = protocol;
    this.name = name;
    this.nextSampleAtOkCount = nextTimedAt;
  }

  get handled(): number {
    return this.ok + this.failed + this.refused + this.cancelled;
  }
}

export class ProtocolCounts {
  /** The name of the protocol. */
  readonly protocol: string;
  /** The number of running actors. */
  runningActorCount = 0;
  /**
   * The capacity of the actors' mailboxes. It is undefined if they are unbounded or drop messages when full.
   */
  mailboxMax: number | undefined = undefined;
  hasViews = false;
  /** The number of open streams of views. */
  viewStreamCount = 0;
  /** How often a view has been computed. */
  viewEvaluationCount = 0;
  /** The counters of each message, by name. */
  readonly messages: Map<string, MessageCounts> = new Map();
  /** The number of supervision decisions of each kind. */
  readonly supervisionDecisionCounts: Map<SupervisionDecision['kind'], number> = new Map();
  readonly failures: RecentFailures = new RecentFailures();
  readonly #firstSampleAtCount: number;

  constructor(protocol: string, nextTimedAt: number) {
    this.protocol = protocol;
    this.#firstSampleAtCount = nextTimedAt;
  }

  /** Returns the counters of a message, and creates them on first use. */
  getOrCreate(message: string): MessageCounts {
    let counts = this.messages.get(message);
    if (counts === undefined) {
      counts = new MessageCounts(this.protocol, message, this.#firstSampleAtCount);
      this.messages.set(message, counts);
    }
    return counts;
  }

  get handled(): number {
    return this.sum('handled');
  }

  sum(counter: Outcome | 'handled'): number {
    let sum = 0;
    for (const counts of this.messages.values()) sum += counts[counter];
    return sum;
  }
}

/** The counters of all protocols, by protocol name. */
export class SystemCounts {
  /** The number of outcomes that the protocols count for work outside handlers. No message was sent for them. */
  workCount = 0;
  readonly #protocols = new Map<string, ProtocolCounts>();
  readonly #firstSampleAtCount: number;

  /** @param areTimed - true if a sample of the messages is timed */
  constructor(areTimed: boolean) {
    this.#firstSampleAtCount = areTimed ? 0 : Infinity;
  }

  /** Returns the counters of a protocol, and creates them on first use. */
  getOrCreate(protocol: string): ProtocolCounts {
    let counts = this.#protocols.get(protocol);
    if (counts === undefined)
      this.#protocols.set(protocol, (counts = new ProtocolCounts(protocol, this.#firstSampleAtCount)));
    return counts;
  }

  protocols(): Iterable<ProtocolCounts> {
    return this.#protocols.values();
  }

  /** The total number of messages whose handler has finished. */
  get handled(): number {
    let sum = 0;
    for (const { handled } of this.protocols()) sum += handled;
    return sum - this.workCount;
  }
}
