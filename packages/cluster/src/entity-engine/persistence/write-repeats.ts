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
  for (let failures = 1; ; failures += 1) {
    try {
      return await call();
    } catch (error) {
      const isRepeated = mayRepeat() && mayPass(error) && repeater.mustRepeat(error);
      if (isRepeated) await pause(runtime, backoffMs(backoff, failures), repeater.stopped);
      if (!isRepeated || repeater.stopped.aborted || !mayRepeat())
        throw mayBeApplied && isActorError(error) ? withUnknownOutcome(error) : error;
      mayBeApplied ||= isOutcomeUnknown(error);
    }
  }
}

/** Returns true for an outage, and for a full store, in which an operator can free space. A value that is too large never fits. */
function mayPass(error: unknown): boolean {
  const { store, isStoreOutage, isValueTooLarge } = storeDetails(error);
  return isStoreOutage === true || (store === 'full' && isValueTooLarge !== true);
}
