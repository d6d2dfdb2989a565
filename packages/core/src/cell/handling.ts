// The message in hand, as the context of its handler has it: also after an `await`, and when the handler has returned and the actor
// is busy with the next one.

import type { Headers } from '../contract/envelope.ts';
import type { ActorRef } from '../contract/ref.ts';
import { keepShape } from '../shapes.ts';

/** Whom a context belongs to that is not for all: one message or one stream. */
export interface Subject extends Sent {
  readonly signal: AbortSignal;
}

/**
 * Messages of one sender, whose handlers return at once. They share a context, as one for each message would cost as much as the message:
 * whatever such a handler leaves behind still knows whose message it was.
 */
export interface Sent {
  readonly sender: ActorRef | undefined;
  readonly headers: Headers | undefined;
}

/** The abort signals of an actor's runs. */
export interface RunSignals {
  /** The run that is under way; 0 for none. */
  readonly runId: number;
  /** The signal of the hook or timer body whose code calls; undefined when none is under way. */
  readonly hookSignal: AbortSignal | undefined;
  /** The signal of that run. It is aborted already when the run is not the one under way. */
  signalOf(runId: number): AbortSignal;
}

/** One message, whose handler may take its time. */
export class Handling implements Subject {
  declare readonly sender: ActorRef | undefined;
  declare readonly headers: Headers | undefined;
  readonly #cell: RunSignals;
  readonly #runId: number;
  #signal: AbortSignal | undefined;

  constructor(cell: RunSignals, runId: number, message: Sent) {
    this.sender = message.sender;
    this.headers = message.headers;
    this.#cell = cell;
    this.#runId = runId;
  }

  get signal(): AbortSignal {
    // The body of a timer has the context of the handler that has set it, and a signal of its own.
    const hook = this.#cell.hookSignal;
    if (hook !== undefined) return hook;
    // Looks again each time: a handler that computes in a thread of its own lets nobody tell it that it may stop.
    if (this.#signal === undefined || this.#cell.runId === this.#runId)
      this.#signal = this.#cell.signalOf(this.#runId);
    return this.#signal;
  }
}

keepShape(Handling, undefined, 0, {});
