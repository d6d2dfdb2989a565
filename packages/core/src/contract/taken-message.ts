// Lets an engine that writes from background work, such as the workflow engine, decide which write consumes a queued
// message.

import type { MessageContent } from './message-content.ts';

/**
 * A queued message that its handler has taken over.
 * @experimental
 */
export interface TakenMessage {
  /** The time at which the message was sent, by the sender's clock. */
  readonly sentMs: number;
  /** The type and id of the entity that sent the message. It is only set together with `startOptions`. */
  readonly sender?: { readonly kind: string; readonly id: string } | undefined;
  readonly startOptions?: MessageContent['startOptions'] | undefined;
  /** True if the sender gets the failure of the message. Otherwise a failure is a dead letter. */
  readonly hasOnFailure: boolean;
  /**
   * Call it immediately before the message takes effect.
   * @throws {@link ActorError} ACTOR_TERMINATED if the message has been answered, for example by an interceptor, or has
   * already taken effect. Its effect must then not be stored.
   */
  requireUnconsumed(): void;
  /**
   * Makes the entity's next `save` or `record` consume the message, which must store its effect. From then on only that
   * write decides whether the message is delivered again, even if the handler fails. The next queued message
   * enters the mailbox at once.
   * @throws as `requireUnconsumed` does.
   */
  consumeWithNextWrite(): void;
}

/** The part of a handler's `ctx` object that the functions in this file use. */
interface MessageTakeoverContext {
  takeOverQueuedMessage(): TakenMessage | undefined;
  mayHaveQueuedMessage(name: string): Promise<boolean>;
}

/**
 * Takes over the queued message that the calling handler is handling. Returns undefined for any other message.
 *
 * The handler is then neither saved when it returns nor rolled back when it throws, and background work may write while
 * it runs. If it returns without calling `consumeWithNextWrite`, the message is
 * consumed and the state stays as it is stored. Call this function before the handler changes or stages anything.
 * @example
 * const message = takeOverQueuedMessage(ctx);
 * message?.consumeWithNextWrite();
 * await ctx.record(event);
 * @experimental
 */
export const takeOverQueuedMessage = (ctx: object): TakenMessage | undefined =>
  (ctx as MessageTakeoverContext).takeOverQueuedMessage();

/**
 * Searches the outbox queues of all nodes for a message with this name that waits for the calling entity, and starts
 * its delivery. Resolves with true if there is such a message, or if a queue could not be searched. The message is
 * delivered only after the calling handler has returned.
 * @example
 * if (await mayHaveQueuedMessage(ctx, 'open')) return ctx.stash();
 * @experimental
 */
export const mayHaveQueuedMessage = (ctx: object, name: string): Promise<boolean> =>
  (ctx as MessageTakeoverContext).mayHaveQueuedMessage(name);
