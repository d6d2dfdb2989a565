// Yields to the event loop while a snapshot is streamed. Without this, a state machine that saves or restores
// its state would block the process until it is done.

import type { Runtime } from '@actor/core';

/**
 * Passes a byte stream through in slices, and yields to the event loop after about every `bytesPerTurn` bytes.
 * An empty chunk also makes it yield.
 * @param bytesPerTurn - By default, an amount that a state machine serializes or parses in a few milliseconds.
 */
export async function* withEventLoopYields(
  pieces: AsyncIterable<Uint8Array>,
  runtime: Pick<Runtime, 'macrotask'>,
  bytesPerTurn = 65_536,
): AsyncIterable<Uint8Array> {
  const nextTurn = (): Promise<void> => new Promise((resolve) => runtime.macrotask(resolve));
  let bytes = 0;
  for await (const piece of pieces) {
    if (piece.length === 0) await nextTurn();
    for (let at = 0; at < piece.length; at += bytesPerTurn) {
      const part = piece.subarray(at, at + bytesPerTurn);
      yield part;
      bytes += part.length;
      if (bytes < bytesPerTurn) continue;
      bytes = 0;
      await nextTurn();
    }
  }
}
