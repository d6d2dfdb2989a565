// Finds out whether a function that must only read tries to change its input. The function gets read-only proxies, and
// its result is discarded, so the differences between a proxy and its target never reach a caller.

const arrayMutators = ['copyWithin', 'fill', 'pop', 'push', 'reverse', 'shift', 'sort', 'splice', 'unshift'];
const collectionMutators = ['add', 'clear', 'delete', 'set'];
/** Thrown into the checked function to end it early. `findMutation` catches it. */
const interruption = new Error(
  'The check for writes interrupted this function, because it reached the limit of reads.',
);

/**
 * Runs `body`, and describes its first attempt to change a value that it has passed through `readOnly`. The attempt
 * has no effect. Plain objects, arrays, maps and sets are protected, but instances of other classes are not.
 * @param readsMax - `body` is interrupted after this many reads, because proxies make each one far slower
 */
export function findMutation(
  body: (readOnly: (value: unknown) => unknown) => unknown,
  readsMax: number,
): string | undefined {
  let mutation: string | undefined;
  let reads = 0;
  const countReads = (count: number): void => {
    reads += count;
    if (reads > readsMax) throw interruption;
  };
  const reject = (description: string): never => {
    if (reads <= readsMax) mutation ??= description;
    throw new TypeError('The value is read-only.');
  };
  const proxies = new Map<object, object>();
  const handler: ProxyHandler<object> = {
    get(target, key) {
      countReads(1);
      const part: unknown = Reflect.get(target, key);
      if (typeof part !== 'function') return readOnly(part);
      const isCollection = target instanceof Map || target instanceof Set;
      const mutators = isCollection ? collectionMutators : Array.isArray(target) ? arrayMutators : [];
      // A call is rejected even if it would change nothing, so that an empty list already shows the mistake.
      if (mutators.includes(String(key))) return () => reject(`calls ${String(key)}()`);
      return isCollection ? (...args: unknown[]): unknown => Reflect.apply(part, target, args) : part;
    },
    has(target, key) {
      countReads(1);
      return Reflect.has(target, key);
    },
    getOwnPropertyDescriptor(target, key) {
      countReads(1);
      return Reflect.getOwnPropertyDescriptor(target, key);
    },
    set: (_, key) => reject(`sets "${String(key)}"`),
    defineProperty: (_, key) => reject(`sets "${String(key)}"`),
    deleteProperty: (_, key) => reject(`deletes "${String(key)}"`),
  };
  const readOnly = (value: unknown): unknown => {
    if (typeof value !== 'object' || value === null || !isProtected(value)) return value;
    let proxy = proxies.get(value);
    if (proxy === undefined) proxies.set(value, (proxy = new Proxy(withReadOnlyItems(value), handler)));
    return proxy;
  };
  // The methods and iterators of a map or set return its items without going through the proxy.
  const withReadOnlyItems = (value: object): object => {
    if (value instanceof Map || value instanceof Set) countReads(value.size);
    if (value instanceof Map)
      return new Map([...value].map(([key, item]) => [readOnly(key), readOnly(item)]));
    return value instanceof Set ? new Set([...value].map(readOnly)) : value;
  };
  try {
    body(readOnly);
  } catch {
    // An error that is not caused by a proxy recurs in the real call.
  }
  return mutation;
}

function isProtected(value: object): boolean {
  const prototype: unknown = Object.getPrototypeOf(value);
  return [null, Object.prototype, Array.prototype, Map.prototype, Set.prototype].includes(
    prototype as object,
  );
}
