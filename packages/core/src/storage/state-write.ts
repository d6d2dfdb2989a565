// The rules that all state stores share for accepting a write, and the errors for rejected writes.

import { ActorError, type Outcome } from '../errors.ts';
import type { StateLimits } from './state-limits.ts';
import { eventHeadBytes, type Fence } from './state-store.ts';

/** A change to one key. `size` is the result of the store's `sizeOf`, if it has one. */
export type StateWrite =
  | { readonly kind: 'save'; readonly bytes: Uint8Array; readonly size?: number | undefined }
  | { readonly kind: 'append'; readonly bytes: Uint8Array; readonly size?: number | undefined }
  | { readonly kind: 'delete' };

/** The ownership, fence and size of a key, which decide whether a write is accepted. */
export interface StateMark {
  /** The epoch that last loaded the key, or 0 if it is unknown. */
  readonly owner: number;
  /** The fence of the last write. */
  readonly fence: Fence;
  /** The size of the value and its events, including the overhead per event. */
  readonly bytes: number;
}

/** The ownership, fencing token and size of a key that was never loaded. */
export const noState: StateMark = { owner: 0, fence: { epoch: 0, version: 0 }, bytes: 0 };

/**
 * The reason for rejecting a write: the writer has lost the key, the value is too large, or the store is
 * full.
 */
export type StateRefusal = 'outdated' | 'too-large' | 'full';

/**
 * Decides whether a store accepts a write, given the key's current owner, fencing token and size.
 * `taken` means that it does. `repeated` means that the write has the same fencing token as the last one: it
 * is a harmless retry if the content is the same, and outdated otherwise.
 */
export function judgeWrite(
  mark: StateMark,
  write: StateWrite,
  fence: Fence,
  valueMaxBytes: number,
): 'taken' | 'repeated' | Exclude<StateRefusal, 'full'> {
  const { epoch, version } = mark.fence;
  if (fence.version > 0 && fence.version === version && fence.epoch === epoch) return 'repeated';
  if (fence.epoch !== mark.owner || fence.version !== version + 1) return 'outdated';
  return bytesAfter(mark, write) > valueMaxBytes ? 'too-large' : 'taken';
}

/** Returns the size of the value and its events after the write, including the overhead per event. */
export function bytesAfter({ bytes }: StateMark, write: StateWrite): number {
  switch (write.kind) {
    case 'save':
      return write.size ?? write.bytes.length;
    case 'append':
      return bytes + (write.size ?? write.bytes.length) + eventHeadBytes;
    case 'delete':
      return 0;
  }
}

/**
 * Creates the error for a rejected write.
 * @param bytes - the size of a state that is too large, if it is known
 */
export function stateRefused(
  refusal: StateRefusal,
  { valueMaxBytes, totalMaxBytes }: StateLimits,
  outcome: Outcome = 'none',
  bytes?: number,
): ActorError {
  switch (refusal) {
    case 'outdated': {
      const why = 'Another owner has taken this state over, or has written it since it was loaded.';
      return new ActorError('ACTOR_LEASE_LOST', why, { outcome });
    }
    case 'too-large': {
      const measured = bytes === undefined ? '' : `, but would have ${bytes}`;
      const why = `A state and its events may have at most ${valueMaxBytes} bytes in this store${measured}. Store less, or raise valueMaxBytes.`;
      return new ActorError('ACTOR_STORAGE_FULL', why, {
        details: { ...(bytes !== undefined && { bytes }), limitBytes: valueMaxBytes, isValueTooLarge: true },
        outcome,
      });
    }
    case 'full': {
      const why = `The store is full: all states together may have at most ${totalMaxBytes} bytes. Delete entities, or raise totalMaxBytes.`;
      // The limit alone doesn't tell the two cases apart, because both limits may be equal.
      const details = { limitBytes: totalMaxBytes, isValueTooLarge: false };
      return new ActorError('ACTOR_STORAGE_FULL', why, { details, outcome });
    }
  }
}

/** Creates the error for a `load` of a key that a later epoch has already loaded. */
export function stateTaken(epoch: number): ActorError {
  const why = `The owner of epoch ${epoch} has taken this state over.`;
  return new ActorError('ACTOR_LEASE_LOST', why, { details: { epoch }, outcome: 'none' });
}

/**
 * Validates an epoch.
 * @throws {@link ActorError} ACTOR_ASSERTION if it is not a positive integer.
 */
export function demandEpoch(epoch: number): void {
  if (Number.isSafeInteger(epoch) && epoch > 0) return;
  throw new ActorError('ACTOR_ASSERTION', `An epoch must be a positive integer, not ${epoch}.`, {
    outcome: 'none',
  });
}
