// Defines refs, the typed handles through which messages are sent. A ref is a value: it can be stored,
// compared by `address` and `uid`, and sent in a payload. It stays usable after its actor has stopped, and
// sends then report the failure.

import type { AskSpec, Messages, Protocol, StreamSpec, TellSpec } from './protocol.ts';
import { refBrand } from '../values/ref-brand.ts';

declare const protocolType: unique symbol;

/**
 * The immediate result of a send. Any result other than `accepted` also produces a dead letter.
 *
 * - `accepted`: the message is queued, but not yet handled.
 * - `rejected`: the mailbox or send queue is full. Retry later.
 * - `dropped`: the message was dropped, for example by the overflow policy of a full mailbox.
 * - `no-route`: there is no running actor at the address, or its node can't be reached.
 */
export type SendResult = 'accepted' | 'rejected' | 'dropped' | 'no-route';

/** The options of an ask. */
export interface AskOptions {
  /**
   * How long to wait for the reply, in milliseconds.
   * @defaultValue the system's `askTimeoutMs`, 5000
   */
  readonly timeoutMs?: number | undefined;
  /** Cancels the ask. The ask rejects with the signal's reason, and the handler's `ctx.signal` aborts. */
  readonly signal?: AbortSignal | undefined;
  /**
   * Declares that the receiver delays its reply on purpose, until some event occurs. `inspect()` doesn't list such
   * an ask, so the console doesn't report its receiver as unresponsive. The timeout still applies.
   * @defaultValue false
   */
  readonly longPoll?: boolean | undefined;
}

/** The options of a reliable tell or ask. */
export interface ReliableOptions {
  /**
   * The idempotency key, 1 to 256 characters long. The receiver processes each combination of key and message
   * name once, even if other senders or a restarted sender repeat it. It remembers a key only for a limited
   * time.
   * @defaultValue a new key for each call, which expires soon after the call's timeout
   */
  readonly key?: string | undefined;
  /**
   * How long to keep retrying, in milliseconds.
   * @defaultValue 60_000
   */
  readonly timeoutMs?: number | undefined;
  /** Stops the retries. The promise then rejects with the signal's reason. */
  readonly signal?: AbortSignal | undefined;
}

/** The options of a stream with the payload type `P` and the value type `T`. */
export interface StreamOptions<P = never, T = unknown> {
  /**
   * The time limit for the whole stream, in milliseconds from the first `next`. When it expires, the
   * iteration throws ACTOR_ASK_TIMEOUT and the handler's `ctx.signal` aborts.
   * @defaultValue no limit
   */
  readonly timeoutMs?: number | undefined;
  /** Ends the stream when aborted: the iteration throws the signal's reason, and the handler's `ctx.signal` aborts. */
  readonly signal?: AbortSignal | undefined;
  /**
   * The maximum number of values that the handler may produce ahead of the consumer.
   * @defaultValue 16
   */
  readonly aheadMax?: number | undefined;
  /**
   * Reopens the stream when the actor moves, restarts or loses its node. The function gets the last value
   * received, or undefined if there was none, and returns the payload for the new stream. Values that were in
   * flight are lost.
   * @defaultValue the iteration throws a retryable error
   */
  readonly resume?: ((last: T | undefined) => P) | undefined;
  /**
   * How long to keep trying to reopen the stream, with backoff, before the iteration throws, in milliseconds.
   * @defaultValue 60_000
   */
  readonly resumeTimeoutMs?: number | undefined;
}

/** The arguments of a send: the payload, then the options. A `void` payload may be omitted. */
export type Arguments<P, O> = [P] extends [void]
  ? [payload?: undefined, options?: O]
  : undefined extends P
    ? [payload?: P, options?: O]
    : [payload: P, options?: O];

/** The methods of `ref.tell`, one for each tell of the protocol. */
export type Tells<M extends Messages> = {
  readonly [K in keyof M as M[K] extends TellSpec<unknown> ? K : never]: M[K] extends TellSpec<
    infer P,
    unknown,
    unknown
  >
    ? (...args: Arguments<P, never>) => SendResult
    : never;
};

