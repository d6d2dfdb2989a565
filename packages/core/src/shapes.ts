// V8 forgets the hidden class of objects of which none is alive, and with it all optimized code that has handled one. That happens
// to what lives only as long as a message, in the collection that follows some seconds of rest. Messages would then take twice as
// long until their whole path is compiled again.

const kept = new WeakMap<object, unknown>();

/**
 * Keeps one instance of a class for as long as the class lives, so that code which handles such instances stays optimized while there is no other.
 * @param args - as little as the constructor needs to run to its end
 * @experimental
 */
export function keepShape(of: new (...args: never[]) => object, ...args: readonly unknown[]): void {
  kept.set(of, Reflect.construct(of, args));
}
