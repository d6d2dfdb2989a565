// Lets many callers listen to one AbortSignal cheaply. A signal scans all of its listeners whenever one is
// added or removed, so this module registers a single listener and keeps the callbacks in a set.

/** The key under which a signal stores its callbacks. */
const callbacksKey = Symbol('waiters');

interface AbortCallbacks {
  readonly callbacks: Set<() => void>;
  readonly listener: () => void;
}

type SharedSignal = AbortSignal & { [callbacksKey]?: AbortCallbacks | undefined };

/**
 * Calls `body` when the signal is aborted, and returns a function that removes the callback. The signal must
 * not be aborted yet. `body` must not throw, and each call needs a distinct function.
 * @experimental
 */
export function onAbort(signal: AbortSignal, body: () => void): () => void {
  const shared: SharedSignal = signal;
  const { callbacks, listener } = (shared[callbacksKey] ??= addSharedListener(signal));
  callbacks.add(body);
  return () => {
    if (!callbacks.delete(body) || callbacks.size > 0) return;
    // Node.js doesn't garbage-collect a signal that still has a listener.
    signal.removeEventListener('abort', listener);
    shared[callbacksKey] = undefined;
  };
}

function addSharedListener(signal: AbortSignal): AbortCallbacks {
  const callbacks = new Set<() => void>();
  const listener = (): void => {
    for (const body of callbacks) body();
  };
  signal.addEventListener('abort', listener, { once: true });
  return { callbacks, listener };
}
