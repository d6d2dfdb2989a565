// Asks a run until it answers. Each message of a run has no second effect, so whoever doesn't know the outcome asks again.

import { ActorError, type AskOptions, isActorError, type Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import { fromAnswer } from './messages.ts';

export interface Patience {
  readonly timeoutMs: number;
  /** When that time is over, on the monotonic clock, where several calls share it. */
  readonly untilMs?: number | undefined;
  readonly signal?: AbortSignal | undefined;
}

const askMaxMs = 60_000;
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
      if (leftMs() <= pauseMs) {
        const last = error.code === 'ACTOR_ASK_TIMEOUT' ? '.' : `: ${error.message}`;
        throw new ActorError('ACTOR_ASK_TIMEOUT', `The run has not answered within ${timeoutMs} ms${last}`, {
          cause: error,
          details: { timeoutMs },
        });
      }
      await pause(runtime, pauseMs, signal);
    }
  }
}

export const mayPass = (error: unknown): error is ActorError =>
  isActorError(error) &&
  (error.retryable || error.code === 'ACTOR_TERMINATED' || error.code === 'ACTOR_STORAGE_IO') &&
  error.code !== 'ACTOR_STORAGE_FULL';
