// Samples the mailboxes that have queued messages. An actor with queued messages is always running, scheduled
// or in its restart backoff, so idle actors are never visited.

import { Cell } from '../cell/cell.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { CapacityUsage } from '../runtime/capacity.ts';

/** The queued messages of one actor. */
export interface MailboxInspection {
  /** The actor's address. */
  readonly actor: string;
  readonly waiting: number;
  /**
   * A lower bound for the age of the oldest queued message. It is measured between inspections, so it is 0
   * for messages that arrived since the previous one, and undefined at the first.
   */
  readonly oldestMs?: number | undefined;
}

const reportedMailboxesMax = 20;
/**
 * The maximum number of actors to visit in each of the lists of scheduled, awaiting and restarting actors.
 * Longer lists are sampled, and the result is extrapolated.
 */
const sampledActorsMax = 2_500;
/** The maximum number of actors whose message age is measured per sample. */
const ageMeasurementsMax = 500;

export class MailboxSampler {
  readonly #kernel: Kernel;
  #sampleCount = 0;

  constructor(kernel: Kernel) {
    this.#kernel = kernel;
  }

  sample(): MailboxSample {
    const { currentCaller, dispatcher, awaitingActors, actorsInRestartBackoff, runtime } = this.#kernel;
    const tally = new MailboxSample(runtime.monotonicMs());
    // The loop below covers the actors that are scheduled, awaiting or restarting. An actor that calls this
    // method from its handler is in none of those lists, so it is added separately.
    tally.add(currentCaller, 1);
    for (const list of [dispatcher.readyQueue, awaitingActors, actorsInRestartBackoff]) {
      const step = Math.max(1, Math.ceil(list.length / sampledActorsMax));
      for (let index = this.#sampleCount % step; index < list.length; index += step)
        tally.add(list.at(index), step);
    }
    this.#sampleCount += 1;
    return tally;
  }

  /**
   * Returns the usage of the fullest mailbox of each protocol. A protocol whose mailboxes are all empty is
   * reported with 0, so that its gauge exists from the start.
   */
  capacity(): readonly CapacityUsage[] {
    const { counts, dispatcher, awaitingActors, actorsInRestartBackoff } = this.#kernel;
    const fullest = new Map<string, CapacityUsage>();
    for (const { protocol: scope, mailboxMax: max } of counts.protocols())
      if (max !== undefined) fullest.set(scope, { limit: 'mailbox.capacity', scope, used: 0, max });
    for (const list of [dispatcher.readyQueue, awaitingActors, actorsInRestartBackoff]) {
      const step = Math.max(1, Math.ceil(list.length / sampledActorsMax));
      for (let index = this.#sampleCount % step; index < list.length; index += step) {
        const cell: unknown = list.at(index);
        if (!(cell instanceof Cell) || cell.waiting === 0) continue;
        const { capacity: max, overflow } = cell.mailboxOptions;
        const [scope, used] = [cell.protocol.name, cell.waiting];
        // A mailbox with a drop policy is expected to be full, so it is not reported.
        if (overflow === 'reject' && used > (fullest.get(scope)?.used ?? 0))
          fullest.set(scope, { limit: 'mailbox.capacity', scope, used, max });
      }
    }
    return [...fullest.values()];
  }
}

class MailboxSample {
  /** The queued messages of all actors of each protocol, by protocol name. */
  readonly waiting: Map<string, { messages: number; oldestMs: number }> = new Map();
  readonly #nowMs: number;
  readonly #fullestMailboxes: {
    readonly cell: Cell;
    readonly waiting: number;
    readonly oldestMs: number | undefined;
  }[] = [];

  #ageMeasurementCount = 0;

  constructor(nowMs: number) {
    this.#nowMs = nowMs;
  }

  /** The fullest mailboxes, in descending order. */
  get deepest(): readonly MailboxInspection[] {
    return this.#fullestMailboxes.map(({ cell, waiting, oldestMs }) => ({
      actor: cell.address,
      waiting,
      oldestMs,
    }));
  }

  /**
   * Adds an actor's mailbox to the totals.
   * @param weight - the number of actors that this one represents, including itself
   */
  add(candidate: unknown, weight: number): void {
    if (!(candidate instanceof Cell) || candidate.waiting === 0) return;
    const { waiting, protocol } = candidate;
    this.#ageMeasurementCount += 1;
    const oldestMs =
      this.#ageMeasurementCount > ageMeasurementsMax ? undefined : candidate.oldestMs(this.#nowMs);
    let sum = this.waiting.get(protocol.name);
    if (sum === undefined) this.waiting.set(protocol.name, (sum = { messages: 0, oldestMs: 0 }));
    sum.messages += waiting * weight;
    sum.oldestMs = Math.max(sum.oldestMs, oldestMs ?? 0);
    const deepest = this.#fullestMailboxes;
    if (deepest.length === reportedMailboxesMax && waiting <= (deepest.at(-1)?.waiting ?? 0)) return;
    const at = deepest.findIndex((other) => other.waiting < waiting);
    deepest.splice(at < 0 ? deepest.length : at, 0, { cell: candidate, waiting, oldestMs });
    deepest.length = Math.min(deepest.length, reportedMailboxesMax);
  }
}
