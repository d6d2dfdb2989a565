// Who has messages waiting, and since when. Every such actor runs, is about to run, or waits to be restarted, so that nobody else is
// looked at, however many actors live.

import { Cell } from '../cell/cell.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { CapacityUsage } from '../runtime/capacity.ts';

export interface MailboxInspection {
  /** The address. */
  readonly actor: string;
  readonly waiting: number;
  /**
   * For how long at least the oldest of these messages has been waiting. It is known from one look to the next, so that messages that
   * came since the last one have 0; undefined at the first look.
   */
  readonly oldestMs?: number | undefined;
}

/** The mailboxes of all actors of a contract. */
interface WaitingMail {
  readonly messages: number;
  readonly oldestMs: number;
}

interface Mailboxes {
  /** The deepest first. */
  readonly deepest: readonly MailboxInspection[];
  /** By the name of the contract. */
  readonly waiting: ReadonlyMap<string, WaitingMail>;
}

const deepestMax = 20;
/** In each of the three groups. When more actors have work, each look is at some of them, which stand for all. */
const lookedAtMax = 2_500;
/** So many of them are asked since when their messages wait. */
const agesMax = 500;

export class MailboxSurvey {
  readonly #kernel: Kernel;
  #looks = 0;

  constructor(kernel: Kernel) {
    this.#kernel = kernel;
  }

  look(): Mailboxes {
    const { current, dispatcher, runs, resting, runtime } = this.#kernel;
    const tally = new Tally(runtime.monotonicMs());
    // Whoever looks may be a handler.
    tally.add(current, 1);
    for (const list of [dispatcher.ready, runs, resting]) {
      const step = Math.max(1, Math.ceil(list.length / lookedAtMax));
      for (let index = this.#looks % step; index < list.length; index += step)
        tally.add(list.at(index), step);
    }
    this.#looks += 1;
    return tally;
  }

  /** Returns the fullest mailbox of each protocol, also while all of them are empty, so that its gauge exists from the start. */
  capacity(): readonly CapacityUsage[] {
    const { counts, dispatcher, runs, resting } = this.#kernel;
    const fullest = new Map<string, CapacityUsage>();
    for (const { protocol: scope, mailboxMax: max } of counts.protocols())
      if (max !== undefined) fullest.set(scope, { limit: 'mailbox.capacity', scope, used: 0, max });
    for (const list of [dispatcher.ready, runs, resting]) {
      const step = Math.max(1, Math.ceil(list.length / lookedAtMax));
      for (let index = this.#looks % step; index < list.length; index += step) {
        const cell: unknown = list.at(index);
        if (!(cell instanceof Cell) || cell.waiting === 0) continue;
        const { capacity: max, overflow } = cell.mailboxOptions;
        const [scope, used] = [cell.protocol.name, cell.waiting];
        // A mailbox that drops messages on purpose is meant to be full.
        if (overflow === 'reject' && used > (fullest.get(scope)?.used ?? 0))
          fullest.set(scope, { limit: 'mailbox.capacity', scope, used, max });
      }
    }
    return [...fullest.values()];
  }
}

class Tally implements Mailboxes {
  readonly waiting = new Map<string, { messages: number; oldestMs: number }>();
  readonly #nowMs: number;
  readonly #deepest: {
    readonly cell: Cell;
    readonly waiting: number;
    readonly oldestMs: number | undefined;
  }[] = [];

  #ages = 0;

  constructor(nowMs: number) {
    this.#nowMs = nowMs;
  }

  get deepest(): readonly MailboxInspection[] {
    return this.#deepest.map(({ cell, waiting, oldestMs }) => ({ actor: cell.address, waiting, oldestMs }));
  }

  /** @param standsFor - so many actors, itself included */
  add(one: unknown, standsFor: number): void {
    if (!(one instanceof Cell) || one.waiting === 0) return;
    const { waiting, protocol } = one;
    this.#ages += 1;
    const oldestMs = this.#ages > agesMax ? undefined : one.oldestMs(this.#nowMs);
    let sum = this.waiting.get(protocol.name);
    if (sum === undefined) this.waiting.set(protocol.name, (sum = { messages: 0, oldestMs: 0 }));
    sum.messages += waiting * standsFor;
    sum.oldestMs = Math.max(sum.oldestMs, oldestMs ?? 0);
    const deepest = this.#deepest;
    if (deepest.length === deepestMax && waiting <= (deepest.at(-1)?.waiting ?? 0)) return;
    const at = deepest.findIndex((other) => other.waiting < waiting);
    deepest.splice(at < 0 ? deepest.length : at, 0, { cell: one, waiting, oldestMs });
    deepest.length = Math.min(deepest.length, deepestMax);
  }
}
