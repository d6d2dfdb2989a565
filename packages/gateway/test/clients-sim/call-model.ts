// Records each call of a page, each transmission of its frame and each run of its handler, and checks that
// they are consistent.
import { isActorError } from '@actor/core';
import type { Simulation } from '@actor/core/testkit';
import { oneEuroInCents, type Payment } from './contract.ts';

interface Call {
  readonly kind: 'ask' | 'tell' | 'reliable tell';
  /** The user who was signed in when the page opened. */
  readonly user: string;
  /** True if the user's login must have ended before the call was made. */
  readonly isForbidden?: boolean;
  readonly deadlineMs: number;
  runs: number;
  result?: 'done' | 'not run' | 'unknown';
}

/** The tolerance for rounded timers and for timeouts sent as whole milliseconds. */
const roundingMs = 2;

export class CallModel {
  readonly #simulation: Simulation;
  readonly #calls = new Map<string, Call>();
  readonly #violations: string[] = [];

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
  }

  /** Records the call, makes it with `send`, and records how it ends. */
  make(
    id: string,
    call: Pick<Call, 'kind' | 'user' | 'isForbidden'>,
    timeoutMs: number,
    send: () => unknown,
  ): void {
    const made: Call = { ...call, deadlineMs: this.#simulation.nowMs + timeoutMs, runs: 0 };
    this.#calls.set(id, made);
    const sent = send();
    if (!(sent instanceof Promise)) return;
    sent.then(
      () => (made.result = 'done'),
      (error) => (made.result = isActorError(error) && error.outcome === 'none' ? 'not run' : 'unknown'),
    );
  }

  /** Checks the timeout of a frame that a page has written to its socket. */
  sent(text: string): void {
    const { p, ms } = JSON.parse(text) as { p?: Partial<Payment>; ms?: number };
    const call = this.#calls.get(p?.id ?? '');
    if (call === undefined || call.kind === 'tell') return;
    const leftMs = call.deadlineMs - this.#simulation.nowMs;
    if (leftMs < -roundingMs)
      this.#fail(`expired: ${p?.id} was sent ${Math.round(-leftMs)} ms after its deadline`);
    else if ((ms ?? Infinity) > leftMs + roundingMs)
      this.#fail(`deadline: ${p?.id} was sent with ${ms} ms, but had ${Math.round(leftMs)} ms left`);
  }

  /**
   * Records a run of a handler.
   * @param subjects - The subject in the message headers, and the owner of the account that received the
   * message.
   */
  ran({ id, amount }: Payment, subjects: readonly unknown[]): void {
    const call = this.#calls.get(id) as Call;
    call.runs += 1;
    if (call.isForbidden === true) this.#fail(`revocation: ${id} ran after its token was revoked`);
    if (subjects.some((subject) => subject !== call.user))
      this.#fail(`user: the ${call.kind} ${id} of ${call.user} ran as ${subjects.join(' and ')}`);
    if (amount !== oneEuroInCents) this.#fail(`schema: one euro arrived as ${amount} cents in ${id}`);
  }

  isDone(id: string): boolean {
    return this.#calls.get(id)?.result === 'done';
  }

  *violations(): Generator<string> {
    yield* this.#violations;
    for (const [id, { kind, runs, result }] of this.#calls) {
      // An account has no store, so it loses its deduplication keys when it moves. The replicated log checks
      // deduplication instead.
      const runsMax = result === 'not run' ? 0 : kind === 'reliable tell' ? Infinity : 1;
      if (kind !== 'tell' && result === undefined) yield `progress: the ${kind} ${id} never ended`;
      if (runs > runsMax || (result === 'done' && runs === 0))
        yield `outcome: the ${kind} ${id} ran ${runs} times, and its result is "${result}"`;
    }
  }

  #fail(text: string): void {
    this.#violations.push(`${text} (at ${Math.round(this.#simulation.nowMs)} ms)`);
  }
}
