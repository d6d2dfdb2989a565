// Encodes ordinary stored data with msgpackr. A value is ordinary if msgpackr writes the same bytes for it as
// msgpack-writer.ts does, without consulting its table of extensions, which the application can change.
// The rules follow msgpackr's source, so its version is pinned.

import { Buffer } from 'node:buffer';
import type { ObjectKind } from '@actor/core/internal';
import { sharedShapesMax } from './msgpack-format.ts';
import { msgpackr } from './msgpackr.ts';

/**
 * The most values and characters in an ordinary entry. msgpackr is slower than our writer, which would show
 * in the cost of a request with a larger state. It also never shrinks its buffer, and doesn't enforce `elementsMax`.
 */
export const ordinarySizeMax = 4_096;
/** msgpackr caches lists of keys between calls. A dictionary would fill that cache, and is slower to write. */
export const ordinaryKeysMax = 64;
const replacementCharacter = Buffer.from('\uFFFD');

// With all shared ids taken, each value defines its own shapes, and numbers them from the same id.
const packr = new msgpackr.Packr({ structures: new Array<object>(sharedShapesMax), moreTypes: true });

/** msgpackr writes -0 as 0, and pads large bigints. */
export const isOrdinaryScalar = (value: unknown): boolean =>
  typeof value === 'bigint' ? BigInt.asIntN(64, value) === value : !Object.is(value, -0);

/** msgpackr recognizes these three constructors before it looks for an extension. */
export const isOrdinaryContainer = ({ constructor }: object, kind: ObjectKind): boolean =>
  kind === 'plain'
    ? constructor === Object
    : kind === 'array'
      ? constructor === Array
      : kind === 'map' && constructor === Map;

/** msgpackr uses these two names itself. */
export const isOrdinaryKey = (key: string): boolean => key !== '__keys__' && key !== 'hasOwnProperty';

/** Encodes an ordinary value. Returns undefined if one of its strings may have a lone surrogate. */
export function packOrdinary(value: unknown): Uint8Array | undefined {
  const bytes = packr.pack(value, msgpackr.RESET_BUFFER_MODE);
  // msgpackr replaces a lone surrogate. One search of the output costs much less than a check of each string.
  return bytes.includes(replacementCharacter) ? undefined : new Uint8Array(bytes);
}
