// What one thread tells another, as batches of short arrays. Both ends write the same frames: each can ask the other.

import type { DeadLetter } from '../contract/dead-letter.ts';
import type { Headers } from '../contract/envelope.ts';
import type { SystemEvent } from '../contract/event.ts';
import { ActorError } from '../errors.ts';
import { type Change, Packer, type RefData, type TravellingError, Unreadable } from './payload.ts';
import { messageOf } from '../thrown.ts';

type Changes = readonly Change[] | undefined;

/** What else there is to say about a message. */
export interface More {
  /** Undefined for the actor that the thread serves. */
  readonly to?: RefData | undefined;
  readonly changes?: Changes;
  readonly sender?: RefData | undefined;
  readonly headers?: Headers | undefined;
  /** The chain of asks that led to it, the newest first. */
  readonly causes?: readonly (readonly [address: string, run: number])[] | undefined;
  /** Of what is sent reliably. */
  readonly key?: string | undefined;
  /** Of a stream. */
  readonly credit?: number | undefined;
}

/** `leftMs` is how long the caller still waits; 0 for ever. */
export type MessageFrame = readonly [
  kind: 'tell' | 'ask' | 'stream',
  id: number,
  name: string,
  payload: unknown,
  leftMs: number,
  more?: More,
];

/** A refusal has its details beside the error, so that they arrive as a payload does. */
export type FailedFrame = readonly [
  kind: 'failed',
  id: number,
  error: TravellingError,
  details?: unknown,
  changes?: Changes,
];

/** What comes back for a request. For the thread's own actor, `answer` also says that a tell has been handled. */
export type AnswerFrame =
  | readonly [kind: 'answer' | 'item', id: number, value: unknown, changes: Changes]
  | readonly [kind: 'end', id: number]
  | FailedFrame;

/** Of the exchange, in both directions. The ids belong to the end that asks or watches. */
export type ExchangeFrame =
  | MessageFrame
  | AnswerFrame
  | readonly [kind: 'credit', id: number, added: number]
  | readonly [kind: 'cancel', id: number, isExpired: boolean, reason: TravellingError]
  | readonly [kind: 'watch', id: number, ref: RefData]
  | readonly [kind: 'started' | 'unwatch' | 'terminated', id: number];

export type ToThread =
  | ExchangeFrame
  | readonly [kind: 'stop', reason: string, error: TravellingError | undefined];

export type FromThread =
  | ExchangeFrame
  /** The message of that slot waits on, or runs on, beside those that follow. */
  | readonly [kind: 'aside', slot: number]
  /** The actor will not begin it. */
  | readonly [kind: 'returned', slot: number]
  | readonly [kind: 'ready']
  | readonly [kind: 'unloadable', error: TravellingError]
  | readonly [kind: 'event', event: SystemEvent, error: TravellingError | undefined]
  | DeadLetterFrame
  | LogFrame;

/** So many that are alike. */
export type DeadLetterFrame = readonly [kind: 'dead-letter', count: number, letter: DeadLetter];

export type LogFrame = readonly [
  kind: 'log',
  level: 'debug' | 'info' | 'warn' | 'error' | 'trace',
  fields: unknown,
  changes: Changes,
  text: string | undefined,
];

/** A message for the thread's own actor has a slot in shared memory. Its id is negative, so that no request of the exchange has it. */
export const idOfSlot = (slot: number): number => ~slot;
export const slotOfId = (id: number): number => ~id;

/** The frames of a batch one behind the other, each with as many places: to copy an array for each frame would take longer than all the rest. */
export type Batch = readonly unknown[];
const places = 6;

export type Post = (batch: Batch, moved: readonly ArrayBuffer[]) => void;

/** What takes longer to copy than to be woken goes alone, so that the other end begins with it meanwhile. */
const aloneBytes = 65_536;

export class FrameWriter<Frame extends readonly unknown[]> {
  readonly packer: Packer;
  readonly #post: Post;
  /** Only frames that can surely be copied wait here. */
  #batch: unknown[] = [];

  constructor(post: Post, packer: Packer = new Packer()) {
    this.packer = packer;
    this.#post = post;
  }

  /**
   * Leaves with the next flush; at once when its payload hands memory over, is long, or holds objects. Those are copied as they leave:
   * later, their sender may have changed them, and two messages of one batch would share one copy.
   * @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE when it can't be copied; the frames before it still wait then.
   */
  add(frame: Frame): void {
    const { packer } = this;
    const { moved } = packer;
    const leaves = packer.mustLeave || packer.bytes >= aloneBytes;
    packer.mustLeave = false;
    packer.bytes = 0;
    if (moved.length > 0) {
      packer.moved = [];
      this.flush();
    }
    const batch = this.#batch;
    for (let place = 0; place < places; place += 1) batch.push(frame[place]);
    if (!leaves) return;
    try {
      this.flush(moved);
    } catch (error) {
      this.#batch = batch.slice(0, -places).concat(this.#batch);
      const unreadable = frame.find((part) => part instanceof Unreadable);
      throw notSerializable(unreadable instanceof Unreadable ? unreadable.error : error);
    }
  }

  flush(moved: readonly ArrayBuffer[] = []): void {
    if (this.#batch.length === 0) return;
    const batch = this.#batch;
    this.#batch = [];
    this.#post(batch, moved);
  }
}

/** The frames of a batch, with nothing in the places that they don't use. */
export function* framesOf<Frame extends readonly unknown[]>(batch: Batch): Iterable<Frame> {
  for (let at = 0; at < batch.length; at += places)
    yield batch.slice(at, at + places) as readonly unknown[] as Frame;
}

export function notSerializable(cause: unknown): ActorError {
  const text = messageOf(cause);
  // V8 quotes the whole source of a function that it can't clone.
  const isFunction = text.endsWith(' could not be cloned.') && /=>|\{/.test(text);
  const why = isFunction ? 'it contains a function or a class.' : text;
  return new ActorError('ACTOR_NOT_SERIALIZABLE', `The value can't be sent to another thread: ${why}`, {
    cause,
  });
}
