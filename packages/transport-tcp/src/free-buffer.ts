// Frees received bytes without the garbage collector. Node.js 24 collects the whole heap after every 20 to
// 60 MB of discarded buffers, which takes longer than receiving them.

/**
 * The size from which a frame's buffers are freed. Smaller frames gain little, and V8 adds a check to every
 * typed array access once a process has freed any buffer in this way.
 */
export const freedFrameMinBytes: number = 16 * 1024;

/** Frees the memory of `bytes` unless it is part of a larger buffer. All views of it become empty. */
export function freeBuffer({ buffer, byteLength }: Uint8Array): void {
  if (buffer.byteLength !== byteLength) return;
  try {
    // Node.js 20 has no `transfer`.
    (buffer as { transfer?: (length: number) => unknown }).transfer?.(0);
  } catch {
    // The buffer can't be detached, so it is left to the garbage collector.
  }
}
