// What a ref of the client does: tell, ask, tell reliably, and read a stream.

import {
  type AskOptions,
  isActorError,
  type ReliableOptions,
  type SendResult,
  type StreamOptions,
} from '@actor/core';
import type { Target } from './outbox.ts';
import { envelopeOf, request, type Retry, retrying } from './request.ts';
import type { Session } from './session.ts';

/** Which message of which actor. */
export interface Place {
  readonly session: Session;
  readonly to: string;
  readonly key: string | undefined;
  readonly m: string;
}

const targetOf = ({ to, key, m }: Place, kind: Target['kind'], more?: object): Target => ({
  address: `${to}.${m}`,
  kind,
  fields: { to, key, m, ...more },
});

export function tell(place: Place, payload: unknown): SendResult {
  const { session } = place;
  const target = targetOf(place, 'tell');
  try {
    session.start();
  } catch (error) {
    session.settings.onError(error);
    return 'no-route';
  }
  return session.outbox.asking.send(target, envelopeOf(target, payload));
}

export function ask(place: Place, payload: unknown, options?: AskOptions): Promise<unknown> {
  const { session } = place;
  const timeoutMs = options?.timeoutMs ?? session.settings.askTimeoutMs;
  const target = targetOf(place, 'ask', { ms: timeoutMs });
  return request(session, target, payload, { ...options, timeoutMs }).done;
}

export async function reliableTell(place: Place, payload: unknown, options?: ReliableOptions): Promise<void> {
  const { session } = place;
  const { runtime } = session.settings;
  const chance = (): string => runtime.random().toString(36);
  const { key = chance() + chance(), timeoutMs = 60_000, signal } = options ?? {};
  const untilMs = runtime.monotonicMs() + timeoutMs;
  const retry = retrying(session, untilMs, signal);
  const target = { ...targetOf(place, 'tell', { once: key, ms: timeoutMs }), isRepeatable: true };
  let mayHaveRun = false;
  for (let leftMs = timeoutMs; ; leftMs = Math.max(1, untilMs - runtime.monotonicMs())) {
    try {
      return void (await request(session, target, payload, { timeoutMs: leftMs, signal }).done);
    } catch (error) {
      if (!isActorError(error)) throw error;
      mayHaveRun ||= error.outcome === 'unknown';
      // An earlier try may have run, whatever became of the last one.
      await retry(Object.assign(error, mayHaveRun && { outcome: 'unknown' }));
    }
  }
}

export function stream(
  place: Place,
  payload: unknown,
  options: StreamOptions<unknown> = {},
): AsyncIterableIterator<unknown> {
  const over = new AbortController();
  const values = read(place, payload, options, over);
  const end = values.return.bind(values);
  // A generator that waits for a value would end only after that value.
  values.return = (value) => (over.abort(), end(value));
  return values;
}

async function* read(
  place: Place,
  payload: unknown,
  { aheadMax = 16, timeoutMs = Infinity, signal, resume, resumeTimeoutMs = 60_000 }: StreamOptions<unknown>,
  over: AbortController,
): AsyncGenerator<unknown, void> {
  const { session } = place;
  const nowMs = (): number => session.settings.runtime.monotonicMs();
  const untilMs = nowMs() + timeoutMs;
  const target = targetOf(place, 'stream', { credit: aheadMax });
  const abort = (): void => over.abort();
  let last: unknown, retry: Retry | undefined;
  signal?.addEventListener('abort', abort);
  try {
    while (!over.signal.aborted && !signal?.aborted) {
      const buffer: unknown[] = [];
      const openedMs = nowMs();
      let wake: (() => void) | undefined, failure: unknown;
      let [isOpen, taken] = [true, 0];
      const limits = { timeoutMs: Math.max(1, untilMs - openedMs), signal: over.signal };
      const call = request(session, target, payload, limits, (value) => (buffer.push(value), wake?.()));
      void call.done.catch((error: unknown) => (failure = error)).then(() => ((isOpen = false), wake?.()));
      while (!over.signal.aborted && (isOpen || buffer.length > 0)) {
        if (buffer.length === 0) await new Promise<void>((resolve) => (wake = resolve));
        else {
          // Half the window at a time, so that the handler never runs dry.
          if (2 * ++taken >= aheadMax) {
            call.grant(taken);
            taken = 0;
          }
          retry = undefined;
          yield (last = buffer.shift());
        }
      }
      if (failure === undefined || over.signal.aborted) break;
      if (!resume) throw failure as Error;
      // One that has stood for a while was not opened in vain, though it gave no value.
      if (!retry || nowMs() - openedMs > 10_000)
        retry = retrying(session, Math.min(untilMs, nowMs() + resumeTimeoutMs), over.signal);
      await retry(failure);
      payload = resume(last);
    }
    if (signal?.aborted) throw signal.reason;
  } finally {
    signal?.removeEventListener('abort', abort);
    abort();
  }
}
