// Finds the methods that a value loses when it is stored. A serializer writes an object's fields but not its
// class, so an instance is restored as a plain object.

import { objectKind } from '@actor/core/internal';

export interface LostMethods {
  /** The path of the instance, such as `state` or `state.lines[0]`. */
  readonly path: string;
  readonly className: string;
  readonly methods: readonly string[];
}

/** The members that don't count as lost: `toJSON`, and those that every object has. */
const ignoredMembers = new Set(['constructor', 'toJSON', ...Object.getOwnPropertyNames(Object.prototype)]);

/**
 * Returns the outermost instance that has lost methods.
 * @param copy - the value after a round trip through the serializer
 */
export function findLostMethods(value: unknown, copy: unknown, path: string): LostMethods | undefined {
  if (typeof value !== 'object' || value === null || ArrayBuffer.isView(value)) return undefined;
  const methods = methodsOf(value).filter((name) => !hasMember(copy, name));
  if (methods.length > 0) return { path, className: value.constructor.name, methods };
  const copies = new Map(childrenOf(copy));
  for (const [step, part] of childrenOf(value)) {
    const loss = findLostMethods(part, copies.get(step), path + step);
    if (loss !== undefined) return loss;
  }
  return undefined;
}

export function methodsOf(value: object): readonly string[] {
  const names: string[] = [];
  for (let from = prototypeOf(value); from !== null && from !== Object.prototype; from = prototypeOf(from))
    names.push(...Object.getOwnPropertyNames(from).filter((name) => !ignoredMembers.has(name)));
  return names;
}

const prototypeOf = (value: object): object | null => Object.getPrototypeOf(value) as object | null;

const hasMember = (value: unknown, name: string): boolean =>
  typeof value === 'object' && value !== null && name in value;

function* childrenOf(value: unknown): Iterable<readonly [string, unknown]> {
  if (typeof value !== 'object' || value === null) return;
  const kind = objectKind(value);
  if (kind === 'map' || kind === 'set') {
    let at = 0;
    for (const part of (value as Set<unknown>).values()) yield [`.values()[${at++}]`, part];
  } else
    for (const [key, part] of Object.entries(value))
      yield [Array.isArray(value) ? `[${key}]` : `.${key}`, part];
}
