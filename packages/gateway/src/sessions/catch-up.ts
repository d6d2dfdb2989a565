// Lets a client that has reconnected start its queued calls without waiting for `callsPerSecond`.
//
// The gateway can't verify that the client was offline, because its last session may have been on a failed
// node. So each user has an allowance that refills at `callsPerSecond`, and a false claim gains no more than
// one further session would.

import type { ActorRef } from '@actor/core';
import { EntityProtocol } from '@actor/core/internal';
import type { GatewayContext } from '../context.ts';
import { TokenBucket } from '../token-bucket.ts';
import { isNonNegativeInteger } from './frame.ts';

/** The time in which an empty allowance refills completely. */
const allowanceMs = 120_000;
/** The maximum backlog, which is the most calls that a client's send queue can hold. */
const backlogMax = 2_200;

export class CatchUpAllowances {
  readonly #context: GatewayContext;
  /** The allowance of each user, with the least recently used first. */
  readonly #bySubject = new Map<string, TokenBucket>();

  constructor(context: GatewayContext) {
    this.#context = context;
  }

  /** Starts to catch up with the backlog that a client has announced, if it has one. */
  begin(subject: string, backlog: unknown): CatchUp | undefined {
    if (!isNonNegativeInteger(backlog) || backlog === 0) return undefined;
    const { callsPerSecond, sessionsMax } = this.#context.settings;
    const allowance = this.#bySubject.get(subject) ?? new TokenBucket(callsPerSecond, allowanceMs);
    this.#bySubject.delete(subject);
    const [oldest = subject] = this.#bySubject.set(subject, allowance).keys();
    if (this.#bySubject.size > sessionsMax) this.#bySubject.delete(oldest);
    return new CatchUp(this.#context, allowance, Math.min(backlog, backlogMax));
  }
}

/** The backlog of one connection. */
export class CatchUp {
  readonly #context: GatewayContext;
  readonly #allowance: TokenBucket;
  readonly #tellCountsByAddress = new Map<string, number>();
  #callsLeft: number;

  constructor(context: GatewayContext, allowance: TokenBucket, calls: number) {
    this.#context = context;
    this.#allowance = allowance;
    this.#callsLeft = calls;
  }

  /** Returns true if the next call may skip the rate limit. */
  tryAdmit(): boolean {
    return this.#callsLeft-- > 0 && this.#allowance.take(this.#context.runtime.monotonicMs()) === 0;
  }

  /**
   * Resolves when the next tell may be sent. Tells have no reply that would slow them down, so a backlog
   * could overflow a mailbox. After each `callsPerSecond` of them, this waits until the receiver has handled
   * those, or for the second that the rate limit would have taken.
   */
  async paceTell(receiver: ActorRef): Promise<void> {
    const { runtime, settings } = this.#context;
    const count = this.#tellCountsByAddress.get(receiver.address) ?? 0;
    const isBurstOver = count >= settings.callsPerSecond;
    this.#tellCountsByAddress.set(receiver.address, isBurstOver ? 1 : count + 1);
    if (!isBurstOver) return;
    await new Promise<void>((resolve) => {
      const timer = runtime.after(1_000, resolve);
      const proceed = (): void => resolve(timer.cancel());
      const ping = receiver.as(EntityProtocol).ask.$ping(undefined, { timeoutMs: settings.askMaxMs });
      ping.then(proceed, () => {});
    });
  }
}
