// Runs one call over HTTP, with its deadline, its token and its retries. A plain ask is repeated only after the
// gateway has rejected its token, because it didn't run then.

import { ActorError, isActorError, type Outcome, type ReliableOptions } from '@actor/core';
import type { CallTarget } from '../calls.ts';
import { invalidOption } from '../options.ts';
import { type ClientRuntime, generateKey } from '../platform.ts';
import { createRetryBackoff } from '../request.ts';
import { type FetchSettings, resolveUrl } from './options.ts';
import { encodePayload, post } from './post.ts';

export type CallKind = 'ask' | 'read' | 'reliable';

const timeoutMaxMs = 2 ** 31 - 1;

export async function call(
  settings: FetchSettings,
  target: CallTarget & { readonly kind: CallKind },
  payload: unknown,
  { key, signal, timeoutMs: givenMs }: ReliableOptions = {},
): Promise<unknown> {
  const { runtime } = settings;
  const { kind } = target;
  const timeoutMs = Math.min(givenMs ?? (kind === 'reliable' ? 60_000 : settings.askTimeoutMs), timeoutMaxMs);
  if (!(timeoutMs > 0)) throw invalidOption('timeoutMs must be positive.');
  if (/\p{Surrogate}/u.test(`${target.key} ${key}`))
    throw invalidOption('The id or the key contains a lone surrogate, such as half of an emoji.');
  signal?.throwIfAborted();
  const route = [kind === 'read' ? 'view' : 'call', target.to, `${target.m}.tagged`];
  const url = resolveUrl(settings, route.map(encodeURIComponent).join('/'));
  const body = encodePayload(payload);
  const headers = new Headers({ 'actor-key': encodeURIComponent(target.key ?? '') });
  if (kind === 'reliable') headers.set('idempotency-key', encodeURIComponent(key ?? generateKey(runtime)));
  const isGenerated = kind === 'reliable' && key === undefined;
  if (isGenerated) headers.set('actor-total-ms', String(timeoutMs));

  const elapsedMs = startStopwatch(runtime);
  const controller = new AbortController();
  const backOff = createRetryBackoff({ settings }, runtime.monotonicMs() + timeoutMs, controller.signal);
  /** When the first attempt that may have run was sent. An attempt in flight counts. */
  let firstSentMs: number | undefined;
  const outcome = (): Outcome => (firstSentMs === undefined ? 'none' : 'unknown');
  const expire = (): void =>
    controller.abort(new ActorError('ACTOR_ASK_TIMEOUT', 'The call timed out.', { outcome: outcome() }));

  async function attemptUntilDone(): Promise<unknown> {
    await authorize(settings, headers);
    for (let wasTokenRejected = false; ;) {
      const [nowMs, earlierMs] = [elapsedMs(), firstSentMs];
      if (nowMs >= timeoutMs) expire();
      controller.signal.throwIfAborted();
      headers.set('actor-timeout-ms', String(Math.ceil(timeoutMs - nowMs)));
      if (isGenerated && earlierMs !== undefined)
        headers.set('actor-age-ms', String(Math.ceil(nowMs - earlierMs)));
      firstSentMs ??= nowMs;
      try {
        return await post(settings, url, { headers, body, signal: controller.signal });
      } catch (error) {
        if (!isActorError(error)) throw error;
        const isTokenRejected =
          error.code === 'ACTOR_UNAUTHENTICATED' && error.outcome === 'none' && !error.retryable;
        if (error.outcome === 'none') firstSentMs = earlierMs;
        Object.assign(error, { outcome: outcome() });
        // A long call may outlive several tokens, so only two rejections in a row end it.
        if (isTokenRejected && !wasTokenRejected && typeof settings.token === 'function')
          await authorize(settings, headers, error);
        else if (kind === 'ask') throw error;
        else await backOff(error);
        wasTokenRejected = isTokenRejected;
      }
    }
  }

  const abort = (): void => controller.abort(signal?.reason);
  const timer = runtime.after(timeoutMs, expire);
  signal?.addEventListener('abort', abort);
  return new Promise((resolve, reject) => {
    controller.signal.addEventListener('abort', () => reject(controller.signal.reason));
    attemptUntilDone().then(resolve, reject);
  }).finally(() => {
    timer.cancel();
    signal?.removeEventListener('abort', abort);
  });
}

async function authorize(
  { token: source }: FetchSettings,
  headers: Headers,
  rejection?: ActorError,
): Promise<void> {
  const token = typeof source === 'function' ? await source(rejection) : source;
  if (token) headers.set('authorization', `Bearer ${token}`);
}

/** Reads both clocks, because the monotonic one may stand still while the process is suspended and its key expires. */
function startStopwatch(runtime: ClientRuntime): () => number {
  const wallMs = (): number => runtime.wallMs?.() ?? 0;
  const [monotonicStartMs, wallStartMs] = [runtime.monotonicMs(), wallMs()];
  return () => Math.max(runtime.monotonicMs() - monotonicStartMs, wallMs() - wallStartMs);
}
