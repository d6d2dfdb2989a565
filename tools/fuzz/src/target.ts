// The interface of a fuzz target, and the checks that apply to every decoder.

import { getHeapStatistics } from 'node:v8';
import { isActorError } from '@actor/core';

export interface FuzzTarget {
  /** Valid inputs as the encoder writes them, before `seal` is applied. */
  readonly seeds: readonly Uint8Array[];
  /**
   * Fixes the checksum or signature after mutation, so that the input passes that check. The unsealed input
   * is also tested.
   */
  readonly seal?: (input: Uint8Array) => Uint8Array;
  /**
   * Decodes the input, which it may modify. An `ActorError` is a valid rejection, and any other error is a
   * failure.
   */
  readonly read: (input: Uint8Array) => unknown;
}

/** The time limit for decoding one input. */
const slowMs = 1_000;
/** The memory that a decoder may use in addition to a multiple of the input size. */
const spareBytes = 32 * 2 ** 20;
const timesInputMax = 100;

/** Runs the decoder on the input. Returns a description of the failure, or undefined if there is none. */
export async function findFailure(
  { read, seal }: FuzzTarget,
  input: Uint8Array,
): Promise<string | undefined> {
  const fault = await runDecoder(read, new Uint8Array(input));
  return fault ?? (seal && runDecoder(read, new Uint8Array(seal(new Uint8Array(input)))));
}

async function runDecoder(read: FuzzTarget['read'], input: Uint8Array): Promise<string | undefined> {
  const { length } = input;
  const beforeBytes = usedBytes();
  const startedMs = performance.now();
  try {
    await read(input);
  } catch (error) {
    if (!isValidRejection(error))
      return error instanceof Error ? (error.stack ?? error.message) : String(error);
  }
  const tookMs = performance.now() - startedMs;
  if (tookMs > slowMs) return `Decoding took ${Math.round(tookMs)} ms.`;
  const grownBytes = usedBytes() - beforeBytes;
  if (grownBytes > spareBytes + timesInputMax * length)
    return `Decoding ${length} bytes used ${Math.round(grownBytes / 2 ** 20)} MB.`;
  return undefined;
}

function usedBytes(): number {
  const { used_heap_size: objects, external_memory: buffers } = getHeapStatistics();
  return objects + buffers;
}

/** Returns true for a valid rejection. A failed assertion is always a bug, regardless of the input. */
function isValidRejection(error: unknown): boolean {
  return isActorError(error) && error.code !== 'ACTOR_ASSERTION';
}
