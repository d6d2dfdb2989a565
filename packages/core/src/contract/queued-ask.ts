// Defines an ask that travels through an outbox queue, and its reply. This is a stored format:
//
// ```
// {"name":"$ask","payload":{"id":"…","name":"pay","payload":5},"onFailure":"workflow-reply"}
// {"name":"workflow-reply","payload":{"payload":{"id":"…"},"failure":{"reason":"replied","value":95}}}
// ```
//
// A reply is stored like an `onFailure` message. Earlier releases added the other fields of one, which nothing reads.

import type { DeliveryFailure } from './outbox.ts';
import type { MessageContent } from './message-content.ts';

/**
 * The name under which every queued ask is stored. No protocol can declare it.
 * @experimental
 */
export const queuedAskName = '$ask';

/**
 * The tell with which the sender of a queued ask receives the {@link QueuedReply}.
 * @experimental
 */
export const queuedReplyName = 'workflow-reply';

/**
 * An ask for a `durable()` entity. Its handler gets one attempt, and the sender gets one {@link QueuedReply}.
 * @experimental
 */
export interface QueuedAsk {
  /** Identifies the ask to its sender. The reply returns it. */
  readonly id: string;
  /** The name of the ask in the receiver's protocol. */
  readonly name: string;
  readonly payload?: unknown;
}

/**
 * The payload of the message that ends a queued ask.
 * @experimental
 */
export interface QueuedReply {
  readonly payload: Pick<QueuedAsk, 'id'>;
  /** The outcome. The ask has taken effect if and only if the reason is `replied`. */
  readonly failure:
    | { readonly reason: 'replied'; readonly value?: unknown }
    | DeliveryFailure<Readonly<Record<string, unknown>>>;
}

/** The part of a handler's `ctx` object that {@link stageQueuedAsk} uses. */
interface SendingContext {
  sendWithNextWrite(type: string, id: string, message: MessageContent): void;
}

/**
 * Makes the entity's next `save` or `record` send an ask. Call it immediately before that write.
 * @throws {@link ActorError} the errors of `ctx.outbox`, except that for a full backlog. Nothing is staged then.
 * @experimental
 */
export function stageQueuedAsk(
  ctx: object,
  to: { readonly type: string; readonly id: string },
  ask: QueuedAsk,
  origin: Pick<MessageContent, 'headers' | 'subject' | 'isAwaited'>,
): void {
  const message = {
    name: queuedAskName,
    payload: ask,
    ...origin,
    onFailure: queuedReplyName,
  };
  stageQueuedMessage(ctx, to, message);
}

/**
 * Like {@link stageQueuedAsk}, for any message.
 * @experimental
 */
export function stageQueuedMessage(
  ctx: object,
  to: { readonly type: string; readonly id: string },
  message: MessageContent,
): void {
  (ctx as SendingContext).sendWithNextWrite(to.type, to.id, message);
}
