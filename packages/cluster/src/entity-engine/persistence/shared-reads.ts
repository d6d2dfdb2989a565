// Lets identical reads of a store share one request, such as those of a feed's readers after an append.
//
// A read never joins a request that has been sent, because that request may precede a write that the caller has seen
// acknowledged. It waits for that request to settle, and shares the next one with the reads that have arrived meanwhile.

import type { Runtime } from '@actor/core';

/** The longest wait for an earlier request. That one may be lost, and must not hold up a retry or a probe of the store. */
const waitMaxMs = 100;

interface OpenRead<T> {
  readonly settled: Promise<void>;
  next: Promise<T> | undefined;
}

/** @param read - Its arguments and its result are plain data, bytes and dates. */
export function shareReads<A extends unknown[], T>(
  runtime: Runtime,
  read: (...args: A) => Promise<T>,
): typeof read {
  const openReads = new Map<string, OpenRead<T>>();
  function send(key: string, args: A): Promise<T> {
    const result = read(...args);
    const onSettled = (): void => void (open.next === undefined && openReads.delete(key));
    const open: OpenRead<T> = { settled: result.then(onSettled, onSettled), next: undefined };
    openReads.set(key, open);
    return result;
  }
  return (...args) => {
    const key = keyOf(args);
    const open = openReads.get(key);
    if (open === undefined) return send(key, args);
    open.next ??= new Promise<void>((resolve) => {
      const timer = runtime.after(waitMaxMs, resolve);
      void open.settled.then(() => timer.cancel()).then(resolve);
    }).then(() => send(key, args));
    return open.next.then((result) => copyOf(result) as T);
  };
}

function keyOf(value: unknown): string {
  if (typeof value === 'string') return `"${value.length}:${value}`;
  if (typeof value !== 'object' || value === null) return String(value);
  if (value instanceof Uint8Array)
    return `#${value.length}:${Buffer.from(value.buffer, value.byteOffset, value.length).toString('latin1')}`;
  if (Array.isArray(value)) return `[${value.map(keyOf).join()}]`;
  return keyOf(Object.entries(value));
}

/** Each caller needs its own bytes, because a decoded value may refer to them, and the application may change it. */
function copyOf(value: unknown): unknown {
  if (typeof value !== 'object' || value === null) return value;
  // `structuredClone` would copy the whole buffer behind each view.
  if (value instanceof Uint8Array) return Uint8Array.prototype.slice.call(value);
  if (Array.isArray(value)) return value.map(copyOf);
  // oxlint-disable-next-line no-restricted-globals -- a date is a value here, and no clock is read
  if (value instanceof Date) return structuredClone(value);
  return Object.fromEntries(Object.entries(value).map(([name, field]) => [name, copyOf(field)]));
}
