// Creates the method tables of a ref. A client knows a protocol only as a type, so any name is a method.

export const createMethodProxy = <O>(
  call: (name: string, payload: unknown, options?: O) => unknown,
): object =>
  new Proxy(
    {},
    {
      // `await`, `JSON.stringify` and loggers read properties such as `then` and `toJSON`. Don't treat
      // those as message names.
      get: (plain, m) =>
        typeof m === 'symbol' || m === 'then' || m === 'toJSON' || m in plain
          ? (plain as Record<PropertyKey, unknown>)[m]
          : (payload: unknown, options?: O) => call(m, payload, options),
    },
  );
