// Defines dead letters, which are messages that were not processed, each with a reason. No message is lost
// silently: every message that no handler completes becomes a dead letter.

import type { Envelope, Message } from './envelope.ts';
import type { MessageKind } from './method.ts';

/** The reason why a message became a dead letter. */
export type DeadLetterReason =
  /** The mailbox was full and its policy rejected or dropped the message. */
  | 'mailbox-full'
  /** The entity or its node was overloaded, and rejected the ask. */
  | 'overloaded'
  /** A link's send queue was full. */
  | 'queue-full'
  /** No actor exists at that path. */
  | 'no-such-actor'
  /** The actor has stopped, before or after the message was queued. */
  | 'terminated'
  /** The actor has no handler of that name and kind. */
  | 'unknown-message'
  /** The payload failed the protocol's schema, or the `key` function of a pool or group threw an error. */
  | 'payload-invalid'
  /** The bytes could not be decoded. */
  | 'undecodable'
  /** The value could not be encoded. */
  | 'not-serializable'
  /** The message exceeds the transport's frame size. */
  | 'too-large'
  /** The deadline passed while the message was queued. */
  | 'expired'
  /** The caller cancelled the request while it was queued. */
  | 'cancelled'
  /** The ask would have deadlocked by waiting for itself. */
  | 'call-cycle'
  /** The actor has reached its limit of concurrent streams. */
  | 'streams-full'
  /** An interceptor rejected the message. */
  | 'intercepted'
  /** The receiving node uses a different payload encoding. */
  | 'incompatible'
  /** The sending entity has moved to another node, or its node has lost the lease. */
  | 'lease-lost'
  /** No route to the node is known. */
  | 'no-route'
  /**
   * The link closed before the message was acknowledged, so the message may or may not have been processed.
   */
  | 'link-lost'
  /**
   * The actor or system stopped before the handler finished, so the message may have been partly processed.
   */
  | 'stop-timeout';

/** A message that was not processed, or whose outcome is unknown. */
export interface DeadLetter {
  /**
   * The original message, which can be sent again. The payload is missing if the dead letter arose in a
   * worker thread.
   */
  readonly message: Message & { readonly kind: MessageKind };
  /** The address that the message was sent to. */
  readonly recipient: string;
  /** The address of the sending actor, or undefined if the message didn't come from an actor. */
  readonly sender: string | undefined;
  readonly reason: DeadLetterReason;
  /**
   * More detail on the cause and the remedy, for example that the node is not a member and must be joined.
   */
  readonly detail?: string | undefined;
}

/**
 * Counts an undeliverable message and publishes it as a dead letter. It doesn't settle the reply.
 * @experimental
 */
export type Discard = (
  envelope: Envelope,
  recipient: string,
  reason: DeadLetterReason,
  detail?: string,
) => void;

/**
 * Returns true if a dead letter with this reason may still have been processed. Such letters are counted
 * separately.
 * @example
 * for await (const letter of system.deadLetters()) {
 *   if (!isOutcomeUnknown(letter.reason)) console.log('not processed:', letter.message.name);
 * }
 */
export function isOutcomeUnknown(reason: DeadLetterReason): boolean {
  return reason === 'link-lost' || reason === 'stop-timeout';
}
