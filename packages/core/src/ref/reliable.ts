// Defines `reliable(ref)`, whose messages are retried until they are answered. reliable-send.ts implements
// the retries.

import { RefHandle } from './ref-handle.ts';
import type { Protocol } from '../contract/protocol.ts';
import type { ActorRef, ReliableAsks, ReliableTells } from '../contract/ref.ts';

/** A view of a ref for at-least-once delivery. Create one with {@link reliable}. */
export interface ReliableRef<P extends Protocol = Protocol> {
  /**
   * Sends a message with retries, and resolves when its handler has finished.
   * @throws {@link ActorError} if a retry can't help, with the same codes as an ask: ACTOR_REFUSED if the
   * handler refused, ACTOR_REMOTE if it threw, ACTOR_UNKNOWN_MESSAGE, ACTOR_PAYLOAD_INVALID and others. A
   * `durable()` entity rejects with ACTOR_KEY_REUSED if the key was used with another payload or `subject` header. On
   * timeout it throws ACTOR_ASK_TIMEOUT, with the last error as its cause. If the signal aborts, it rejects
   * with the signal's reason.
   */
  readonly tell: ReliableTells<P['messages']>;
  /**
   * Asks a `durable()` entity with retries. The handler takes effect once per key, and every repeat gets the
   * reply or the refusal that was stored with its changes.
   * @throws {@link ActorError} as `tell` does, and
   * ACTOR_REPLY_EXPIRED if the reply is no longer stored, or ACTOR_CONFIG_INVALID for another kind of receiver.
   * @example
   * const balance = await reliable(wallets.get('ann')).ask.pay(500, { key: 'order-7' });
   */
  readonly ask: ReliableAsks<P['messages']>;
}

/**
 * Returns a view of the ref whose messages are delivered at least once and deduplicated by key. The receiver
 * remembers a key for at least ten minutes, or for seven days if it saves to a store, and doesn't process that key
 * again.
 *
 * @example
 * ```ts
 * import { ActorSystem, actor, protocol, reliable, tell } from '@actor/core';
 *
 * const Cart = protocol('cart', { add: tell<string>() });
 * const cart = new ActorSystem().spawn(actor(Cart, { on: { add: (ctx, sku) => ctx.log.info(sku) } }));
 * await reliable(cart).tell.add('ink', { key: 'order-7' });
 * ```
 */
export function reliable<P extends Protocol>(ref: ActorRef<P>): ReliableRef<P> {
  return {
    tell: RefHandle.createReliableMethodTable(ref, 'reliable') as unknown as ReliableTells<P['messages']>,
    ask: RefHandle.createReliableMethodTable(ref, 'reliableAsk') as unknown as ReliableAsks<P['messages']>,
  };
}