/** The methods of `ref.ask`, one for each ask of the protocol. */
export type Asks<M extends Messages> = {
  readonly [K in keyof M as M[K] extends AskSpec<unknown, unknown> ? K : never]: M[K] extends AskSpec<
    infer P,
    infer R,
    unknown,
    unknown,
    unknown
  >
    ? (...args: Arguments<P, AskOptions>) => Promise<R>
    : never;
};

/** The methods of `ref.stream`, one for each stream of the protocol. */
export type Streams<M extends Messages> = {
  readonly [K in keyof M as M[K] extends StreamSpec<unknown, unknown> ? K : never]: M[K] extends StreamSpec<
    infer P,
    infer T,
    unknown,
    unknown,
    unknown
  >
    ? (...args: Arguments<P, StreamOptions<P, T>>) => AsyncIterableIterator<T>
    : never;
};

/** The methods of `reliable(ref).tell`, one for each tell of the protocol. */
export type ReliableTells<M extends Messages> = {
  readonly [K in keyof M as M[K] extends TellSpec<unknown> ? K : never]: M[K] extends TellSpec<
    infer P,
    unknown,
    unknown
  >
    ? (...args: Arguments<P, ReliableOptions>) => Promise<void>
    : never;
};

/** The methods of `reliable(ref).ask`, one for each ask of the protocol. */
export type ReliableAsks<M extends Messages> = {
  readonly [K in keyof M as M[K] extends AskSpec<unknown, unknown> ? K : never]: M[K] extends AskSpec<
    infer P,
    infer R,
    unknown,
    unknown,
    unknown
  >
    ? (...args: Arguments<P, ReliableOptions>) => Promise<R>
    : never;
};

/**
 * A typed handle for sending messages to a local or remote actor. If the ref has no protocol, call `as` to
 * give it one.
 */
export interface ActorRef<P extends Protocol = Protocol> {
  /** Lets the compiler infer `P` from a subtype. The union keeps it from affecting which refs are assignable. */
  readonly [protocolType]?: P | Protocol;
  /** The actor's address, in the form `<origin>/<path>`. */
  readonly address: string;
  /** The actor's path without the origin, such as `cart` or `parent/child`. */
  readonly path: string;
  /**
   * The id that distinguishes this actor from earlier and later actors at the same address. A restart by
   * supervision doesn't change it. If it is undefined, messages go to whichever actor is currently at the
   * address.
   */
  readonly uid: number | undefined;
  /** The name of the actor's protocol, if it is known. */
  readonly protocolName: string | undefined;
  /**
   * Sends a one-way message. The return value and dead letters report failures. It throws only if a handler of a
   * `durable()` entity sends it to another entity.
   * @example
   * if (counter.tell.add(2) === 'rejected') console.log('the mailbox is full');
   */
  readonly tell: Tells<P['messages']>;
  /**
   * Sends a request and resolves with the reply.
   * @throws {@link ActorError} ACTOR_REFUSED, ACTOR_REMOTE, ACTOR_ASK_TIMEOUT, ACTOR_TERMINATED,
   * ACTOR_MAILBOX_FULL or ACTOR_NO_ROUTE, among others. If the signal aborts, the ask rejects with its
   * reason.
   * @example
   * const total = await counter.ask.total(undefined, { timeoutMs: 500 });
   */
  readonly ask: Asks<P['messages']>;
  /**
   * Opens a stream. The handler starts at the first `next`. A stream fails with the same errors as `ask`, but
   * has no timeout by default.
   * @example
   * for await (const price of ticker.stream.prices({ sku: 'pen' })) console.log(price);
   */
  readonly stream: Streams<P['messages']>;
  /**
   * Returns a ref to the same actor with another protocol. Use it to type a ref that has no protocol.
   * @example
   * const cart = ctx.sender?.as(Cart);
   */
  as<Q extends Protocol>(protocol: Q): ActorRef<Q>;
  /** Returns the actor's address. */
  toString(): string;
}

/**
 * Returns true if the value is an actor ref, even one from another copy of this package. Serializers use it
 * to find refs in payloads.
 * @example
 * if (isActorRef(value)) console.log(value.address);
 */
export function isActorRef(value: unknown): value is ActorRef {
  return typeof value === 'object' && value !== null && refBrand in value;
}
