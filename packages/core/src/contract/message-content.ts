// Defines the content of a message that waits in a store's outbox queue. This is a stored format.
//
// The content is always encoded as tagged JSON, regardless of the store and of the cluster's serializer. Any
// node can therefore read it, and a process outside the cluster can write it.

import type { Headers } from './envelope.ts';
import type { OutboxStartOptions } from './outbox.ts';
import type { Runtime } from '../runtime/runtime.ts';
import { toTaggedJson } from '../values/tagged-json.ts';
import { type ValueLimits, valueLimits } from '../values/value-rule.ts';

/** The decoded content of a queued message. Encode it with `encodeMessageContent`. */
export interface MessageContent {
  /** The name of the message in the receiver's protocol, with its version. See {@link storedNameOf}. */
  readonly name: string;
  readonly payload?: unknown;
  readonly headers?: Headers | undefined;
  /**
   * The name of the tell that the sender receives if this message is refused or can't be handled. Without it,
   * such a message becomes a dead letter. It is a stored name too.
   */
  readonly onFailure?: string | undefined;
  /** In an `onFailure` message, the name of the message that failed, if that has version 1. Otherwise `name` has it. */
  readonly failedName?: string | undefined;
  /**
   * True if the sender's schema, if any, accepted the payload unchanged when it was sent. Only then does a later schema
   * convert the payload that `onFailure` returns.
   */
  readonly isNormalized?: true | undefined;
  /** Whose data the message is. A start has its subject in `startOptions`. */
  readonly subject?: string | undefined;
  /**
   * True if a run or an entity waits for this message, or for the reply to it. An erasure lets such a message arrive, and
   * deletes it only as a dead letter. A start with `onEnd` counts too. It is set only together with `subject`.
   */
  readonly isAwaited?: true | undefined;
  /** The options of a workflow's start, other than `onFailure`. `onEnd` is a stored name. */
  readonly startOptions?: Omit<OutboxStartOptions<never, string>, 'onFailure'> | undefined;
}

/**
 * The depth is lower than usual, because the stored message wraps the payload, and an `onFailure` message wraps it again.
 * The size is far more than a write accepts, and only bounds the text that is built before that check.
 * @experimental
 */
export const messageLimits: ValueLimits = { ...valueLimits, depthMax: 60, bytesMax: 33_554_432 };

/**
 * Returns the stored text of a message.
 * @throws {@link ValueRejection} with a path that starts at the payload.
 * @experimental
 */
export function encodeMessageContent({ name, payload, ...rest }: MessageContent): string {
  const payloadField =
    payload === undefined ? '' : `,"payload":${toTaggedJson(payload, { limits: messageLimits })}`;
  const others = toTaggedJson(rest, { omitsUndefinedFields: true });
  return `{"name":${JSON.stringify(name)}${payloadField}${others === '{}' ? '' : ','}${others.slice(1)}`;
}

/** Returns a random id for a queued message. */
export const newMessageId = (runtime: Pick<Runtime, 'randomBytes'>): string =>
  Buffer.from(runtime.randomBytes(12)).toString('base64url');
