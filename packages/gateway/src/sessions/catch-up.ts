// Decides how many calls a client that has reconnected may start without waiting for `callsPerSecond`.
//
// The gateway can't verify that the client was offline, because its last session may have been on a failed node. So each
// user has an allowance that refills at `callsPerSecond`, and a false claim gains no more than one further session would.

import type { GatewayContext } from '../context.ts';
import { isNonNegativeInteger } from './frame.ts';

/** A full allowance holds the calls of this much time. */
const allowanceMs = 120_000;
/** No client's send queue holds more calls. */
const backlogMax = 2_200;

export class CatchUpAllowances {
  readonly #context: GatewayContext;
  /** The time at which each user's allowance is full again, with the least recently used first. */
  readonly #fullAtMs = new Map<string, number>();

  constructor(context: GatewayContext) {
    this.#context = context;
  }

  /** Returns how many calls of the backlog that a client has announced are exempt from the rate limit. */
  take(subject: string, backlog: unknown): number {
    if (!isNonNegativeInteger(backlog) || backlog === 0) return 0;
    const { runtime, settings } = this.#context;
    const [nowMs, msPerCall] = [runtime.monotonicMs(), 1_000 / settings.callsPerSecond];
    for (const [user, fullAtMs] of this.#fullAtMs) {
      if (fullAtMs > nowMs && this.#fullAtMs.size <= settings.sessionsMax) break;
      this.#fullAtMs.delete(user);
    }
    const usedMs = Math.max(0, (this.#fullAtMs.get(subject) ?? nowMs) - nowMs);
    const calls = Math.min(backlog, backlogMax, Math.floor((allowanceMs - usedMs) / msPerCall));
    this.#fullAtMs.delete(subject);
    this.#fullAtMs.set(subject, nowMs + usedMs + calls * msPerCall);
    return calls;
  }
}
