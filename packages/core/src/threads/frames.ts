// Defines the frames that threads exchange, which are short arrays sent in batches. Both sides use the same
// frames, because each can ask the other.

import type { DeadLetter } from '../contract/dead-letter.ts';
import type { Headers } from '../contract/envelope.ts';
import type { SystemEvent } from '../contract/event.ts';
import { ActorError } from '../errors.ts';
import {
  type PlaceholderFixup,
  PayloadPacker,
  type RefData,
  type PackedError,
  UnreadablePayload,
} from './payload.ts';
import { messageOf } from '../thrown.ts';
import { rejectionError } from '../values/error-parts.ts';
import { ValueRejection } from '../values/value-rule.ts';

type Fixups = readonly PlaceholderFixup[] | undefined;

/** The optional fields of a message frame. */
export interface MessageExtras {
  /** The recipient, or undefined for the thread's own actor. */
  readonly to?: RefData | undefined;
  readonly changes?: Fixups;
  readonly sender?: RefData | undefined;
  readonly headers?: Headers | undefined;
  /** The chain of asks that led to the message, newest first. */
  readonly causes?: readonly (readonly [address: string, run: number])[] | undefined;
  readonly readOnlyFor?: string | undefined;
  /** The idempotency key of a reliable message. */
  readonly key?: string | undefined;
  /** The initial credit of a stream. */
  readonly credit?: number | undefined;
}

/** A message frame. `leftMs` is the caller's remaining timeout, or 0 for none. */
export type MessageFrame = readonly [
  kind: 'tell' | 'ask' | 'stream',
  id: number,
  name: string,
  payload: unknown,
  leftMs: number,
  more?: MessageExtras,
];

/**
 * An error response. A refusal's details are sent separately from the error, so that they are copied like a
 * payload.
 */
export type FailedFrame = readonly [
  kind: 'failed',
  id: number,
  error: PackedError,
  details?: unknown,
  changes?: Fixups,
];

/**
 * A frame that carries a reply, a stream value, the end of a stream or an error. The actor that a worker
 * thread hosts also sends `answer` after a tell, to report that it has handled the message.
 */
export type AnswerFrame =
  | readonly [kind: 'answer' | 'item', id: number, value: unknown, changes: Fixups]
  | readonly [kind: 'end', id: number]
  | FailedFrame;

/**
 * The frames for messages, replies and watches, which both threads can send. The side that asks or watches
 * assigns the ids.
 */
export type ExchangeFrame =
  | MessageFrame
  | AnswerFrame
  | readonly [kind: 'credit', id: number, added: number]
  | readonly [kind: 'cancel', id: number, isExpired: boolean, reason: PackedError]
  | readonly [kind: 'watch', id: number, ref: RefData]
  | readonly [kind: 'started' | 'unwatch' | 'terminated', id: number];

export type ToThreadFrame =
  | ExchangeFrame
  | readonly [kind: 'stop', reason: string, error: PackedError | undefined];

export type FromThreadFrame =
  | ExchangeFrame
  /**
   * The worker has stashed the message with this slot number, or is serving it as a stream. The message is
   * unfinished, but no longer blocks later messages.
   */
  | readonly [kind: 'aside', slot: number]
  /** The worker hands the message with this slot number back to the main thread without having started it. */
  | readonly [kind: 'returned', slot: number]
  | readonly [kind: 'ready']
  | readonly [kind: 'unloadable', error: PackedError]
  | readonly [kind: 'event', event: SystemEvent, error: PackedError | undefined]
  | DeadLetterFrame
  | LogFrame;

/** Reports `count` identical dead letters. */
export type DeadLetterFrame = readonly [kind: 'dead-letter', count: number, letter: DeadLetter];

export type LogFrame = readonly [
  kind: 'log',
  level: 'debug' | 'info' | 'warn' | 'error' | 'trace',
  fields: unknown,
  changes: Fixups,
  text: string | undefined,
];

/**
 * Returns the request id for a message to the actor that a worker thread hosts. Each such message has a
 * numbered slot in shared memory, and the id is derived from that number. The id is negative, so it can't
 * collide with the ids of other requests between the threads.
 */
export const slotToRequestId = (slot: number): number => ~slot;
export const requestIdToSlot = (id: number): number => ~id;

/**
 * A batch of frames, flattened into one array with a fixed number of elements per frame. Cloning a separate
 * array for each frame would dominate the cost of sending.
 */
export type Batch = readonly unknown[];
const fieldsPerFrame = 6;

export type PostBatch = (batch: Batch, moved: readonly ArrayBuffer[]) => void;

/**
 * The size from which a frame is sent immediately instead of being batched. Copying such a frame takes longer
 * than waking the other thread, so batching would gain nothing.
 */
const immediateFlushBytes = 65_536;

export class FrameWriter<Frame extends readonly unknown[]> {
  readonly packer: PayloadPacker;
  readonly #post: PostBatch;
  /** The pending batch. It holds only frames that are certain to be cloneable. */
  #batch: unknown[] = [];

  constructor(post: PostBatch, packer: PayloadPacker = new PayloadPacker()) {
    this.packer = packer;
    this.#post = post;
  }

  /**
   * Adds a frame to the next flush. It flushes immediately if the payload transfers memory, is large or
   * contains objects. Objects must be copied now, because the sender may change them later, and two messages
   * in one batch would share one copy.
   * @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE if the frame can't be cloned. Earlier frames stay in
   * the batch.
   */
  add(frame: Frame): void {
    const { packer } = this;
    const { buffersToTransfer } = packer;
    const flushesNow = packer.needsFlush || packer.lastPayloadBytes >= immediateFlushBytes;
    packer.needsFlush = false;
    packer.lastPayloadBytes = 0;
    if (buffersToTransfer.length > 0) {
      packer.buffersToTransfer = [];
      this.flush();
    }
    const batch = this.#batch;
    for (let index = 0; index < fieldsPerFrame; index += 1) batch.push(frame[index]);
    if (!flushesNow) return;
    try {
      this.flush(buffersToTransfer);
    } catch (error) {
      this.#batch = batch.slice(0, -fieldsPerFrame).concat(this.#batch);
      const unreadable = frame.find((part) => part instanceof UnreadablePayload);
      throw notSerializableError(unreadable instanceof UnreadablePayload ? unreadable.error : error);
    }
  }

  flush(moved: readonly ArrayBuffer[] = []): void {
    if (this.#batch.length === 0) return;
    const batch = this.#batch;
    this.#batch = [];
    this.#post(batch, moved);
  }
}

/** Splits a batch into its frames, whose unused positions are undefined. */
export function* splitIntoFrames<Frame extends readonly unknown[]>(batch: Batch): Iterable<Frame> {
  for (let at = 0; at < batch.length; at += fieldsPerFrame)
    yield batch.slice(at, at + fieldsPerFrame) as readonly unknown[] as Frame;
}

export function notSerializableError(cause: unknown): ActorError {
  if (cause instanceof ValueRejection) return rejectionError(cause, 'payload', 'sent to another thread');
  const text = messageOf(cause);
  // V8's error message for a function that can't be cloned contains the function's whole source, so it is
  // replaced with a short one.
  const isFunction = text.endsWith(' could not be cloned.') && /=>|\{/.test(text);
  const why = isFunction ? 'it contains a function or a class.' : text;
  return new ActorError('ACTOR_NOT_SERIALIZABLE', `The value can't be sent to another thread: ${why}`, {
    cause,
  });
}
