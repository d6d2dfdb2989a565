// Intercepts the requests to a store, so that a test can delay them, or crash at a write.

import type { StateStore } from '@actor/core';

/** Handles one request. `send` passes it on to the store. */
export type StoreInterceptor = (
  method: string,
  args: readonly unknown[],
  send: (args: readonly unknown[]) => Promise<unknown>,
) => Promise<unknown>;

const parts = new Set<unknown>(['index', 'queue', 'items']);
const requests = new Set<unknown>([
  ...['load', 'read', 'save', 'saveWithin', 'append', 'delete'],
  ...['keys', 'find', 'count', 'putRow', 'putTimes', 'due', 'heads', 'update', 'get', 'range', 'clear'],
]);

/** Returns a view of the store whose requests, including those of its parts, pass through the interceptor. */
export function interceptRequests(store: StateStore, interceptor: StoreInterceptor): StateStore {
  const get = (target: object, name: string | symbol): unknown => {
    const member: unknown = Reflect.get(target, name);
    if (parts.has(name)) return wrap(member as object);
    if (typeof member !== 'function') return member;
    if (!requests.has(name)) return member.bind(target);
    return (...args: unknown[]) =>
      interceptor(name as string, args, (sent) => member.apply(target, sent) as Promise<unknown>);
  };
  const wrappers = new Map<object, object>();
  function wrap<T extends object>(target: T): T {
    if (!wrappers.has(target)) wrappers.set(target, new Proxy(target, { get }));
    return wrappers.get(target) as T;
  }
  return wrap(store);
}
