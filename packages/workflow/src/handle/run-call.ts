// The sender's side of one call to a run. Each attempt carries the call's key, its total time and its age. A gateway
// continues the call of its client, whose earlier attempts may have come through other gateways.

import { isActorError, type Runtime } from '@actor/core';
import { startStopwatch } from '@actor/core/internal';
import { startRetryMaxMs } from '../history/starts.ts';
import { type CallIdentity, unwrapReplyError } from './messages.ts';
import { newToken } from './token.ts';

export class RunCall {
  readonly #identity: CallIdentity & { readonly key: string };
  readonly #runtime: Runtime;
  readonly #sinceCreatedMs: () => number;
  /** A stopwatch that starts at this process's first attempt that may have taken effect. */
  #sinceStoredMs: (() => number) | undefined;

  constructor(runtime: Runtime, { key = newToken(runtime), retryMs, ageMs }: CallIdentity) {
    this.#identity = { key, retryMs: retryMs && Math.min(retryMs, startRetryMaxMs), ageMs };
    this.#runtime = runtime;
    this.#sinceCreatedMs = startStopwatch(runtime);
  }

  /** The time since the call began. */
  get elapsedMs(): number {
    return (this.#identity.ageMs ?? 0) + this.#sinceCreatedMs();
  }

  /** True if an attempt that was made here may have taken effect. */
  get mayHaveRun(): boolean {
    return this.#sinceStoredMs !== undefined;
  }

  async attempt<T>(send: (identity: CallIdentity & { readonly key: string }) => Promise<T>): Promise<T> {
    const earlier = this.#sinceStoredMs;
    const ageMs = this.#identity.ageMs === undefined ? earlier?.() : this.elapsedMs;
    this.#sinceStoredMs ??= startStopwatch(this.#runtime);
    try {
      return await send({ ...this.#identity, ageMs });
    } catch (answer) {
      const error = unwrapReplyError(answer);
      if (isActorError(error) && error.outcome === 'none') this.#sinceStoredMs = earlier;
      throw answer;
    }
  }
}
