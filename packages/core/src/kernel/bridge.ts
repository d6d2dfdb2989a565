// The joint between an ActorSystem and a cluster. The system knows only recipients: a local actor is one, and a bridge
// makes others for addresses of other nodes. `system.attach(bridge)` hands back a `BridgePort`, through which the bridge
// delivers what came in. Everything here is synchronous; nothing here throws for the state of a remote node.
//
//   out   ref.tell.add(x) → Envelope → Recipient.send()             (the bridge's recipient queues it for a link)
//   in    frame → port.deliver({ path, method, payload, … })        (the system finds the actor and its handler)
//   back  handler's result → reply.resolve(value)                   (the bridge's sink for a request from outside,
//                                                                    or the system's own, which waits in this process)
//
// Counting (G8): the sending system counts `sent` when a ref sends; the system that runs the handler counts `processed`;
// whoever gives a message up calls `port.deadLetter` once for it, on one node only.

import type { Resolver } from '../addresses/addresses.ts';
import type { Actor } from '../contract/actor.ts';
import type { DeadLetter, Discard } from '../contract/dead-letter.ts';
import type { Headers, Message } from '../contract/envelope.ts';
import type { StopReason } from '../contract/event.ts';
import type { MessageKind } from '../contract/method.ts';
import type { Protocol } from '../contract/protocol.ts';
import type { ActorRef, SendResult } from '../contract/ref.ts';
import type { ReplySink, StreamSink } from '../contract/reply.ts';
import type { Recipient, Watcher } from '../contract/recipient.ts';
import type { Tenure } from './ownership.ts';

/**
 * Supplied by the cluster.
 * @experimental
 */
export interface Bridge {
  /** Where this system is reached, scheme included and no slash at the end: the prefix of its actors' addresses. */
  readonly origin: string;
  /**
   * A recipient for an address whose origin isn't this system's. Called for each ref when it is first used, and again when that recipient
   * is stale. It may return the same object for the same address and life. An address that leads nowhere gets a {@link Nobody}.
   */
  recipient(address: string, uid: number | undefined): Recipient;
}

/** A message from another node. */
export interface Inbound {
  /** The path below the origin: `cart`, or `parent/child`. */
  readonly path: string;
  /** Given when the sender's ref was bound to one life; another life at the path is `terminated` for it. */
  readonly uid: number | undefined;
  readonly kind: MessageKind;
  readonly method: string;
  /** Decoded; `port.ref` makes the refs in it. */
  readonly payload: unknown;
  readonly sender: ActorRef | undefined;
  /** A ReplySink for an ask and for a tell that is sent reliably, a StreamSink for a stream, undefined for any other tell. */
  readonly reply: ReplySink | StreamSink | undefined;
  readonly headers: Headers | undefined;
}

/** Somebody who takes messages of a contract and is no actor itself. */
export interface Addressee extends Pick<Recipient, 'address' | 'send'> {
  /** Undefined when it is not known here. */
  readonly protocol: Protocol | undefined;
}

/**
 * What an entity has at this moment. Nothing of it is a copy.
 * @experimental
 */
export interface TenantView {
  readonly state: unknown;
  /** The message that its handler works on. */
  readonly inHand: Message | undefined;
  /** How many messages wait, and the first of them. */
  readonly waiting: number;
  readonly next: readonly Message[];
}

