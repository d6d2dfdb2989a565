// Lets a handler destructure the methods of its context, or pass them on as callbacks. A method is bound when it is
// read, because binding in the constructor would cost every message an allocation for each method.

/** Makes these methods of a class keep their object. Methods that a subclass overrides need their own call. */
export function bindOnRead<T extends object>(
  type: abstract new (...args: never[]) => T,
  names: readonly (keyof T)[],
): void {
  const prototype = type.prototype as T;
  for (const name of names) {
    const method = prototype[name] as (...args: unknown[]) => unknown;
    Object.defineProperty(prototype, name, {
      get(this: unknown) {
        // A spy calls the getter without an instance to get the original.
        return this instanceof type ? method.bind(this) : method;
      },
      set(this: T, value: unknown) {
        Object.defineProperty(this, name, { value, writable: true, enumerable: true, configurable: true });
      },
    });
  }
}
