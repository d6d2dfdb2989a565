// The record of the calls that started runs under one id, which ensures that a retried call never starts a
// second run. This is a stored format.

import { shortHash, toSortedJson } from '@actor/core/internal';
import { serializedByteLength, withoutUndefinedFields, type Serialized } from './values.ts';

/** The call that started a run or a batch. */
export interface StartCall {
  /** The deduplication key, which is the same for every retry of the call. */
  readonly key?: string | undefined;
  /** The time after which no retry of the call can arrive any more. */
  readonly untilMs: number;
  /** A hash of the input as the caller passed it. It is only set if validation changed the input. */
  readonly digest?: string | undefined;
  /**
   * The id of the batch or schedule that started the run. If that batch or schedule fails to store that it
   * has started the run, it sends the start request again, possibly much later. The run's tombstone is
   * retained until this can no longer happen.
   */
  readonly holder?: string | undefined;
}

/** The record that remains of a deleted or replaced run. */
export interface Tombstone extends StartCall {
  /** The token of the run's first round. */
  readonly token: string;
  /** The result of `hashUser` for the user who started the run. */
  readonly user?: string | undefined;
  /** The time at which the run was deleted. */
  readonly atMs: number;
  /** The time at which the run's `keepMs` expired, if that was before the deletion. */
  readonly expiredMs?: number | undefined;
  readonly state: 'done' | 'cancelled';
  readonly result?: Serialized;
  /** The final failure that cancelled the run. */
  readonly failure?: Serialized;
  readonly cancelled?: string | undefined;
  /** True if the result was removed, in which case a waiting caller gets an error. */
  readonly isErased?: boolean | undefined;
}

/** All that remains of an expired run or batch whose id the caller has chosen. */
export interface RememberedStart extends StartCall {
  readonly endedAs: Tombstone['state'];
  /** A hash of the input after validation, if that has changed it. */
  readonly checked?: string | undefined;
  /** The results of `hashUser` for the user who started the run, and for the key of its parent's step. */
  readonly user?: string | undefined;
  readonly parent?: string | undefined;
}

export interface StartCallLog {
  readonly current?: StartCall | RememberedStart | undefined;
  /** The tombstones of earlier runs, oldest first. */
  readonly tombstones?: readonly Tombstone[] | undefined;
  /**
   * The deletion time (`atMs`) of the newest tombstone that was evicted because the id had too many
   * tombstones.
   */
  readonly droppedMs?: number | undefined;
  /**
   * The token of the most recent run whose result has been sent to all callers that were waiting through a
   * plain actor ref. Their `run` messages have no deduplication key, so a waiting call looks the same as a
   * new one. Once this field is set, no such call is waiting, and the next `run` message must be a new call.
   */
  readonly answered?: string | undefined;
  /** For a batch, true once all runs that moved from the batch to their own entities have been deleted. */
  readonly isDrained?: boolean | undefined;
}

/**
 * The value of the summary's `step` field that marks an id whose run was deleted. The state of such an id is
 * `new`.
 */
export const deletedRunStepMarker = 'deleted';
/** Takes the place of that marker in the indexed fields of an id that is only remembered. */
export const rememberedIdStepMarker = 'expired';

export const rememberedStartOf = (starts: StartCallLog | undefined): RememberedStart | undefined =>
  starts?.current !== undefined && 'endedAs' in starts.current ? starts.current : undefined;

export const isTombstoneRow = ({
  state,
  step,
}: {
  readonly state?: unknown;
  readonly step?: unknown;
}): boolean => state === 'new' && (step === deletedRunStepMarker || step === rememberedIdStepMarker);

/**
 * A safety margin for how long a retry can still arrive. It covers requests in flight and clock skew between
 * nodes.
 */
export const retryGraceMs = 60_000;
/**
 * The longest time for which a caller retries the start of a run, whatever its `timeoutMs`. This bounds how
 * long a tombstone must be retained.
 */
export const startRetryMaxMs = 43_200_000;

const tombstonesMax = 100;
/** The maximum total size of the results that an id's tombstones retain once the id has a new run. */
const tombstoneResultsMaxBytes = 10_000;

/**
 * Returns the time after which no retry of a call can arrive. If the caller did not send `retryMs`, the
 * default timeout is assumed.
 */
export const computeRetryDeadlineMs = (nowMs: number, retryMs = 60_000): number =>
  nowMs + Math.ceil(Math.min(retryMs, startRetryMaxMs)) + retryGraceMs;

export const liveTombstones = (starts: StartCallLog | undefined, nowMs: number): readonly Tombstone[] =>
  starts?.tombstones?.filter(({ untilMs, holder }) => holder !== undefined || untilMs > nowMs) ?? [];

/**
 * Returns a copy of `starts` without its current start call and with `tombstone` added. If there are too many, it
 * retains the newest and those that expire last, so that short-lived generated keys don't displace a user's own key.
 */
export function withTombstone(starts: StartCallLog | undefined, tombstone: Tombstone): StartCallLog {
  const all = [...liveTombstones(starts, tombstone.atMs), tombstone];
  const byExpiry = all.toSorted((a, b) => a.untilMs - b.untilMs);
  const retained = new Set([...all.slice(-tombstonesMax), ...byExpiry.slice(-tombstonesMax)]);
  const dropped = all.findLast((one) => !retained.has(one));
  return {
    tombstones: all.filter((one) => retained.has(one)),
    droppedMs: dropped === undefined ? starts?.droppedMs : Math.max(dropped.atMs, starts?.droppedMs ?? 0),
    answered: starts?.answered,
  };
}

/**
 * Returns a copy of `starts` with `current` as the start call of a new run. Large results in the tombstones
 * of earlier runs are erased to make space for the new run's history.
 */
export function withCurrentStartCall(
  starts: StartCallLog | undefined,
  current: StartCall,
  nowMs: number,
): StartCallLog {
  if (starts === undefined) return { current };
  let bytes = 0;
  const eraseIfTooLarge = (tombstone: Tombstone): Tombstone => {
    const size = serializedByteLength(tombstone.result ?? tombstone.failure);
    if (bytes + size > tombstoneResultsMaxBytes) return withoutResult(tombstone);
    bytes += size;
    return tombstone;
  };
  return {
    ...starts,
    current,
    tombstones: liveTombstones(starts, nowMs).toReversed().map(eraseIfTooLarge).reverse(),
  };
}

export const withoutResult = (tombstone: Tombstone): Tombstone => ({
  ...tombstone,
  result: undefined,
  failure: undefined,
  cancelled: undefined,
  isErased: true,
});

/** Returns a hash of the inputs that does not depend on the order of their fields, or on undefined ones. */
export const hashInputs = (inputs: readonly Serialized[]): string =>
  hashSerialized(inputs.map((input) => input && withoutUndefinedFields(input)));

/** Like {@link hashInputs}, but an undefined field counts. */
export function hashSerialized(inputs: readonly Serialized[]): string {
  return shortHash(inputs.map((input) => `${input ? toSortedJson(JSON.parse(input)) : ''}\n`).join(''));
}

export const hashUser = (subject: string | undefined): string | undefined =>
  subject && hashInputs([JSON.stringify(subject)]);
