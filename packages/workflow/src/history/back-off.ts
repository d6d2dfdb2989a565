// Whether a step that has failed is tried again, and when.

import { isActorError } from '@actor/core';
import { errorHead } from '@actor/core/plugin';
import type { RetryOptions } from '../run.ts';
import { retryOptions, timeMaxMs } from './step-options.ts';

/**
 * Undefined when the step has failed for good.
 * @param chance - in [0, 1)
 */
export function backOffMs(
  retry: RetryOptions | undefined,
  { error, tries, chance }: { readonly error: unknown; readonly tries: number; readonly chance: number },
): number | undefined {
  const { max, minMs, maxMs, when = mayPass, delayMs } = retryOptions.read(retry);
  try {
    if (tries > max || !when(error)) return undefined;
  } catch {
    // The error of the step says more than that of `when`.
    return undefined;
  }
  const chosenMs = chosenDelayMs(() => delayMs?.(error, tries));
  if (chosenMs !== undefined) return chosenMs;
  return Math.ceil(Math.min(Math.max(minMs, maxMs), minMs * 2 ** (tries - 1)) * (1 - chance / 4));
}

/** Anything but a number, such as a header that couldn't be parsed, leaves the delay to the backoff. */
function chosenDelayMs(choose: () => unknown): number | undefined {
  try {
    const ms = choose();
    return typeof ms === 'number' && ms <= timeMaxMs ? Math.max(1, Math.ceil(ms)) : undefined;
  } catch {
    return undefined;
  }
}

const mayPass = (error: unknown): boolean =>
  !isActorError(error, 'ACTOR_REFUSED') &&
  !(isActorError(error, 'ACTOR_CONFIG_INVALID') && error.details['path'] === 'run') &&
  errorHead(error).code !== 'WORKFLOW_ID_TAKEN';
