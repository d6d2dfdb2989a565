// Keeps prompts, messages and tool inputs out of logs and statuses. An error can quote them anywhere: the SDK attaches
// the whole request, and providers and libraries repeat values in their messages. So a redacted error is a new one,
// with only the parts that identify the failure.

import { isActorError } from '@actor/core';
import { errorHead, isError, stackOf } from '@actor/core/plugin';
import {
  FinalError,
  type RetryOptions,
  type Run,
  type RunStepContext,
  type StepOptions,
  WorkflowError,
} from '@actor/workflow';
import { AISDKError } from 'ai';

/** Decides what the errors of a model or a tool reveal. */
export interface RedactionOptions {
  /**
   * Keeps the messages of errors, which may quote a prompt or a tool's input. They then reach the log and the run's
   * status, and the SDK's `onError` gets the provider's message.
   * @defaultValue false
   */
  readonly includeErrorMessages?: boolean | undefined;
}

/** An error that has no content of a conversation. */
export class SafeError extends Error {}

const causesMax = 4;
const originals = new WeakMap<object, unknown>();

/** Returns an error with the name, codes, stack frames and causes of a thrown value. */
export function redacted(thrown: unknown, includeMessage = false, causesLeft: number = causesMax): Error {
  if (thrown instanceof SafeError || thrown instanceof WorkflowError) return thrown;
  if (isActorError(thrown) && !quotingCodes.has(thrown.code)) return thrown;
  const { isRetryable, message, cause, lastError } = fieldsOf(thrown);
  const ids = identifiersOf(thrown);
  const name = isError(thrown) ? errorHead(thrown).name : 'Error';
  const text = typeof message === 'string' ? message : errorHead(thrown).message;
  const summary = `${name}${ids.map(([key, value]) => `, ${key} ${String(value)}`).join('')}`;
  const inner = cause ?? lastError;
  const error = new SafeError(
    includeMessage ? text : `${summary}. To see the message, set includeErrorMessages.`,
    isError(inner) && causesLeft > 0 ? { cause: redacted(inner, includeMessage, causesLeft - 1) } : {},
  );
  Object.defineProperty(error, 'name', { value: name, configurable: true, writable: true });
  error.stack = [`${name}: ${error.message}`, ...framesOf(thrown, text)].join('\n');
  originals.set(error, thrown);
  return Object.assign(error, Object.fromEntries(ids), typeof isRetryable === 'boolean' && { isRetryable });
}

/** The errors with these codes repeat what the application's own code has said. */
const quotingCodes: ReadonlySet<string> = new Set(['ACTOR_REMOTE', 'ACTOR_REFUSED', 'ACTOR_PAYLOAD_INVALID']);

const fieldsOf = (value: unknown) => Object(value) as Record<string, unknown>;

function identifiersOf(thrown: unknown): [string, unknown][] {
  const { statusCode, code, type, responseHeaders, data } = fieldsOf(thrown);
  // The body of a provider's error response has its code.
  const [headers, body] = [fieldsOf(responseHeaders), fieldsOf(fieldsOf(data)['error'])];
  const requestId = headers['x-request-id'] ?? headers['request-id'];
  const found = { statusCode, code: code ?? body['code'], type: type ?? body['type'], requestId };
  return Object.entries(found).filter(
    ([, value]) => typeof value === 'number' || (typeof value === 'string' && /^[\w.-]{1,100}$/.test(value)),
  );
}

/** A stack starts with the message, which may have lines that look like frames. */
const framesOf = (thrown: unknown, message: string): string[] =>
  stackOf(thrown)
    .replace(message, '')
    .split('\n')
    .filter((line) => line.startsWith('    at '));

/** Redacts an error of the SDK, or one that it has caused. The message of a `FinalError` is meant for the user. */
export function withoutSdkContent(thrown: unknown, includeMessage?: boolean): unknown {
  if (thrown instanceof FinalError) return thrown;
  for (let [error, depth] = [thrown, 0]; isError(error) && depth <= causesMax; error = error.cause, depth++)
    if (AISDKError.isInstance(error)) return redacted(thrown, includeMessage);
  return thrown;
}

/** Returns a retry policy whose callbacks get the error that was thrown, instead of its redacted form. */
function withOriginalErrors({ when, delayMs, ...retry }: RetryOptions = {}): RetryOptions {
  const originalOf = (error: unknown) =>
    originals.has(error as object) ? originals.get(error as object) : error;
  return {
    ...retry,
    when: when && ((error) => when(originalOf(error))),
    delayMs: delayMs && ((error, attempt) => delayMs(originalOf(error), attempt)),
  };
}

/**
 * Runs a step whose errors are logged in redacted form.
 * @param hide - Returns the error that the workflow function gets for one that `body` has thrown.
 */
export function redactingStep<T>(
  run: Pick<Run, 'step'>,
  name: string,
  body: (step: RunStepContext) => Promise<T>,
  { includeErrorMessages, retry, ...options }: StepOptions<unknown> & RedactionOptions,
  hide: typeof withoutSdkContent = withoutSdkContent,
): Promise<Awaited<T>> {
  const attempt = (step: RunStepContext): Promise<T> =>
    body(step).catch((error: unknown) => {
      const isFinal = error instanceof FinalError || isActorError(error, 'ACTOR_REFUSED');
      throw isFinal ? error : hide(error, includeErrorMessages);
    });
  return run.step(name, attempt, {
    redactError: (error) => redacted(error, includeErrorMessages),
    ...options,
    retry: withOriginalErrors(retry),
  });
}
