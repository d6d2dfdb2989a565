// The public API of the client. An actor ref needs only the name of a protocol at run time. The protocol
// itself is used only as a type, so it stays out of the browser bundle.

import type {
  ActorError,
  Asks,
  Protocol,
  Refusal,
  RefusalDetails,
  RefusalNames,
  ReliableAsks,
  ReliableTells,
  Streams,
  Tells,
  Topic,
  Unsubscribe,
} from '@actor/core';
import { ask, type CallTarget, sendReliably, tell } from './calls.ts';
import { isRefusalNamed } from './failure.ts';
import { createMethodProxy } from './method-proxy.ts';
import { type ClientOptions, resolveSettings } from './options.ts';
import { targetsByRef } from './ref-target.ts';
import { type ClientStatus, Session } from './session.ts';
import { stream } from './stream.ts';
import { subscribe } from './subscription.ts';

/**
 * A reference to an actor behind a gateway. The gateway delivers messages in the order in which they were
 * sent. The exception is a reliable call that is retried, which may be delivered after later messages.
 */
export interface ClientRef<P extends Protocol = Protocol> {
  /**
   * Sends a message without waiting, and never throws. Returns `'rejected'` if the send queue is full. Later
   * errors are passed to `onError`.
   */
  readonly tell: Tells<P['messages']>;
  /**
   * Sends a message and waits for the reply, even across a reconnect. The handler runs only once.
   * @throws {@link ActorError} ACTOR_REFUSED, ACTOR_FORBIDDEN, ACTOR_ASK_TIMEOUT, ACTOR_LINK_LOST and others,
   * or the abort reason of the signal.
   */
  readonly ask: Asks<P['messages']>;
  /**
   * Returns a stream, which opens on the first call of `next`. With the `resume` option, the stream continues
   * after a node fails.
   */
  readonly stream: Streams<P['messages']>;
  /**
   * Sends tells and asks that are retried until they are handled, and are deduplicated. Equivalent to `reliable(ref)`.
   */
  readonly reliable: {
    readonly tell: ReliableTells<P['messages']>;
    readonly ask: ReliableAsks<P['messages']>;
  };
  /**
   * Returns true if the error is the refusal with this name, and narrows the type of its `details`. A refusal
   * is an error that the actor's protocol declares.
   */
  isRefusal<const N extends RefusalNames<P['messages']>>(
    error: unknown,
    name: N,
  ): error is Refusal<RefusalDetails<P['messages'], N>>;
}

/** The type of the values of a topic. */
export type TopicValue<T> = T extends Topic<infer V, unknown> ? V : never;

export interface SubscribeOptions {
  /**
   * Called with the error that ended the subscription, such as ACTOR_FORBIDDEN.
   * @defaultValue the client's `onError`
   */
  readonly onError?: ((error: unknown) => void) | undefined;
  /**
   * Called when the subscription has a gap: values were skipped or may have been lost after `ready` resolved.
   * Use it to reload the state that the topic updates. The first gap is reported immediately, even if no
   * further value arrives. Later gaps are reported at most once per second.
   * @defaultValue a gap of unknown size is reported to the client's `onError` as ACTOR_LINK_LOST
   */
  readonly onGap?: (() => void) | undefined;
}

/** An active subscription to a topic. Call it as a function to unsubscribe. */
export interface ClientSubscription {
  (): void;
  /**
   * Resolves when the subscription is registered on all nodes, or when you unsubscribe. After that, each
   * published value is either delivered or reported through `onGap`. Rejects if the subscription fails first,
   * for example with ACTOR_FORBIDDEN, or if the client is closed.
   */
  readonly ready: Promise<void>;
}

/** A connection to a gateway, as returned by {@link connect}. */
export interface Client {
  readonly status: ClientStatus;
  /**
   * The reason why the last connection was lost, failed or was refused. Undefined while the status is `open`.
   */
  readonly lastError?: ActorError | undefined;
  /**
   * Returns a ref to an actor that the gateway exposes.
   * @param name - The name of the exposed protocol.
   * @param key - Passed to the gateway's `to` function. Typically the id of an entity.
   * @example
   * const lobby = client.ref<typeof Room>('room', 'lobby');
   * await lobby.ask.say('hi');
   */
  ref<P extends Protocol>(name: string, key?: string): ClientRef<P>;
  /**
   * Subscribes to the values that are published to a topic from now on. A slow or disconnected client skips
   * to the latest value. The listener's `missed` argument is the number of skipped values, or `Infinity` if
   * that number is unknown.
   * @param name - The name of a topic, or `<topic>/<key>`.
   *
   * @example
   * const subscription = client.subscribe<typeof status>('status/7', show, { onGap: reload });
   * await subscription.ready;
   * await reload();
   */
  subscribe<T extends Topic<unknown>>(
    name: string,
    listener: (value: TopicValue<T>, missed: number) => void,
    options?: SubscribeOptions,
  ): ClientSubscription;
  /** Calls the listener whenever `status` changes. Returns a function that removes the listener. */
  onStatus(listener: (status: ClientStatus) => void): Unsubscribe;
  /**
   * Waits up to five seconds for pending calls, then ends the session so that the process can exit. Open
   * streams fail with ACTOR_NODE_STOPPED.
   */
  close(): Promise<void>;
}

const reliableTell = sendReliably.bind(undefined, 'tell');
const reliableAsk = sendReliably.bind(undefined, 'ask');

/**
 * Creates a client. The connection opens on the first call, so it is safe to use `connect` at the top level
 * of a server-rendered module.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if `url` is missing or an option is unknown.
 *
 * @example
 * const client = connect({ url: '/actors', token: getToken });
 * await client.ref<typeof Room>('room', 'lobby').ask.say('hi');
 */
export function connect(options: ClientOptions): Client {
  const session = new Session(resolveSettings(options));
  return {
    get status() {
      return session.status;
    },
    get lastError() {
      return session.lastError;
    },
    ref<P extends Protocol>(to: string, key?: string) {
      const methods = <O>(
        call: (session: Session, target: CallTarget, payload: unknown, options?: O) => unknown,
      ): object =>
        createMethodProxy<O>((m, payload, options) => call(session, { to, key, m }, payload, options));
      const ref = {
        tell: methods(tell),
        ask: methods(ask),
        stream: methods(stream),
        reliable: { tell: methods(reliableTell), ask: methods(reliableAsk) },
        isRefusal: isRefusalNamed,
      } as ClientRef<P>;
      targetsByRef.set(ref, [session, to, key]);
      return ref;
    },
    subscribe: (name, listener, options) =>
      subscribe(session, name, listener as () => void, options?.onError, options?.onGap),
    onStatus(listener) {
      const wrapper = (status: ClientStatus): void => listener(status);
      session.statusListeners.add(wrapper);
      return () => void session.statusListeners.delete(wrapper);
    },
    close: () => session.close(),
  };
}

/**
 * Returns a view of the ref whose calls are retried until the actor has handled them. The actor handles a message
 * once for each user and `key` option, and a repeated ask gets the stored reply. An ask needs a `durable()` entity
 * or a workflow run.
 *
 * @example
 * await reliable(lobby).tell.post('hi', { key: id });
 * const balance = await reliable(wallet).ask.pay(900, { key: orderId });
 */
export const reliable = <P extends Protocol>(ref: ClientRef<P>): ClientRef<P>['reliable'] => ref.reliable;
