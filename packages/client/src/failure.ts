// Converts the failures that a gateway sends to errors.

import { ActorError, type ActorErrorCode, isActorError } from '@actor/core';
import type { Failure } from './wire/frames.ts';

export const isRefusalNamed = (error: unknown, name: string): boolean =>
  isActorError(error) && error.refusal?.name === name;

export function toActorError(
  { code, message, outcome, retryable, refusal }: Failure,
  details?: unknown,
): ActorError {
  return new ActorError(code as ActorErrorCode, message ?? (refusal ? `${code}: ${refusal}` : code), {
    outcome,
    retryable,
    details: details as ActorError['details'],
    refusal: refusal ? { protocol: '', name: refusal } : undefined,
  });
}
