// What takes messages: a local actor, one of another node, an entity, a group.

import type { NodeId } from '../runtime/node.ts';
import type { Envelope } from './envelope.ts';
import type { Method } from './method.ts';
import type { ActorRef, SendResult } from './ref.ts';

/** Somebody who learns that an actor is gone. `terminated` is called at most once for each `watch`, and must not throw. */
export interface Watcher {
  terminated(of: Recipient): void;
}

/** What a ref hands its messages to. */
export interface Recipient {
  /** `<origin>/<path>`, for example `tcp://127.0.0.1:8081/cart` or `actor://shop/cart`. */
  readonly address: string;
  /** The address with the origin that its node advertises, where `address` uses another name of that node. */
  readonly canonicalAddress?: string | undefined;
  /** The one life of the actor that is meant; undefined means whoever lives at the address now. */
  readonly uid: number | undefined;
  /** True once its way is gone, such as a session. Whoever has kept it resolves the address again. */
  readonly isStale?: boolean | undefined;
  /**
   * Takes the message or says why not. It keeps the order of its calls, never blocks and never throws. When the result
   * isn't `accepted`, it has made the dead letter and has rejected `envelope.reply`, where there is one.
   */
  send(envelope: Envelope): SendResult;
  /** As `send` for a plain tell, for a recipient that needs no envelope for it. */
  tell?(method: Method, payload: unknown, sender: ActorRef | undefined): SendResult;
  /**
   * From now on the watcher learns when the actor is gone, for whatever reason; at once, if it is gone already. Watching
   * twice with one watcher is watching once. `terminated` may be called from inside this call.
   */
  watch(watcher: Watcher): void;
  unwatch(watcher: Watcher): void;
  /** The node that has the actor now; undefined when none has. An actor of this system does not have the method. */
  locate?(): NodeId | undefined;
}
