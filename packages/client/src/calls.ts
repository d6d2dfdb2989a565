// Implements tell, ask and their reliable forms on a client ref. `target` names the actor and the message.

import type { ActorError, AskOptions, ReliableOptions, SendResult } from '@actor/core';
import { recordAdmission } from '@actor/core/internal';
import { isStoredAnswer } from './failure.ts';
import { generateKey } from './platform.ts';
import { createRetryBackoff, request } from './request.ts';
import type { CallHeader } from './send-queue.ts';
import type { Session } from './session.ts';
import { startStopwatch } from './stopwatch.ts';
import { reliablePrefix } from './wire/frames.ts';

export interface CallTarget {
  readonly to: string;
  readonly key: string | undefined;
  readonly m: string;
}

/** The longest timeout that a frame carries. JSON can't represent `Infinity`. */
const frameTimeoutMaxMs = 2 ** 31;
/** The `age` of a first transmission. It has more characters than any age that replaces it. */
const noAge = -(2 ** 44);
/** A generated key outlasts its call's timeout by more than this. */
const lateRetryMaxMs = 180_000;

export function tell(session: Session, target: object, payload: unknown): SendResult {
  const reject = session.settings.onError;
  try {
    session.start();
    session.sendQueue.add(['tell', target], payload, { reject });
    return 'accepted';
  } catch (error) {
    // A full send queue is backpressure, so it is not reported to `onError`.
    if ((error as ActorError).retryable) return 'rejected';
    reject(error);
    return 'dropped';
  }
}

export function ask(
  session: Session,
  target: object,
  payload: unknown,
  options?: AskOptions,
): Promise<unknown> {
  const timeoutMs = options?.timeoutMs ?? session.settings.askTimeoutMs;
  const header: CallHeader = ['ask', { ...target, ms: Math.min(timeoutMs, frameTimeoutMaxMs) }];
  return request(session, header, payload, { signal: options?.signal, timeoutMs });
}

/** Repeats a call with one deduplication key until it succeeds, fails permanently or reaches its deadline. */
export async function sendReliably(
  kind: 'tell' | 'ask',
  session: Session,
  target: CallTarget,
  payload: unknown,
  options: ReliableOptions = {},
): Promise<unknown> {
  const { runtime } = session.settings;
  const m = kind === 'ask' ? reliablePrefix + target.m : target.m;
  const { key = generateKey(runtime), timeoutMs = 60_000, signal } = options;
  const deadlineMs = runtime.monotonicMs() + timeoutMs;
  const mailbox = `${target.to}/${target.key}`;
  const retry = createRetryBackoff(session, deadlineMs, signal, mailbox);
  let mayHaveRun = false;
  const generated = options.key ? undefined : { total: Math.min(timeoutMs, frameTimeoutMaxMs), age: noAge };
  let sinceSentMs: (() => number) | undefined;
  const stamp = (text: string): string | undefined => {
    if (!sinceSentMs) {
      sinceSentMs = startStopwatch(runtime, true);
      return text;
    }
    const ageMs = Math.ceil(sinceSentMs());
    return ageMs > timeoutMs + lateRetryMaxMs
      ? undefined
      : text.replace(`,"age":${noAge}`, `,"age":${ageMs}`);
  };
  for (;;) {
    const leftMs = Math.max(1, deadlineMs - runtime.monotonicMs());
    const header: CallHeader = [
      kind,
      { ...target, m, ...generated, once: key, ms: Math.min(leftMs, frameTimeoutMaxMs) },
    ];
    try {
      const reply = await request(session, header, payload, {
        timeoutMs: leftMs,
        signal,
        stamp: generated && stamp,
      });
      recordAdmission(runtime, mailbox);
      return reply;
    } catch (error) {
      if (isStoredAnswer(error)) recordAdmission(runtime, mailbox);
      if (signal?.aborted || isStoredAnswer(error)) throw error;
      // If any earlier attempt may have run, the outcome stays unknown, regardless of how the last attempt
      // failed.
      mayHaveRun ||= (error as ActorError).outcome === 'unknown';
      if (mayHaveRun) (error as { outcome: string }).outcome = 'unknown';
      else sinceSentMs = undefined;
      await retry(error);
    }
  }
}
