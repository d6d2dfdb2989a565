// Defines the message queue of a state store, which the transactional outbox is built on. A sender's fenced write
// inserts messages, the receiver reads them, and its fenced write deletes them. `stateQueueSuite` in
// `@actor/core/testkit` tests an implementation.

import { digestOf } from '../runtime/system-digest.ts';

/** A message to insert into a queue. */
export interface NewMessage {
  /** A random id that is unique across all stores: at most 32 ASCII letters, digits, "-" and "_". */
  readonly id: string;
  /**
   * The receiving entity as `type/id`. A receiver that starts with "$" is an internal list of the cluster, such as
   * that of the dead letters. Receivers and senders are well-formed Unicode, may contain U+0000, and have at most
   * 2,048 bytes in UTF-8.
   */
  readonly receiver: string;
  /** The sending entity as `type/id`. Messages are delivered in order for each pair of sender and receiver. */
  readonly sender: string;
  /** When the message was sent, in whole milliseconds since the Unix epoch. */
  readonly sentMs: number;
  /** The message itself, as UTF-8 JSON. The store doesn't interpret it. */
  readonly content: Uint8Array;
}

/** Identifies a message among those of its receiver. Both fields must match, because a restored store may reuse a sequence number. */
export interface MessageRef {
  /**
   * The message's position in its receiver's queue, a positive number that the store assigns. A new message
   * gets a higher number than all messages that were waiting for the same receiver when the sender's write
   * started.
   */
  readonly sequence: number;
  readonly id: string;
}

/** A message in a queue. */
export interface QueuedMessage extends NewMessage, MessageRef {
  /** The number of failed attempts to handle the message. It starts at 0. */
  readonly attempts: number;
  /** The time of the next attempt, in whole milliseconds since the Unix epoch. It starts at 0. */
  readonly dueMs: number;
}

/** The options of {@link StateQueue.read}. */
export interface QueueReadOptions {
  /** The maximum number of messages, from 1 to 1,000. */
  readonly limit: number;
  /** The page ends before the message whose content would take it over this size. The first message is always returned. */
  readonly maxBytes: number;
  /**
   * Returns only messages with a higher sequence number. Use it to page through a queue for display, but not
   * to deliver messages: with concurrent writes, a message with a lower number may appear later and would be
   * skipped.
   */
  readonly after?: number | undefined;
  /** Skips the messages of these senders. While a sender waits for a retry, each delivery passes it, so this should be cheap. */
  readonly exceptSenders?: readonly string[] | undefined;
  /** Skips the messages with these sequence numbers. */
  readonly exceptSequences?: readonly number[] | undefined;
}

/** A summary of the messages that wait for one receiver. `id`, `sentMs` and `dueMs` are those of the oldest one. */
export interface QueueHead extends Pick<QueuedMessage, 'receiver' | 'id' | 'sentMs' | 'dueMs'> {
  /** The receiver's {@link queuePosition}. */
  readonly position: string;
  /** The number of messages. A store may stop counting at {@link queueCountMax}, or at {@link QueueHeadsOptions.countMax}. */
  readonly count: number;
  /** The highest sequence number of the messages. A store that applies {@link QueueHeadsOptions.countMax} must set it. */
  readonly newestSequence?: number | undefined;
}

/**
 * Returns a receiver's position in a queue: a SHA-256 hash as 64 lower-case hexadecimal digits. Nodes can therefore
 * divide a scan of the queue evenly between them. This is a stored format.
 */
export const queuePosition = (receiver: string): string => digestOf(receiver, 'hex');

/** The options of {@link StateQueue.heads}. A store may ignore them. */
export interface QueueHeadsOptions {
  /** The number of messages of one receiver at which the store may stop counting, from 1 to {@link queueCountMax}. */
  readonly countMax: number;
  /**
   * The positions that the caller needs, as ascending ranges that don't overlap. The store may omit the receivers
   * outside them. `from` is inclusive and `to` exclusive, each has at most 64 hexadecimal digits, and a range without
   * `to` extends to the end.
   * @defaultValue all positions
   */
  readonly ranges?: readonly { readonly from: string; readonly to?: string | undefined }[] | undefined;
}

/** The number of messages of one receiver at which a store may stop counting. */
export const queueCountMax = 10_000;

/** A change to one queued message. It has no effect if the message no longer exists. */
export type QueueUpdate = MessageRef &
  (
    | { readonly kind: 'delete' }
    /** Deletes the message and inserts another one, usually for a different receiver. */
    | { readonly kind: 'replace'; readonly message: NewMessage }
    /** Records a failed attempt. The message keeps its sequence number. */
    | { readonly kind: 'postpone'; readonly attempts: number; readonly dueMs: number }
  );

/**
 * The queued messages of a state store, by receiver. Messages are inserted by {@link WriteChanges.send}. They are
 * independent of the states: deleting or evicting the key of a sender or a receiver doesn't affect them.
 */
export interface StateQueue {
  /** Returns a receiver's messages in the order of their sequence numbers. The result reflects every acknowledged write. */
  read(receiver: string, options: QueueReadOptions): Promise<readonly QueuedMessage[]>;
  /**
   * Returns up to `limit` receivers that have messages, in the order of their positions, starting with the first
   * position that is greater than `after`. Positions compare as strings, and `after` is any string of lower-case
   * hexadecimal digits, including the empty one. The result may be slightly stale. The cluster calls this every
   * few seconds, so it must be cheap for an empty queue.
   */
  heads(after: string, limit: number, options?: QueueHeadsOptions): Promise<readonly QueueHead[]>;
  /** Returns the number of a receiver's messages. The result may be slightly stale, and may stop at {@link queueCountMax}. */
  count(receiver: string): Promise<number>;
  /**
   * Applies changes to a receiver's messages, in order. Each change is atomic. The call is not fenced, can safely
   * be repeated, and succeeds even if the store is full.
   */
  update(receiver: string, updates: readonly QueueUpdate[]): Promise<void>;
}
