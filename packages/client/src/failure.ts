// Converts the failures that a gateway sends to errors.

import { ActorError, type ActorErrorCode, isActorError } from '@actor/core';
import type { Failure } from './wire/frames.ts';

export const isRefusalNamed = (error: unknown, name: string): boolean =>
  isActorError(error) && error.refusal?.name === name;

const storedAnswers = new WeakSet<object>();

/** Returns true if the error is the stored answer to a reliable ask, so that its outcome covers every attempt. */
export const isStoredAnswer = (error: unknown): boolean => storedAnswers.has(error as object);

export function toActorError(
  { code, message, outcome, retryable, refusal, isStored }: Failure,
  details?: unknown,
): ActorError {
  const error = new ActorError(code as ActorErrorCode, message ?? (refusal ? `${code}: ${refusal}` : code), {
    outcome,
    retryable,
    details: details as ActorError['details'],
    refusal: refusal ? { protocol: '', name: refusal } : undefined,
  });
  if (isStored) storedAnswers.add(error);
  return error;
}
