// One ask or stream of the client: the sink that waits for the gateway, with its deadline and its signal. And trying again.

import { ActorError, type AskOptions, isActorError } from '@actor/core';
import type { Envelope, Request, Withdrawal } from '@actor/core/plugin';
import type { Target } from './outbox.ts';
import type { Session } from './session.ts';

export interface OpenCall {
  /** The answer to an ask, or the end of a stream. */
  readonly done: Promise<unknown>;
  /** The reader of a stream takes so many more values. */
  grant(added: number): void;
}

/** The exchange reads no more of an envelope than this. */
export const envelopeOf = (target: Target, payload: unknown, reply?: object): Envelope =>
  ({ method: { name: target.address }, payload, reply }) as Envelope;

/** @param next - takes the values of a stream; without it, this is an ask */
export function request(
  session: Session,
  target: Target,
  payload: unknown,
  { timeoutMs = Infinity, signal }: AskOptions,
  next?: (value: unknown) => void,
): OpenCall {
  const sink: Pick<Request, 'stage' | 'onAbort'> & { onCredit?: (added: number) => void } = {
    stage: 'queued',
    onAbort: undefined,
  };
  const done = new Promise((resolve, reject) => {
    if (signal?.aborted) throw signal.reason;
    if (!(timeoutMs > 0)) throw new ActorError('ACTOR_CONFIG_INVALID', 'timeoutMs must be above 0.');
    session.start();
    const closing = (settle: (result: unknown) => void) => (result?: unknown) => {
      timer?.cancel();
      signal?.removeEventListener('abort', abort);
      settle(result);
    };
    const withdraw = (withdrawn: Withdrawal, reason: unknown): void => {
      Object.assign(sink, { withdrawn }).onAbort?.(reason);
      closing(reject)(reason);
      session.withdrawn(withdrawn === 'expired');
    };
    const abort = (): void => withdraw('cancelled', signal?.reason);
    const expire = (): void => {
      const outcome = sink.stage === 'queued' ? 'none' : 'unknown';
      const why = `${target.address} has not answered in time.`;
      withdraw('expired', new ActorError('ACTOR_ASK_TIMEOUT', why, { outcome }));
    };
    const timer = timeoutMs < Infinity ? session.settings.runtime.after(timeoutMs, expire) : undefined;
    signal?.addEventListener('abort', abort);
    const ends = { resolve: closing(resolve), end: closing(resolve), reject: closing(reject) };
    Object.assign(sink, ends, { kind: next ? 'stream' : 'ask', next });
    session.outbox.asking.send(target, envelopeOf(target, payload, sink));
  });
  return { done, grant: (added) => sink.onCredit?.(added) };
}

/** Waits before the next try, or throws the error where that is of no use. */
export type Retry = (error: unknown) => Promise<void>;

/** The waits double up to this. */
const waitMaxMs = 2_000;

/** For tries that may fail one after the other until `untilMs`. */
export function retrying(session: Session, untilMs: number, signal: AbortSignal | undefined): Retry {
  const { runtime } = session.settings;
  let tries = 0;
  return async (error) => {
    const waitMs = Math.min(waitMaxMs, 50 * 2 ** tries++) * (1 - runtime.random() / 2);
    if (!isActorError(error) || !error.retryable || runtime.monotonicMs() + waitMs >= untilMs) throw error;
    if (!signal?.aborted) await new Promise<void>((resolve) => runtime.after(waitMs, resolve));
  };
}
