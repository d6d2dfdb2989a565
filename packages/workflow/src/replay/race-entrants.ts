// Tells a promise whether `Promise.race` or `Promise.any` is subscribing to it. The arguments of its `then` method look
// the same as for `Promise.all`, so this module wraps the two functions. The wrappers change no result.

const entrants = new WeakSet<object>();

// This runs on import, because an application may keep a reference to either function before its first run starts.
for (const name of ['race', 'any'] as const) {
  const wrapper = new Proxy(Promise[name], {
    apply: (builtIn, self, [values]: [Iterable<unknown>]): unknown =>
      Reflect.apply(builtIn, self, [announceEach(values)]),
  });
  Object.assign(Promise, { [name]: wrapper });
}

/** The built-in function subscribes to each value before it requests the next. */
function* announceEach(values: Iterable<unknown>): Iterable<unknown> {
  for (const value of values) {
    if (value instanceof Promise) entrants.add(value);
    try {
      yield value;
    } finally {
      entrants.delete(value as object);
    }
  }
}

/** Returns true while `Promise.race` or `Promise.any` subscribes to this promise. */
export const isEnteringRace = (promise: object): boolean => entrants.has(promise);
