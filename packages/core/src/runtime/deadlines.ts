// Every pending deadline of a system under one timer of the runtime, because most asks are answered long before theirs
// and a timer each would cost more than the ask. A wheel of slots holds doubly linked lists, so adding and removing
// take constant time; soon after the last has left, nothing is armed.

import type { Runtime, Timer } from './runtime.ts';

/**
 * An entry; the links belong to the wheel.
 * @experimental
 */
export interface Pending {
  readonly deadlineMs: number;
  before: Pending | undefined;
  after: Pending | undefined;
  /** Called once, after the entry has left the wheel. */
  expire(): void;
}

const slots = 512;
const slotMs = 16;
/** After the last entry of a long sequence, the timer may be armed for twice this time. */
const restMaxMs = 256;

/**
 * For whoever has many deadlines, most of which never come.
 * @experimental
 */
export class Deadlines {
  readonly #runtime: Runtime;
  readonly #heads: (Pending | undefined)[] = Array.from({ length: slots });
  readonly #fire = (): void => this.#turn();
  readonly #rest = (): void => {
    this.#restTimer = undefined;
    this.#restMs = this.#wasUsed ? Math.min(2 * this.#restMs, restMaxMs) : slotMs;
    if (this.#count > 0) return;
    if (this.#wasUsed) this.#restLater();
    else this.#disarm();
  };
  #count = 0;
  #timer: Timer | undefined;
  /** No deadline is earlier. */
  #armedMs = Infinity;
  #restTimer: Timer | undefined;
  #restMs = slotMs;
  /** An entry has come since the rest began. */
  #wasUsed = false;

  constructor(runtime: Runtime) {
    this.#runtime = runtime;
  }

  add(entry: Pending): void {
    this.#count += 1;
    this.#wasUsed = true;
    const slot = slotOf(entry.deadlineMs);
    const head = this.#heads[slot];
    entry.after = head;
    if (head !== undefined) head.before = entry;
    this.#heads[slot] = entry;
    if (entry.deadlineMs < this.#armedMs) this.#arm(entry.deadlineMs);
  }

  /** The entry must be in the wheel. */
  remove(entry: Pending): void {
    const { before, after } = entry;
    if (before === undefined) this.#heads[slotOf(entry.deadlineMs)] = after;
    else before.after = after;
    if (after !== undefined) after.before = before;
    entry.before = undefined;
    entry.after = undefined;
    this.#count -= 1;
    if (this.#count === 0 && this.#restTimer === undefined) this.#restLater();
  }

  /** Cancels the timers at once if no entry is pending, so that they don't delay the end of the process. */
  disarmIfIdle(): void {
    if (this.#count > 0) return;
    this.#restTimer?.cancel();
    this.#restTimer = undefined;
    this.#disarm();
  }

  /** Disarming at once would set and cancel a timer for each ask of a sequence. The longer that goes on, the longer is the rest. */
  #restLater(): void {
    this.#wasUsed = false;
    this.#restTimer = this.#runtime.after(this.#restMs, this.#rest);
  }

  /** Some of the entries, `max` at most: those whose deadline comes first, and some whose deadline is seconds away. */
  next(max: number): readonly Pending[] {
    const next: Pending[] = [];
    const first = tickOf(this.#armedMs);
    for (let tick = first; tick < first + slots; tick += 1) {
      for (let entry = this.#heads[tick % slots]; entry !== undefined; entry = entry.after) {
        if (next.length === max) return next;
        next.push(entry);
      }
    }
    return next;
  }

  #turn(): void {
    const first = tickOf(this.#armedMs);
    this.#timer = undefined;
    this.#armedMs = Infinity;
    const nowMs = this.#runtime.monotonicMs();
    const last = Math.min(tickOf(nowMs), first + slots - 1);
    for (let tick = first; tick <= last; tick += 1) this.#expire(tick % slots, nowMs);
    // An entry that came meanwhile may be overdue already.
    if (this.#count > 0) this.#arm(Math.min(this.#armedMs, this.#earliest(tickOf(nowMs))));
  }

  #expire(slot: number, nowMs: number): void {
    const due: Pending[] = [];
    for (let entry = this.#heads[slot]; entry !== undefined; entry = entry.after) {
      if (entry.deadlineMs <= nowMs) due.push(entry);
    }
    // Entries are added at the head, so the oldest is the last. One that expires may settle others.
    for (const entry of due.reverse()) {
      if (entry.before === undefined && this.#heads[slot] !== entry) continue;
      this.remove(entry);
      entry.expire();
    }
  }

  /** The next deadline, or the end of the wheel when all are further away than it reaches. */
  #earliest(first: number): number {
    for (let tick = first; tick < first + slots; tick += 1) {
      let earliest = Infinity;
      for (let entry = this.#heads[tick % slots]; entry !== undefined; entry = entry.after) {
        if (tickOf(entry.deadlineMs) === tick) earliest = Math.min(earliest, entry.deadlineMs);
      }
      if (earliest < Infinity) return earliest;
    }
    return (first + slots - 1) * slotMs;
  }

  #arm(deadlineMs: number): void {
    this.#timer?.cancel();
    this.#armedMs = deadlineMs;
    this.#timer = this.#runtime.after(Math.max(0, deadlineMs - this.#runtime.monotonicMs()), this.#fire);
  }

  #disarm(): void {
    this.#timer?.cancel();
    this.#timer = undefined;
    this.#armedMs = Infinity;
  }
}

const tickOf = (ms: number): number => Math.floor(ms / slotMs);
const slotOf = (ms: number): number => tickOf(ms) % slots;
