// Shared helpers for the tests of the MessagePack payload codec.

import { Buffer } from 'node:buffer';
import { type ActorError, type ActorRef, isActorError } from '@actor/core';
import { refBrand } from '@actor/core/internal';
import { PayloadDecoder, PayloadEncoder } from '../../src/codec/msgpack.ts';

export const limits = { depthMax: 64, elementsMax: 100_000 };
class TestRef {
  readonly [refBrand] = true;
}
/** The refs that decoders have created. */
export const made: unknown[] = [];
export const ref = (address: string, options: object): ActorRef => {
  made.push({ address, ...options });
  return Object.assign(new TestRef(), { address, ...options }) as unknown as ActorRef;
};

/** Returns an encoder and the matching decoder of one session. */
export function pair(): {
  roundTrip: (value: unknown) => unknown;
  encoder: PayloadEncoder;
  decoder: PayloadDecoder;
} {
  const encoder = new PayloadEncoder({ limits, sharesShapes: true });
  const decoder = new PayloadDecoder({ limits, ref });
  const roundTrip = (value: unknown): unknown => decoder.decode(...encoded(encoder, decoder, value));
  return { roundTrip, encoder, decoder };
}

/** Encodes the value, passes new shapes to the decoder, and returns the arguments for `decode`. */
export function encoded(
  encoder: PayloadEncoder,
  decoder: PayloadDecoder,
  value: unknown,
): [Buffer, number, number] {
  encoder.encode(value);
  const bytes = Buffer.concat([encoder.prefixBytes, encoder.bytes.subarray(encoder.start, encoder.end)]);
  for (let keys; (keys = encoder.nextUnsentShape()) !== undefined;) decoder.defineShape(keys);
  return [bytes, 0, bytes.length];
}

/** Returns the ActorError that `body` throws. */
export function failure(body: () => unknown): ActorError {
  try {
    body();
  } catch (error) {
    if (isActorError(error)) return error;
    throw error;
  }
  throw new Error('expected a failure, but the call succeeded');
}
