// Repeats a write through an outage of the store, for an entity that a reload would harm. A workflow run is such an
// entity while one of its steps is running or has an outcome that is not stored. Every repeat has the same fence, bytes
// and outbox messages, so the store applies the write once.

import { isActorError, type Runtime } from '@actor/core';
import { storeDetails, type WriteRepeater } from '@actor/core/internal';
import { type Backoff, backoffMs, pause } from '@actor/core/plugin';
import { isOutcomeUnknown, withUnknownOutcome } from '../../primitives/store-calls.ts';

export interface RepeatContext {
  readonly runtime: Runtime;
  readonly holder?: RepeatingHolder | undefined;
}

export interface RepeatingHolder {
  /** @defaultValue a failed write gets only the usual retries */
  readonly writeRepeater?: WriteRepeater | undefined;
  /** Returns whether the entity is still active on this node. @defaultValue true */
  isActive?(): boolean;
}

const backoff: Backoff = { minMs: 250, maxMs: 4_000 };
/** How long a write is repeated after errors that don't say whether they will pass. They may be caused by the value. */
const unexplainedFailureMaxMs = 300_000;

/**
 * Calls the store, and repeats a failed call for as long as the entity needs it, but not after the entity has stopped.
 * If an earlier call may have been applied, the final error has the outcome `unknown`.
 * @param mayRepeat - returns false if the call has reached a point after which it must not be repeated
 */
export function repeatWhileNeeded<T>(
  { runtime, holder }: RepeatContext,
  call: () => Promise<T>,
  mayRepeat?: () => boolean,
): Promise<T> {
  const repeater = holder?.writeRepeater;
  if (repeater === undefined) return call();
  return repeat(runtime, repeater, call, () => holder?.isActive?.() !== false && mayRepeat?.() !== false);
}

async function repeat<T>(
  runtime: Runtime,
  repeater: WriteRepeater,
  call: () => Promise<T>,
  mayRepeat: () => boolean,
): Promise<T> {
  let mayBeApplied = false;
  let unexplainedSinceMs: number | undefined;
  for (let failures = 1; ; failures += 1) {
    try {
      return await call();
    } catch (error) {
      const [failure, nowMs] = [classify(error), runtime.monotonicMs()];
      unexplainedSinceMs = failure === 'unexplained' ? (unexplainedSinceMs ?? nowMs) : undefined;
      const mayPass =
        failure !== 'permanent' && nowMs - (unexplainedSinceMs ?? nowMs) < unexplainedFailureMaxMs;
      const isRepeated = mayPass && mayRepeat() && repeater.mustRepeat(error);
      if (isRepeated) await pause(runtime, backoffMs(backoff, failures), repeater.stopped);
      if (!isRepeated || repeater.stopped.aborted || !mayRepeat())
        throw mayBeApplied && isActorError(error) ? withUnknownOutcome(error) : error;
      mayBeApplied ||= isOutcomeUnknown(error);
    }
  }
}

/** An outage is `transient`, and so are a full store and a refused login, which an operator can repair. */
function classify(error: unknown): 'transient' | 'unexplained' | 'permanent' {
  if (!isActorError(error)) return 'unexplained';
  const { store, isStoreOutage, isValueTooLarge } = storeDetails(error);
  if (isValueTooLarge === true) return 'permanent';
  if (isStoreOutage === true || store === 'full' || error.code === 'ACTOR_UNAUTHENTICATED')
    return 'transient';
  return store === 'unavailable' ? 'unexplained' : 'permanent';
}