/** An entity that lives here. */
export interface Tenant extends Pick<Recipient, 'send' | 'watch' | 'unwatch'> {
  /** No message waits for it, and neither a handler nor a stream is under way. */
  readonly isIdle: boolean;
  /** Something that it does beside its messages is under way. */
  readonly isWorking: boolean;
  /** A handler, a hook or background work is running. Streams and waiting messages don't count. */
  readonly isHandling?: boolean;
  /** A promise of `ctx.work` is pending. */
  readonly hasBackgroundWork?: boolean;
  /** One of its timers needs it to be there: it doesn't rest before, but it may move. */
  readonly isKeptAlive?: boolean;
  /** Its `onStart` is running. */
  readonly isStarting?: boolean;
  /**
   * After the message that it handles now; the others go to its tenure. One that rests or moves first ends what it does beside
   * its messages, unless it is told again.
   * @param hasDeadline - false lets a running handler take longer than `stopTimeoutMs`; true by default
   */
  stop(reason: StopReason, hasDeadline?: boolean): void;
  /**
   * If it has background work that listens to `ctx.stopping`, aborts that signal and returns true. The entity then stops when the work has
   * ended, without a deadline, and handles messages until then.
   */
  retire?(reason: StopReason): boolean;
  /** Aborts `ctx.stopping`. The entity handles messages until it is stopped. */
  announceStop?(): void;
  /** A paused entity starts no message. Its timers, streams and background work go on, and it can be stopped. */
  setPaused?(isPaused: boolean): void;
  /** At once, whatever it does: that message is a dead letter, and its outcome unknown. */
  kill(reason: StopReason): void;
  /** Changes nothing. @param max - of the messages that wait */
  peek?(max: number): TenantView;
}

export interface ForeignRef<P extends Protocol> {
  /** What it speaks. A name is enough when this process has defined or used that protocol; `ref.as` can say it later. */
  readonly protocol?: P | string | undefined;
  readonly uid?: number | undefined;
}

/**
 * What the system offers its bridge.
 * @experimental
 */
export interface BridgePort {
  /** Who is at an address, or at a path of this system, at this moment. */
  resolve(address: string, uid?: number): Recipient;
  /** The resolver is asked before the bridge and before the system's own actors, until the bridge is detached. Returns what removes it sooner. */
  register(resolver: Resolver): () => void;
  /**
   * Delivers a message to a local actor. Deliveries are queued in the order of the calls. Whatever goes wrong (nobody
   * there, unknown message, refused payload, full mailbox) the system makes the dead letter and rejects the reply.
   * It does not count as sent here: the sending node has counted it. `to` takes it instead of whoever is at the path.
   */
  deliver(inbound: Inbound, to?: Addressee): SendResult;
  /**
   * Starts an entity: an actor that others reach by `tenure.self`, and whose messages the bridge hands to what this returns.
   * @throws {@link ActorError} ACTOR_TERMINATED when the system stops.
   */
  settle(actor: Actor, args: unknown, tenure: Tenure): Tenant;
  /** A ref for any address, local or foreign. Refs in payloads travel as (address, uid, protocolName). */
  ref<P extends Protocol = Protocol>(address: string, options?: ForeignRef<P>): ActorRef<P>;
  /** As `resolve`, for what is known to be a path of this system, whatever it looks like. */
  local(path: string, uid: number | undefined): Recipient;
  /** Watches a local actor for somebody on another node; `terminated` comes at once when that life is not there. */
  watch(path: string, uid: number | undefined, watcher: Watcher): void;
  unwatch(path: string, uid: number | undefined, watcher: Watcher): void;
  /** The bridge has handled a message to its end itself: it counts as processed. */
  handled(): void;
  /** The bridge delivers a message that nobody else has sent: it counts as sent. */
  sent(): void;
  /**
   * Publishes and counts a message that the bridge gave up. With reason `link-lost` it counts as reported unknown.
   * The bridge rejects the reply of a request itself: it knows the code.
   */
  deadLetter(letter: DeadLetter): void;
  /** The same for an envelope. */
  readonly discard: Discard;
  /** The one listener hears of each dead letter of the system, at once. It must not throw. */
  onDeadLetter(listener: (letter: DeadLetter) => void): void;
  /**
   * Ends the attachment. Refs to foreign addresses answer `no-route` from then on, until another bridge is attached.
   * `for-now`: there will be one, so asks fail with what may be tried again.
   * @defaultValue 'for-good'
   */
  detach(solitude?: 'for-now' | 'for-good'): void;
}

/** @deprecated Its name is {@link Bridge}. */
export type Gateway = Bridge;

/** @deprecated Its name is {@link BridgePort}, which can do more. */
export type GatewayPort = Omit<BridgePort, 'resolve' | 'register' | 'discard' | 'onDeadLetter'>;
