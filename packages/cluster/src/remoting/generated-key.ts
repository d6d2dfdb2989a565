// Encodes the description of a generated key. It follows the key in a request's header, if the peer has the feature.

import type { GeneratedKey } from '@actor/core/internal';
import type { BatchReader, BatchWriter } from '../codec/wire.ts';

export const generatedKeysFeature: string = 'generated-keys';

const toPositiveInteger = (ms: number): number =>
  Math.min(Math.max(1, Math.ceil(ms)), Number.MAX_SAFE_INTEGER);

export function writeGeneratedKey(writer: BatchWriter, { timeoutMs, firstSentMs }: GeneratedKey): void {
  writer.integer(toPositiveInteger(timeoutMs));
  writer.integer(firstSentMs === undefined ? 0 : toPositiveInteger(firstSentMs));
}

export function readGeneratedKey(reader: BatchReader): GeneratedKey {
  return { timeoutMs: reader.integer(), firstSentMs: reader.integer() || undefined };
}
