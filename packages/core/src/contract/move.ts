// Bytes that a message hands over to another thread, instead of a copy.

const marked = new WeakSet<object>();

/**
 * Says that the memory of these bytes goes along with the message, to or from an actor in a thread of its own. That takes no time, however
 * long they are. The sender has no bytes left afterwards, even if the ask fails. Gives the same value.
 * @example
 * ```ts
 * import { type ActorRef, ask, move, protocol } from '@actor/core';
 *
 * const Resizer = protocol('resizer', { resize: ask<Uint8Array, Uint8Array>() });
 * export const resize = (resizer: ActorRef<typeof Resizer>, image: Uint8Array) => resizer.ask.resize(move(image));
 * ```
 */
export function move<T extends ArrayBuffer | ArrayBufferView>(bytes: T): T {
  marked.add(bytes);
  return bytes;
}

/** @internal Whether the memory of the bytes goes along; once. */
export const isMoved = (bytes: object): boolean => marked.delete(bytes);

/** @internal Like {@link isMoved}, but leaves the mark in place. */
export const isMarkedToMove = (bytes: object): boolean => marked.has(bytes);
