// Keeps prompts, messages and tool inputs out of logs and statuses. `reduceError` drops the fields of an error, but
// providers and libraries also quote values in its message. So a redacted error gets another message.

import { isActorError } from '@actor/core';
import { causeChain, hasFieldsForCaller, messageOf, originalError, reduceError } from '@actor/core/plugin';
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

/** The errors with these codes repeat what the application's own code has said. */
const quotingCodes: ReadonlySet<string> = new Set(['ACTOR_REMOTE', 'ACTOR_REFUSED', 'ACTOR_PAYLOAD_INVALID']);

const redactedErrors = new WeakSet<object>();

const isSafe = (error: unknown): boolean =>
  error instanceof SafeError ||
  error instanceof WorkflowError ||
  redactedErrors.has(error as object) ||
  (isActorError(error) && !quotingCodes.has(error.code));

/** Returns the reduced form of a thrown value, with messages that only identify the failure. */
export function redacted(thrown: unknown, includeMessage = false): unknown {
  if (isSafe(thrown)) return thrown;
  const source = Object(thrown) === thrown ? thrown : { name: 'Error', message: messageOf(thrown) };
  const error = reduceError(source, {
    messageOf: (one) => (includeMessage || isSafe(one) ? undefined : identify(one)),
  }) as Error;
  redactedErrors.add(error);
  // The workflow function gets a copy, and the SDK's `onError` may choose a text by its status.
  const { statusCode } = fieldsOf(thrown);
  return Object.assign(error, typeof statusCode === 'number' && { statusCode, [hasFieldsForCaller]: true });
}

const fieldsOf = (value: unknown) => Object(value) as Record<string, unknown>;

function identify(error: object): string {
  const { name, statusCode, code, type, responseHeaders, data } = fieldsOf(error);
  // The body of a provider's error response has its code.
  const [headers, body] = [fieldsOf(responseHeaders), fieldsOf(fieldsOf(data)['error'])];
  const requestId = headers['x-request-id'] ?? headers['request-id'];
  const ids = Object.entries({
    statusCode,
    code: code ?? body['code'],
    type: type ?? body['type'],
    requestId,
  })
    .filter(
      ([, value]) =>
        typeof value === 'number' || (typeof value === 'string' && /^[\w.-]{1,100}$/.test(value)),
    )
    .map(([key, value]) => `, ${key} ${String(value)}`);
  return `${typeof name === 'string' ? name : 'Error'}${ids.join('')}. To see the message, set includeErrorMessages.`;
}

/** Redacts an error of the SDK, or one that it has caused. The message of a `FinalError` is meant for the user. */
export function withoutSdkContent(thrown: unknown, includeMessage?: boolean): unknown {
  const isOfSdk = causeChain(thrown).some((error) => AISDKError.isInstance(originalError(error)));
  return isOfSdk && !(thrown instanceof FinalError) ? redacted(thrown, includeMessage) : thrown;
}

/** Returns a retry policy whose callbacks get the error that was thrown, instead of its redacted form. */
function withOriginalErrors({ when, delayMs, ...retry }: RetryOptions = {}): RetryOptions {
  return {
    ...retry,
    when: when && ((error) => when(originalError(error))),
    delayMs: delayMs && ((error, attempt) => delayMs(originalError(error), attempt)),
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
