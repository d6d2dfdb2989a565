// The public API of the client over `fetch`. It holds no connection, and no state between calls.

import type {
  AskOptions,
  Asks,
  Messages,
  PayloadOf,
  Protocol,
  ReliableOptions,
  ReplyOf,
  Arguments,
} from '@actor/core';
import type { ClientRef } from '../client.ts';
import { isRefusalNamed } from '../failure.ts';
import { createMethodProxy } from '../method-proxy.ts';
import { call } from './call.ts';
import type { FetchTarget } from './encoded-call.ts';
import { type FetchClientOptions, resolveFetchSettings } from './options.ts';

/** The methods of `ref.read`, one for each view of the protocol. */
export type ViewReads<M extends Messages> = {
  readonly [K in keyof M as M[K] extends { readonly view: object } ? K : never]: (
    ...args: Arguments<PayloadOf<M[K]>, AskOptions>
  ) => Promise<ReplyOf<M[K]>>;
};

/** A reference to an actor behind a gateway. Concurrent calls may arrive in any order. */
export interface FetchRef<P extends Protocol = Protocol> extends Pick<
  ClientRef<P>,
  'reliable' | 'isRefusal'
> {
  /**
   * Sends a message once, and waits for the reply.
   *
   * A browser or a proxy may send a request twice. A `durable()` entity or a workflow run lets the ask take effect at
   * most once, but the call may then reject with ACTOR_REPLY_EXPIRED. An ask that is refused or changes nothing isn't
   * stored, so its copy can run if the entity moves or is unloaded in between. Any other receiver handles both copies.
   * @throws {@link ActorError} ACTOR_REFUSED, ACTOR_FORBIDDEN, ACTOR_ASK_TIMEOUT, ACTOR_LINK_LOST and others,
   * or the abort reason of the signal.
   */
  readonly ask: Asks<P['messages']>;
  /**
   * Reads a view once. The value includes every write that was acknowledged before the call.
   *
   * A read is never cached. A Next.js page that reads is rendered for each request, unless you force caching, as with
   * `'use cache'`. With `cacheComponents`, put the component inside `<Suspense>`.
   */
  readonly read: ViewReads<P['messages']>;
}

/** A client that calls a gateway over HTTP, as returned by {@link fetchClient}. */
export interface FetchClient {
  /**
   * Returns a ref to an actor that the gateway exposes.
   * @param name - The name of the exposed protocol.
   * @param key - Passed to the gateway's `to` function. Typically the id of an entity.
   */
  ref<P extends Protocol>(name: string, key?: string): FetchRef<P>;
}

/**
 * Creates a client for server rendering, serverless functions and scripts. It needs no closing, and is cheap enough
 * to create for each request.
 *
 * Only the gateway's reply counts. If a proxy answers with its own page, or the response is cut off, the call fails
 * with ACTOR_LINK_LOST.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID if `url` is missing or an option is unknown.
 *
 * @example
 * const gala = fetchClient({ url: 'https://shop.example/actors', token }).ref<typeof Show>('show', 'gala');
 * await reliable(gala).ask.hold([2, 3], { key: orderId });
 * const seats = await gala.read.seats();
 */
export function fetchClient(options: FetchClientOptions): FetchClient {
  const settings = resolveFetchSettings(options);
  return {
    ref<P extends Protocol>(to: string, key?: string) {
      const methods = (kind: FetchTarget['kind']): object =>
        createMethodProxy<ReliableOptions>((m, payload, options) =>
          call(settings, { kind, to, key, m }, payload, options),
        );
      return {
        ask: methods('ask'),
        read: methods('read'),
        reliable: { tell: methods('reliable'), ask: methods('reliable') },
        isRefusal: isRefusalNamed,
      } as FetchRef<P>;
    },
  };
}

/**
 * Returns a view of the ref whose calls are retried until the actor has handled them. The actor handles a message
 * once for each user and `key` option. An ask needs a `durable()` entity or a workflow run.
 * @example
 * const receipt = await reliable(order).ask.run({ sku: 'ink' }, { timeoutMs: 600_000 });
 */
export const reliable = <P extends Protocol>(ref: FetchRef<P>): FetchRef<P>['reliable'] => ref.reliable;
