// Notices when replayed code uses the clock or randomness. The globals are wrapped only until the pending promise
// reactions have run. So fake timers and mocks can replace them at any other time, and the callbacks of a connection that
// such code has opened are not affected.

import nodeCrypto, { randomUUID } from 'node:crypto';
import { syncBuiltinESMExports } from 'node:module';
import { outsideReplayedCode, replayedCode } from './replayed-code.ts';
import { SystemContext } from './system-context.ts';

type Callable = (...args: unknown[]) => unknown;

const wrapperByOriginal = new WeakMap<object, Callable>();
const wrappers = new WeakSet<object>();

/**
 * Calls `body`. While `watchUnstableValues` is in effect, `onUnstableValue` is called before each use of the clock or of
 * randomness by that code, also after an `await`.
 * @experimental
 */
export function runAsReplayedCode<R>(onUnstableValue: (name: string) => void, body: () => R): R {
  return (replayedCode.context ??= new SystemContext()).run({ onUnstableValue }, body);
}

/**
 * Wraps the globals until the pending promise reactions have run. Call it just before replayed code continues.
 * @experimental
 */
export function watchUnstableValues(): void {
  if (replayedCode.isWatched) return;
  replayedCode.isWatched = true;
  const restorers = [
    wrap(Date, 'now', 'Date.now()'),
    wrap(globalThis, 'Date', 'new Date()'),
    wrap(Date.prototype, 'constructor', 'new Date()'),
    wrap(performance, 'now', 'performance.now()'),
    wrap(Math, 'random', 'Math.random()'),
    ...['randomUUID', 'getRandomValues'].map((key) => wrap(nodeCrypto.webcrypto, key, `crypto.${key}()`)),
    ...['randomUUID', 'randomBytes', 'randomInt'].map((key) => wrap(nodeCrypto, key, `${key}()`)),
    // The console of a test runner reads the clock for each line.
    ...['log', 'info', 'warn', 'error', 'debug', 'trace', 'dir', 'table'].map((key) => wrap(console, key)),
  ];
  // This is slow, so the named imports of `node:crypto` keep their wrappers.
  if (!wrappers.has(randomUUID)) syncBuiltinESMExports();
  const restoreAll = (): void => {
    replayedCode.isWatched = false;
    for (const restore of restorers) restore();
  };
  void Promise.resolve().then(() => process.nextTick(restoreAll));
}

/**
 * Replaces a function, and returns a function that puts it back unless other code has replaced it meanwhile.
 * @param name - The name to report. A function without one may use the clock and randomness.
 */
function wrap(owner: object, key: string, name?: string): () => void {
  const [original, isOwn] = [Reflect.get(owner, key) as Callable, Object.hasOwn(owner, key)];
  const wrapper = wrappers.has(original)
    ? original
    : (wrapperByOriginal.get(original) ?? createWrapper(original, name));
  Reflect.set(owner, key, wrapper);
  return () => {
    if (Reflect.get(owner, key) !== wrapper) return;
    if (isOwn) Reflect.set(owner, key, original);
    else Reflect.deleteProperty(owner, key);
  };
}

function createWrapper(original: Callable, name: string | undefined): Callable {
  const report = (): void =>
    replayedCode.isWatched && name !== undefined
      ? replayedCode.context?.get()?.onUnstableValue?.(name)
      : undefined;
  const wrapper: Callable = new Proxy(original, {
    apply: (_, self, args) => (report(), outsideReplayedCode(() => Reflect.apply(original, self, args))),
    construct(_, args, target) {
      if (args.length === 0) report();
      return Reflect.construct(original, args, target === wrapper ? original : target) as object;
    },
  });
  wrapperByOriginal.set(original, wrapper);
  wrappers.add(wrapper);
  return wrapper;
}
