// Runs one call over HTTP, with its deadline, its token and its retries. A plain ask is repeated only after the
// gateway has rejected its route or its token, or has asked it to wait, because it didn't run then.

import { ActorError, isActorError, type Outcome, type ReliableOptions } from '@actor/core';
import type { CallTarget } from '../calls.ts';
import { isStoredAnswer } from '../failure.ts';
import { invalidOption } from '../options.ts';
import { type ClientRuntime, generateKey } from '../platform.ts';
import { createRetryBackoff } from '../request.ts';
import { type FetchSettings, resolveUrl } from './options.ts';
import { encodePayload, post, type ReplyForm } from './post.ts';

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
  requireKey('key of a ref', target.key ?? undefined);
  requireKey('key option', key);
  signal?.throwIfAborted();
  const route = [kind === 'read' ? 'view' : 'call', target.to, target.m].map(encodeURIComponent).join('/');
  const body = encodePayload(payload);
  const headers = new Headers({ 'actor-key': encodeURIComponent(target.key ?? '') });
  if (kind === 'reliable') headers.set('idempotency-key', encodeURIComponent(key ?? generateKey(runtime)));
  // A browser or a proxy may send a request again by itself, so even a plain ask needs an identity.
  if (kind === 'ask') headers.set('actor-ask-id', generateKey(runtime));
  const isGenerated = kind === 'ask' || (kind === 'reliable' && key === undefined);
  if (isGenerated) headers.set('actor-total-ms', String(timeoutMs));

  const elapsedMs = startStopwatch(runtime, kind !== 'read');
  const controller = new AbortController();
  const backOff = createRetryBackoff({ settings }, runtime.monotonicMs() + timeoutMs, controller.signal);
  /** When the first attempt that may have run was sent. An attempt in flight counts. */
  let firstSentMs: number | undefined;
  const outcome = (): Outcome => (firstSentMs === undefined ? 'none' : 'unknown');
  const expire = (): void =>
    controller.abort(new ActorError('ACTOR_ASK_TIMEOUT', 'The call timed out.', { outcome: outcome() }));

  /** Sets the token. While no attempt may have run, the caller gets the token function's own error. */
  async function authorize(rejection?: ActorError): Promise<void> {
    for (;;) {
      try {
        const token = typeof settings.token === 'function' ? await settings.token(rejection) : settings.token;
        if (token) headers.set('authorization', `Bearer ${token}`);
        return;
      } catch (cause) {
        if (firstSentMs === undefined) throw cause;
        const options = { cause, outcome: outcome(), retryable: true };
        await backOff(new ActorError('ACTOR_UNAUTHENTICATED', 'The token function failed.', options));
        controller.signal.throwIfAborted();
      }
    }
  }

  async function attemptUntilDone(): Promise<unknown> {
    await authorize();
    let form: ReplyForm = 'enveloped';
    for (let wasTokenRejected = false; ;) {
      const [nowMs, earlierMs] = [elapsedMs(), firstSentMs];
      if (nowMs >= timeoutMs) expire();
      controller.signal.throwIfAborted();
      headers.set('actor-timeout-ms', String(Math.ceil(timeoutMs - nowMs)));
      if (isGenerated && earlierMs !== undefined)
        headers.set('actor-age-ms', String(Math.ceil(nowMs - earlierMs)));
      const url = resolveUrl(settings, `${route}.${form}`);
      firstSentMs ??= nowMs;
      try {
        return await post(settings, url, form, { headers, body, signal: controller.signal });
      } catch (error) {
        if (!isActorError(error) || isStoredAnswer(error)) throw error;
        const hasNotRun = error.outcome === 'none';
        if (hasNotRun) firstSentMs = earlierMs;
        Object.assign(error, { outcome: outcome() });
        // An older gateway doesn't know the route. Its rejection shows that a gateway is there, so the very next
        // request may get a bare reply. Each attempt starts over, because a proxy may lead to both releases.
        const mayBeOlder: boolean =
          form === 'enveloped' && hasNotRun && error.code === 'ACTOR_UNKNOWN_MESSAGE';
        form = mayBeOlder ? 'tagged' : 'enveloped';
        if (mayBeOlder) continue;
        const isTokenRejected = error.code === 'ACTOR_UNAUTHENTICATED' && hasNotRun && !error.retryable;
        // A long call may outlive several tokens, so only two rejections in a row end it.
        if (isTokenRejected && !wasTokenRejected && typeof settings.token === 'function')
          await authorize(error);
        else if (kind === 'ask' && !(hasNotRun && error.code === 'ACTOR_SEND_QUEUE_FULL')) throw error;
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

function requireKey(label: string, key: unknown): void {
  if (key === undefined) return;
  if (typeof key !== 'string') throw invalidOption(`The ${label} must be a string.`);
  if (/\p{Surrogate}/u.test(key))
    throw invalidOption(`The ${label} contains a lone surrogate, such as half of an emoji.`);
}

/**
 * Reads both clocks for a call with a key, because the monotonic one may stand still while the process is suspended and
 * the key expires. A read must not use the wall clock: with `cacheComponents`, that fails the build of a Next.js page.
 */
function startStopwatch(runtime: ClientRuntime, hasKey: boolean): () => number {
  const wallMs = (): number => (hasKey ? runtime.wallMs?.() : undefined) ?? 0;
  const [monotonicStartMs, wallStartMs] = [runtime.monotonicMs(), wallMs()];
  return () => Math.max(runtime.monotonicMs() - monotonicStartMs, wallMs() - wallStartMs);
}
