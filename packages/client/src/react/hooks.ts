// Streams, topics and the status of a client in React components.

import type { Topic } from '@actor/core';
import { type DependencyList, useCallback, useEffect, useRef, useSyncExternalStore } from 'react';
import type { Client, TopicValue } from '../client.ts';
import type { ClientStatus } from '../session.ts';
import { type Live, type Source, useLive } from './live.ts';

/** Opens a stream. Anything falsy in its place opens none. */
export type OpenStream<T> = (() => AsyncIterable<T>) | undefined | null | false;

/** Makes one value of all the values of a stream, such as a list. */
export interface StreamReducer<T, V> {
  /** The value before the first one of the stream, and again when `deps` change. */
  readonly initial: V;
  /** Runs once for each value. It returns a new value, and leaves the old one as it is. */
  readonly reduce: (value: V, next: T) => V;
}

/**
 * The last value of a stream, or what a reducer makes of all its values. The stream is open while the component is mounted.
 * @param deps - all that `open` uses of props and state. When one changes, the stream is opened again.
 * @example
 * const { value: lines, error } = useStream(() => client.ref<typeof Room>('room', id).stream.lines({ after: 0 }), [id], {
 *   initial: [] as Line[],
 *   reduce: (all, line) => [...all, line],
 * });
 */
export function useStream<T>(open: OpenStream<T>, deps: DependencyList): Live<T | undefined>;
export function useStream<T, V>(
  open: OpenStream<T>,
  deps: DependencyList,
  reducer: StreamReducer<T, V>,
): Live<V>;
export function useStream(
  open: OpenStream<unknown>,
  deps: DependencyList,
  reducer?: StreamReducer<unknown, unknown>,
): Live<unknown> {
  const latest = useLatest(reducer);
  const reading =
    (stream: () => AsyncIterable<unknown>): Source<unknown> =>
    (report) => {
      const values = stream()[Symbol.asyncIterator]();
      const read = async (): Promise<void> => {
        let value = reducer?.initial;
        for await (const next of { [Symbol.asyncIterator]: () => values }) {
          value = latest.current ? latest.current.reduce(value, next) : next;
          report({ status: 'live', value });
        }
      };
      read().then(
        () => report({ status: 'ended' }),
        (error: unknown) => report({ status: 'failed', error }),
      );
      return () => void values.return?.().catch(() => {});
    };
  return useLive(open ? reading(open) : undefined, reducer?.initial, deps, {});
}

/** What a component knows of a topic. */
export interface LiveTopic<V> extends Live<V> {
  /** All nodes know of the subscription. Load the state that the topic updates only once this is true. */
  readonly isReady: boolean;
  /** How often values have been skipped or may have been lost. Reload the state when it changes: `value` may be stale. */
  readonly gaps: number;
}

/**
 * The last value that was published since the component was mounted.
 * @param name - that of a topic, or `<topic>/<key>`. Anything falsy subscribes to none.
 * @param listener - hears each value, also where React renders several at once; `missed` is that of `client.subscribe`
 * @example
 * const { isReady, gaps } = useTopic<typeof orders>(client, `orders/${id}`, keepNewer);
 * useEffect(() => {
 *   if (isReady) client.ref<typeof Order>('order', id).ask.get().then(keepNewer, showError);
 * }, [id, isReady, gaps]);
 */
export function useTopic<T extends Topic<unknown>>(
  client: Client,
  name: string | undefined | null | false,
  listener?: (value: TopicValue<T>, missed: number) => void,
): LiveTopic<TopicValue<T> | undefined> {
  const latest = useLatest(listener);
  const hearing =
    (topic: string): Source<TopicValue<T> | undefined, { isReady: boolean; gaps: number }> =>
    (report) => {
      let gaps = 0;
      const subscription = client.subscribe<T>(
        topic,
        (value, missed) => {
          report({ status: 'live', value });
          latest.current?.(value, missed);
        },
        {
          onError: (error) => report({ status: 'failed', error }),
          onGap: () => report({ gaps: (gaps += 1) }),
        },
      );
      // A failure reaches `onError`. A test double that was written for an earlier release has no `ready`.
      Promise.resolve(subscription.ready).then(
        () => report({ isReady: true }),
        () => {},
      );
      return subscription;
    };
  return useLive(name ? hearing(name) : undefined, undefined, [client, name], { isReady: false, gaps: 0 });
}

/** The status of the client; `idle` on a server and during hydration. It opens no connection. */
export function useStatus(client: Client): ClientStatus {
  return useSyncExternalStore(
    useCallback((changed: () => void) => client.onStatus(changed), [client]),
    () => client.status,
    () => 'idle',
  );
}

/** For callbacks that are new with each render, and are no reason to open anything again. */
function useLatest<T>(value: T): { readonly current: T } {
  const latest = useRef(value);
  useEffect(() => void (latest.current = value));
  return latest;
}
