// Whether a step that has failed is tried again, and when.

import { isActorError } from '@actor/core';
import { errorHead } from '@actor/core/plugin';
import type { RetryOptions } from '../run.ts';
import { retryOptions } from './step-options.ts';

/**
 * Undefined when the step has failed for good.
 * @param chance - in [0, 1)
 */
export function backOffMs(
  retry: RetryOptions | undefined,
  { error, tries, chance }: { readonly error: unknown; readonly tries: number; readonly chance: number },
): number | undefined {
  const { max, minMs, maxMs, when = mayPass } = retryOptions.read(retry);
  try {
    if (tries > max || !when(error)) return undefined;
  } catch {
    // The error of the step says more than that of `when`.
    return undefined;
  }
  return Math.ceil(Math.min(Math.max(minMs, maxMs), minMs * 2 ** (tries - 1)) * (1 - chance / 4));
}

const mayPass = (error: unknown): boolean =>
  !isActorError(error, 'ACTOR_REFUSED') &&
  !(isActorError(error, 'ACTOR_CONFIG_INVALID') && error.details['path'] === 'run') &&
  errorHead(error).code !== 'WORKFLOW_ID_TAKEN';
