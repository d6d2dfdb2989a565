// Asks a run until it answers. Each message of a run has no second effect, so whoever doesn't know the outcome asks again.

import { ActorError, type AskOptions, isActorError, type Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { fromAnswer, isPending, type Poll } from './messages.ts';
import { newToken } from './token.ts';

export interface Patience {
  readonly timeoutMs: number;
  /** When that time is over, on the monotonic clock, where several calls share it. */
  readonly untilMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

const askMaxMs = 60_000;
/** Less than half of `askMaxMs`, because the wait starts over when the run moves. */
const pollMaxMs = 25_000;
/** The last poll's ask outlasts its call by this time, so that it gets a reply and doesn't count as failed. */
const pollSlackMs = 2_000;
const pauseMinMs = 25;
const pauseMaxMs = 2_000;

/** @throws what another try can't change; ACTOR_ASK_TIMEOUT with the last failure as its cause; the signal's reason. */
export async function repeat<T>(
  runtime: Runtime,
  { timeoutMs, untilMs = runtime.monotonicMs() + timeoutMs, signal }: Patience,
  ask: (options: AskOptions) => Promise<T>,
): Promise<T> {
  const leftMs = (): number => untilMs - runtime.monotonicMs();
  for (let tries = 0; ; tries += 1) {
    try {
      return await ask({ timeoutMs: Math.max(1, Math.min(askMaxMs, leftMs())), signal });
    } catch (answer) {
      signal?.throwIfAborted();
      const error = fromAnswer(answer);
      if (!mayPass(error)) throw error;
      if (error.code === 'ACTOR_ASK_TIMEOUT') tries = 0;
      const pauseMs = Math.min(pauseMaxMs, pauseMinMs * 2 ** tries) * (1 - runtime.random() / 2);
      if (leftMs() <= pauseMs) throw timedOut(timeoutMs, error);
      await pause(runtime, pauseMs, signal);
    }
  }
}

/** Waits for a reply that may take any time, by long polling. Fails as {@link repeat} does. */
export function waitFor<T>(
  runtime: Runtime,
  { timeoutMs, untilMs = runtime.monotonicMs() + timeoutMs, signal }: Patience,
  ask: (poll: Poll, options: AskOptions) => Promise<T>,
): Promise<T> {
  const leftMs = (): number => Math.max(0, untilMs - runtime.monotonicMs());
  const polling = repeat(runtime, { timeoutMs, untilMs, signal }, async () => {
    do {
      const poll = { id: newToken(runtime), waitMs: Math.min(pollMaxMs, Math.ceil(leftMs())) };
      const reply = await ask(poll, { timeoutMs: Math.min(askMaxMs, leftMs() + pollSlackMs), signal });
      if (!isPending(reply, poll.id)) return reply;
    } while (leftMs() > 0);
    throw timedOut(timeoutMs);
  });
  if (untilMs === Infinity) return polling;
  return new Promise((resolve, reject) => {
    const timer = runtime.after(leftMs(), () => reject(timedOut(timeoutMs)));
    void polling.then(resolve, reject).finally(() => timer.cancel());
  });
}

/** Turns the refusal of a message that the first release doesn't know into a retryable error. */
export const untilUpgraded = <T>(reply: Promise<T>): Promise<T> =>
  reply.catch((cause: unknown) => {
    if (!isActorError(cause, 'ACTOR_UNKNOWN_MESSAGE')) throw cause;
    const why =
      "The run's node has an older @actor/workflow, which lacks this call. Retry after the upgrade.";
    throw new ActorError('ACTOR_SHARD_MOVING', why, { cause });
  });

function timedOut(timeoutMs: number, cause?: ActorError): ActorError {
  const last = cause === undefined || cause.code === 'ACTOR_ASK_TIMEOUT' ? '.' : `: ${cause.message}`;
  return new ActorError('ACTOR_ASK_TIMEOUT', `The run has not answered within ${timeoutMs} ms${last}`, {
    cause,
    details: { timeoutMs },
  });
}

export const mayPass = (error: unknown): error is ActorError =>
  isActorError(error) &&
  (error.retryable || error.code === 'ACTOR_TERMINATED' || error.code === 'ACTOR_STORAGE_IO') &&
  error.code !== 'ACTOR_STORAGE_FULL';
