// Marks bytes that a message transfers to another thread instead of copying them.

const markedForTransfer = new WeakSet<object>();

/**
 * Marks bytes to be transferred instead of copied when they are sent to or from an actor in a worker thread,
 * and returns the same value. A transfer takes constant time, and detaches the sender's buffer even if the
 * ask fails.
 *
 * The bytes are still copied if their `ArrayBuffer` has at most 64 KiB, or if they are a view that covers
 * less than half of it.
 *
 * @example
 * ```ts
 * import { type ActorRef, ask, move, protocol } from '@actor/core';
 *
 * const Resizer = protocol('resizer', { resize: ask<Uint8Array, Uint8Array>() });
 * export const resize = (resizer: ActorRef<typeof Resizer>, image: Uint8Array) => resizer.ask.resize(move(image));
 * ```
 */
export function move<T extends ArrayBuffer | ArrayBufferView>(bytes: T): T {
  markedForTransfer.add(bytes);
  return bytes;
}

/** @internal Returns true if the bytes are marked for transfer, and removes the mark. */
export const consumeMoveMark = (bytes: object): boolean => markedForTransfer.delete(bytes);

/** @internal Like {@link consumeMoveMark}, but leaves the mark in place. */
export const isMarkedToMove = (bytes: object): boolean => markedForTransfer.has(bytes);
