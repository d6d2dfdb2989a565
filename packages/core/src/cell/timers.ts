// Manages the timers of one actor. Their number is bounded, and all are cancelled when the actor stops or
// restarts.
//
// A timer either runs a callback or sends a message to the actor. Due callbacks alternate with the messages
// in the mailbox. A timer's message waits in the mailbox like any other. A timer can be cancelled until its
// callback or its message starts to run.

import type { Headers, Message } from '../contract/envelope.ts';
import { timersFullError } from '../contract/caller-errors.ts';
import type { Runtime, Timer } from '../runtime/runtime.ts';
import { type TimerClock, timerClockOf } from '../runtime/time-skipping.ts';

export interface TimersOptions {
  readonly runtime: Runtime;
  readonly timersMax: number;
  /** The actor that owns the timers. */
  readonly owner: { readonly address: string };
  /** Called when a timer callback becomes due. */
  readonly onDue: () => void;
  /**
   * Adds an entry to the mailbox that holds the place of the timer's message until its turn comes. Returns
   * false if the mailbox is full.
   */
  readonly enqueue: (timer: ActorTimer) => boolean;
}

/** The settings of a timer. The timer is due after `ms`, and then every `ms` if `repeats` is true. */
export interface TimerSpec {
  readonly ms: number;
  readonly repeats: boolean;
  /** True if the timer prevents the entity from being passivated. */
  readonly keepAlive: boolean;
  /** The option of `ctx.every`. */
  readonly isPoll?: boolean;
  /** The callback to run, or the message to handle. */
  readonly body: (() => unknown) | Message;
  /** The headers of the message whose handler set the timer. */
  readonly headers: Headers | undefined;
}

export class Timers {
  readonly runtime: Runtime;
  readonly #options: TimersOptions;
  readonly #activeTimers = new Set<Timer>();
  /** The due timers that are waiting to run, oldest first. */
  readonly #dueTimers = new Set<ActorTimer>();
  /** The due timers that are waiting in the mailbox for their turn to send their message. */
  readonly #timersInMailbox = new Set<ActorTimer>();
  /** True if the last thing that the actor ran was a timer, in which case a waiting message goes next. */
  #wasLastRunTimer = false;

  constructor(options: TimersOptions) {
    this.runtime = options.runtime;
    this.#options = options;
  }

  get isEmpty(): boolean {
    return this.#activeTimers.size === 0;
  }

  get hasDueTimers(): boolean {
    return this.#dueTimers.size > 0;
  }

  /** True if any timer prevents the entity from being passivated. */
  get keepAlive(): boolean {
    for (const timer of this.#activeTimers)
      if (timer instanceof ActorTimer && timer.spec.keepAlive) return true;
    return false;
  }

  /** @throws {@link ActorError} ACTOR_TIMERS_FULL if the actor already has `timersMax` timers. */
  set(spec: TimerSpec): Timer {
    this.#requireCapacity();
    const timer = new ActorTimer(this, spec);
    this.#activeTimers.add(timer);
    return timer;
  }

  /**
   * Tracks a timer that was created elsewhere, until it is removed.
   * @throws {@link ActorError} ACTOR_TIMERS_FULL if the actor already has `timersMax` timers.
   */
  add(timer: Timer): void {
    this.#requireCapacity();
    this.#activeTimers.add(timer);
  }

  remove(timer: Timer): void {
    this.#activeTimers.delete(timer);
    if (!(timer instanceof ActorTimer)) return;
    this.#dueTimers.delete(timer);
    this.#timersInMailbox.delete(timer);
  }

  /** Marks a timer as due. The tick is skipped if the previous one is still waiting. */
  markDue(timer: ActorTimer): void {
    if (this.#dueTimers.has(timer) || this.#timersInMailbox.has(timer)) return;
    const { enqueue, onDue } = this.#options;
    if (typeof timer.spec.body !== 'function' && enqueue(timer)) this.#timersInMailbox.add(timer);
    else {
      this.#dueTimers.add(timer);
      onDue();
    }
  }

  /**
   * Returns the settings of a due timer that has waited in the mailbox and has now reached its front. Returns
   * undefined if the timer was cancelled in the meantime.
   */
  take(timer: ActorTimer): TimerSpec | undefined {
    return this.#timersInMailbox.delete(timer) ? this.#beginTick(timer) : undefined;
  }

  /**
   * Returns the settings of the next timer to run, or undefined if none is due or a waiting message has
   * priority.
   */
  next(isMessageWaiting: boolean): TimerSpec | undefined {
    const [timer] = this.#dueTimers;
    const isTurn = timer !== undefined && !(this.#wasLastRunTimer && isMessageWaiting);
    this.#wasLastRunTimer = isTurn;
    if (!isTurn) return undefined;
    this.#dueTimers.delete(timer);
    return this.#beginTick(timer);
  }

  cancelAll(): void {
    for (const timer of this.#activeTimers) timer.cancel();
  }

  #beginTick(timer: ActorTimer): TimerSpec {
    if (timer.spec.repeats) timer.skipMissedTicks();
    else this.#activeTimers.delete(timer);
    return timer.spec;
  }

  #requireCapacity(): void {
    const { timersMax, owner } = this.#options;
    if (this.#activeTimers.size >= timersMax) throw timersFullError(owner.address, timersMax);
  }
}

/**
 * A timer of an actor. It counts towards `timersMax` until it is cancelled or has run for the last time. The
 * limit therefore also bounds the timers that are due but haven't run yet.
 */
export class ActorTimer implements Timer {
  readonly spec: TimerSpec;
  readonly #timers: Timers;
  readonly #clock: TimerClock;
  readonly #startMs: number;
  /** The number of the tick that is scheduled next. */
  #nextTickNumber = 0;
  /** The number of the last tick that has run or was skipped. */
  #lastHandledTick = 0;
  #runtimeTimer: Timer | undefined;

  constructor(timers: Timers, spec: TimerSpec) {
    this.spec = spec;
    this.#timers = timers;
    this.#clock = timerClockOf(timers.runtime, spec);
    this.#startMs = this.#clock.monotonicMs();
    this.#scheduleNextTick();
  }

  cancel(): void {
    this.#timers.remove(this);
    this.#runtimeTimer?.cancel();
  }

  /** Skips all ticks that are already due, so that a late timer runs only once for all of them. */
  skipMissedTicks(): void {
    this.#lastHandledTick = Math.floor(this.#elapsedMs / this.spec.ms);
  }

  get #elapsedMs(): number {
    return this.#clock.monotonicMs() - this.#startMs;
  }

  // Ticks are aligned to the start time, so that a late tick doesn't shift later ones. Missed ticks are
  // skipped.
  #scheduleNextTick(): void {
    const { ms } = this.spec;
    const elapsedMs = this.#elapsedMs;
    this.#nextTickNumber =
      this.#nextTickNumber === 0 ? 1 : Math.max(this.#nextTickNumber, Math.floor(elapsedMs / ms)) + 1;
    const waitMs = Math.max(0, this.#nextTickNumber * ms - elapsedMs);
    this.#runtimeTimer = this.#clock.after(waitMs, () => this.#fire());
  }

  #fire(): void {
    const isMissed = this.#nextTickNumber <= this.#lastHandledTick;
    if (this.spec.repeats) this.#scheduleNextTick();
    if (!isMissed) this.#timers.markDue(this);
  }
}
