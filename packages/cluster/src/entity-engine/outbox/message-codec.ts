// Encodes and decodes outbox messages. It also builds the `onFailure` message or dead letter that replaces a
// message whose delivery has failed.

import { ActorError, type DeliveryFailure, isActorErrorCode, type Runtime } from '@actor/core';
import {
  type BridgePort,
  encodeMessageContent,
  newMessageId,
  parseStoredName,
  type QueuedAsk,
  queuedAskName,
  messageLimits,
} from '@actor/core/internal';
import {
  type MessageContent,
  messageOf,
  type NewMessage,
  type QueuedMessage,
  TaggedJson,
  taggedJsonSize,
  toTaggedJson,
} from '@actor/core/plugin';
import { notSerializable } from '../../codec/not-serializable.ts';
import { isNonEntityKey, parseEntityKey } from '../persistence/entity-key.ts';

/**
 * The receiver name under which a queue stores dead letters: outbox messages that have failed and were sent
 * without an `onFailure` option.
 */
export const deadLetterReceiver = '$dead';

/** The content of a dead letter. */
export interface DeadLetterContent extends MessageContent {
  /** The original receiver, as `type/id`. */
  readonly receiver: string;
  readonly failure: AnyDeliveryFailure;
}

export type AnyDeliveryFailure = DeliveryFailure<Readonly<Record<string, unknown>>>;

const encodingPurpose = { root: 'payload', verb: 'stored' } as const;
const failureMessageMaxLength = 1_000;
const replyPurpose = { root: 'reply', verb: 'stored' } as const;
/** The limit for an encoded refusal with its details. The receiver stores it with its state for a moment. */
const refusalMaxLength = 64_000;
const queuedReplyMaxBytes = 64_000;
const textDecoder = new TextDecoder();

export class MessageCodec {
  readonly #json: TaggedJson;

  constructor(ref: BridgePort['ref']) {
    this.#json = new TaggedJson(ref);
  }

  /** @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE */
  encode(content: MessageContent): Uint8Array {
    const { name, payload, headers, onFailure, isNormalized, startOptions, subject, isAwaited } = content;
    try {
      // For short strings, `Buffer.from` is four times as fast as a `TextEncoder`.
      return Buffer.from(
        encodeMessageContent({
          name,
          payload,
          headers,
          onFailure,
          isNormalized,
          startOptions,
          subject,
          isAwaited,
        }),
      );
    } catch (error) {
      throw notSerializable(payload, error, messageLimits, encodingPurpose);
    }
  }

  /** @throws {@link ActorError} ACTOR_PAYLOAD_INVALID if the content is not a message. */
  decode(content: Uint8Array): MessageContent {
    try {
      const message = this.#json.decode(content) as MessageContent;
      if (typeof message.name !== 'string') throw new TypeError('it has no name');
      return message;
    } catch (cause) {
      throw new ActorError('ACTOR_PAYLOAD_INVALID', `A queued message can't be read: ${messageOf(cause)}`, {
        cause,
      });
    }
  }

  /**
   * Encodes the reply to a queued ask, in the form that {@link createFailureMessage} takes.
   * @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE, or ACTOR_STORAGE_FULL if the reply is too large.
   */
  encodeReply(value: unknown): string {
    let encoded: Uint8Array;
    try {
      const field = value === undefined ? '' : `,"value":${toTaggedJson(value, { limits: messageLimits })}`;
      encoded = Buffer.from(`{"reason":"replied"${field}}`);
    } catch (error) {
      throw notSerializable(value, error, messageLimits, replyPurpose);
    }
    const bytes = taggedJsonSize(encoded);
    if (bytes <= queuedReplyMaxBytes) return textDecoder.decode(encoded);
    const why = `The reply exceeds ${queuedReplyMaxBytes} bytes as JSON: it has ${bytes}, so it can't be stored. Return less data.`;
    throw new ActorError('ACTOR_STORAGE_FULL', why, {
      details: { bytes, limitBytes: queuedReplyMaxBytes, isValueTooLarge: true },
    });
  }

