// Describes thrown values safely. A thrown value can be anything, such as an object without a prototype, an
// error of another realm, or a proxy that throws on access. These functions never throw, because that would
// often crash the process.

/**
 * Returns true for an error of any realm. It never throws.
 * @experimental
 */
export function isError(value: unknown): value is Error {
  try {
    return value instanceof Error || Object.prototype.toString.call(value) === '[object Error]';
  } catch {
    return false;
  }
}

/**
 * Returns the message of an error, or the string form of any other value. It never throws.
 * @experimental
 */
export function messageOf(thrown: unknown): string {
  try {
    return String(isError(thrown) ? thrown.message : thrown);
  } catch {
    return 'an unprintable value';
  }
}

/**
 * Returns the stack of an error, or its message if it has no stack. It never throws.
 * @experimental
 */
export function stackOf(thrown: unknown): string {
  try {
    if (isError(thrown) && typeof thrown.stack === 'string') return thrown.stack;
  } catch {
    // Reading the stack threw an error. The message may still be readable, so it is tried next.
  }
  return messageOf(thrown);
}

/**
 * Marks an error of our packages whose own fields are written for its caller, such as a `FinalError`.
 * @experimental
 */
export const hasFieldsForCaller: unique symbol = Symbol.for('@actor/error-fields');

const builtInErrors = [EvalError, RangeError, ReferenceError, SyntaxError, TypeError, URIError];

/** Returns the built-in class of errors that has this name, or `Error`. */
export const errorClassOf = (name: string): ErrorConstructor =>
  builtInErrors.find((one) => one.name === name) ?? Error;

/** Defines a property, by default hidden like those of an error. Unlike an assignment, it accepts `__proto__`. */
export function define(target: object, key: PropertyKey, value: unknown, enumerable = false): void {
  Object.defineProperty(target, key, { value, enumerable, writable: true, configurable: true });
}
