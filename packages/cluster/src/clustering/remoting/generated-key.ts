// Encodes the timeout and first send time of a generated deduplication key. They follow the key in a request's header,
// if the peer supports them. The send time travels as an age, because the nodes' clocks may differ. Only earlier
// releases exchange a wall-clock time.

import type { Runtime } from '@actor/core';
import type { GeneratedKey } from '@actor/core/internal';
import type { BatchReader, BatchWriter } from '../../codec/wire.ts';

export const generatedKeysFeature: string = 'generated-keys';
export const keyAgesFeature: string = 'key-ages';
export const askIdsFeature: string = 'ask-ids';

/** Marks the encoding with an age. The one with a wall-clock time starts with the timeout, which is never 0. */
const ageMarker = 0;

const toPositiveInteger = (ms: number): number =>
  Math.min(Math.max(1, Math.ceil(ms)), Number.MAX_SAFE_INTEGER);

/** Returns the time since `firstSentMs`, or undefined if the peer can't read an age. */
export type KeyAgeOf = (firstSentMs: number) => number | undefined;

export function writeGeneratedKey(
  writer: BatchWriter,
  { timeoutMs, firstSentMs }: GeneratedKey,
  keyAgeOf?: KeyAgeOf,
): void {
  const ageMs = firstSentMs === undefined ? undefined : keyAgeOf?.(firstSentMs);
  if (ageMs !== undefined) writer.integer(ageMarker);
  writer.integer(toPositiveInteger(timeoutMs));
  writer.integer(firstSentMs === undefined ? 0 : toPositiveInteger(ageMs ?? firstSentMs));
}

export function readGeneratedKey(reader: BatchReader, clock: Pick<Runtime, 'wallMs'>): GeneratedKey {
  const first = reader.integer();
  return first === ageMarker
    ? { timeoutMs: reader.integer(), firstSentMs: clock.wallMs() - reader.integer() }
    : { timeoutMs: first, firstSentMs: reader.integer() || undefined };
}