  /**
   * Converts an error to the `DeliveryFailure` that tells the sender why its outbox message failed, and
   * encodes that as tagged JSON.
   * @param isErrorCode - the receiver's `EntityTypeHooks.isErrorCode`
   */
  encodeFailure(error: ActorError, isErrorCode?: (name: string) => boolean): string {
    const { code, message, refusal, details } = error;
    const encode = (failure: AnyDeliveryFailure): string => textDecoder.decode(this.#json.encode(failure));
    // If the outcome is unknown, the refusal came from another actor that the handler asked. The receiver's
    // protocol doesn't declare that refusal, so report it as a failure.
    if (code !== 'ACTOR_REFUSED' || refusal === undefined || error.outcome === 'unknown')
      return encode({ reason: 'failed', code, message: message.slice(0, failureMessageMaxLength) });
    if (isActorErrorCode(refusal.name) || isErrorCode?.(refusal.name) === true) {
      const { message: detail } = details;
      const why = (typeof detail === 'string' ? detail : message).slice(0, failureMessageMaxLength);
      return encode({ reason: 'failed', code: refusal.name, message: why });
    }
    try {
      const encoded = encode({ reason: 'refused', name: refusal.name, details });
      if (encoded.length <= refusalMaxLength) return encoded;
      const why = `The details of the refusal "${refusal.name}" exceed ${refusalMaxLength} characters as JSON: they have ${encoded.length}.`;
      return encode({ reason: 'failed', code: 'ACTOR_STORAGE_FULL', message: why });
    } catch (cause) {
      return this.encodeFailure(notSerializable(details, cause));
    }
  }
}

/**
 * Returns the message that replaces a failed one: its `onFailure` message to the sender, or else a dead letter. The
 * payload is copied without being decoded.
 * @param failure - the result of {@link MessageCodec.encodeFailure} or {@link MessageCodec.encodeReply}
 */
export function createFailureMessage(message: QueuedMessage, failure: string, runtime: Runtime): NewMessage {
  const { receiver, sender } = message;
  const { onFailure, ...original } = parseContent(message.content);
  const fresh = { id: newMessageId(runtime), sentMs: Math.floor(runtime.wallMs()) };
  const toJson = (content: object): Uint8Array => Buffer.from(JSON.stringify(content));
  const reason: unknown = JSON.parse(failure);
  if (onFailure === undefined || isNonEntityKey(sender))
    return {
      ...fresh,
      receiver: deadLetterReceiver,
      sender,
      content: toJson({ ...original, receiver, failure: reason }),
    };
  const { headers, isNormalized } = original;
  const toSender = (content: object): NewMessage => ({
    ...fresh,
    receiver: sender,
    sender: receiver,
    content: toJson({ name: onFailure, ...content, headers, ...subjectFieldsOf(original) }),
  });
  if (original.name === queuedAskName)
    return toSender({ payload: { payload: { id: (original.payload as QueuedAsk).id }, failure: reason } });
  const payload = { to: parseEntityKey(receiver).id, payload: original.payload, failure: reason };
  // The name of a versioned message is already part of `onFailure`.
  const { name, version } = parseStoredName(original.name);
  const failedName = version === 1 || original.startOptions !== undefined ? name : undefined;
  return toSender({ payload, failedName, isNormalized });
}

/** Returns whose data a message is, and whether its sender or receiver waits for it. */
export function subjectFieldsOf(content: MessageContent): Pick<MessageContent, 'subject' | 'isAwaited'> {
  const { startOptions, subject = startOptions?.subject, isAwaited } = content;
  return {
    subject,
    isAwaited: subject !== undefined && startOptions?.onEnd !== undefined ? true : isAwaited,
  };
}

/** Returns the message that replaces a dead letter to deliver it again. */
export function createRetryOfDeadLetter({ sender, content }: QueuedMessage, runtime: Runtime): NewMessage {
  // The payload is copied as plain JSON, so that its type tags stay as they are.
  const { receiver, ...original } = JSON.parse(textDecoder.decode(content)) as DeadLetterContent;
  return {
    // Use a new id. The receiver may still remember the original id as handled, and would skip the message.
    id: newMessageId(runtime),
    receiver,
    sender,
    sentMs: Math.floor(runtime.wallMs()),
    content: Buffer.from(JSON.stringify({ ...original, failure: undefined })),
  };
}

/**
 * Parses a stored outbox message as plain JSON. If the content is malformed, it returns a message with an
 * empty name whose payload is the raw text.
 */
export function parseContent(content: Uint8Array): MessageContent {
  const text = textDecoder.decode(content);
  try {
    const message = JSON.parse(text) as MessageContent;
    return typeof message.name === 'string' ? message : { name: '', payload: text };
  } catch {
    return { name: '', payload: text };
  }
}
