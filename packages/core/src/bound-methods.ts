// Lets a handler destructure the methods of its context, or pass them on as callbacks. A method is bound when
// it is read, because binding in the constructor would cost every message an allocation for each method.

/**
 * Binds methods of a class to their object. Call it again for a subclass that overrides any of them.
 * @param names - by default, all public methods that the class itself defines
 */
export function bindOnRead<T extends object>(
  type: abstract new (...args: never[]) => T,
  names: readonly (keyof T)[] = methodNamesOf(type.prototype as T),
): void {
  const prototype = type.prototype as T;
  for (const name of names) {
    const method = prototype[name] as (...args: unknown[]) => unknown;
    const unbound = (): unknown => method;
    Object.defineProperty(prototype, name, {
      get(this: T | undefined) {
        // A test's spy calls the getter without an object, to get the original method. That branch calls a
        // function, because V8 omits a call that has never run, and only then can it optimize the binding
        // away.
        return this === undefined ? unbound() : method.bind(this);
      },
      set(this: T, value: unknown) {
        Object.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true });
      },
    });
  }
}

const methodNamesOf = <T extends object>(prototype: T): (keyof T)[] =>
  Object.entries(Object.getOwnPropertyDescriptors(prototype))
    .filter(([name, { value }]) => name !== 'constructor' && typeof value === 'function')
    .map(([name]) => name as keyof T);
