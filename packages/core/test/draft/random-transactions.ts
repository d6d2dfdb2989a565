// Generates random states and transactions. An operation picks its target by position, so that it does the same
// to a draft as to an ordinary copy.

import fc from 'fast-check';

type Fields = Record<string, unknown>;
export interface Holder {
  state: unknown;
}

const key = fc.constantFrom('a', 'b', 'c', '1', '0', '$date', '__proto__', 'length', 'é"'.repeat(20));
const primitive = fc.oneof(
  fc.constantFrom(undefined, null, true, 0, -0, Number.NaN, -Infinity, -1.2345678901234567e-6, -(2n ** 64n)),
  fc.nat(3),
  fc.constantFrom('', 'a', '\u0001'.repeat(40), '€😀', 'x'.repeat(300)),
);
const leaf = fc.oneof(
  fc.date(),
  fc.uint8Array({ maxLength: 200, size: 'max' }),
  fc.uint8Array({ maxLength: 3 }).map((bytes) => Float64Array.from(bytes)),
);
const few = { maxLength: 3 };
const { value, container } = fc.letrec<{ value: unknown; container: unknown }>((tie) => ({
  value: fc.oneof({ maxDepth: 3 }, primitive, leaf, { weight: 3, arbitrary: tie('container') }),
  container: fc.oneof(
    fc.array(tie('value'), few),
    fc.array(fc.tuple(key, tie('value')), few).map((entries) => Object.fromEntries(entries)),
    fc.array(fc.tuple(fc.oneof(key, tie('value')), tie('value')), few).map((entries) => new Map(entries)),
    fc.array(tie('value'), few).map((members) => new Set(members)),
  ),
}));

const path = fc.array(fc.nat(5), { maxLength: 4 });
const operation = fc.record({
  target: path,
  action: fc.nat(1_000),
  at: fc.nat(4),
  key,
  value,
  /** Where the written value comes from: it is new, a part of the state, or a new object around such a part. */
  origin: fc.constantFrom('new', 'new', 'state', 'wrapped'),
  source: path,
});
export type Operation = typeof operation extends fc.Arbitrary<infer T> ? T : never;

export const initialState = fc.record({ a: container, b: container, c: value }, { noNullPrototype: true });
export const transactions = fc.array(
  fc.record({ operations: fc.array(operation, { maxLength: 6 }), isDropped: fc.nat(4).map((n) => n === 0) }),
  { minLength: 1, maxLength: 6 },
);

const isObject = (one: unknown): one is object => typeof one === 'object' && one !== null;

function childrenOf(one: unknown): unknown[] {
  if (!isObject(one) || one instanceof Date || ArrayBuffer.isView(one)) return [];
  if (one instanceof Map) return [...one].flat();
  return one instanceof Set || Array.isArray(one) ? [...one] : Object.values(one);
}

/** Returns every object in a value, once for each place where it occurs. */
export const objectsIn = (one: unknown): object[] =>
  isObject(one) ? [one, ...childrenOf(one).flatMap(objectsIn)] : [];

/** Copies a value as a store does: without holes, and with a separate copy for each place. */
export function reload(one: unknown): unknown {
  if (!isObject(one)) return one;
  if (one instanceof Date || ArrayBuffer.isView(one)) return structuredClone(one);
  if (one instanceof Map) return new Map([...one].map(([name, held]) => [reload(name), reload(held)]));
  if (one instanceof Set) return new Set([...one].map(reload));
  if (Array.isArray(one)) return Array.from(one, reload);
  return Object.fromEntries(Object.entries(one).map(([name, held]) => [name, reload(held)]));
}

function follow(root: unknown, steps: readonly number[]): unknown {
  return steps.reduce((one: unknown, step) => {
    const children = childrenOf(one).filter(isObject);
    return children[step % children.length] ?? one;
  }, root);
}

const define = (target: object, name: string, held: unknown): unknown =>
  Object.defineProperty(target, name, { value: held, writable: true, enumerable: true, configurable: true });

function actionsOn(target: unknown, { at, key: name }: Operation, written: unknown): (() => unknown)[] {
  if (target instanceof Date) return [() => target.setTime(at)];
  if (target instanceof Uint8Array || target instanceof Float64Array) return [() => target.fill(at, at)];
  if (target instanceof Map)
    return [
      () => target.set(name, written).size,
      () => target.set(written, at).size,
      () => target.set([...target.keys()][at], written).size,
      () => target.delete(name),
      () => target.delete([...target.keys()][at]),
      () => [target.get(name), target.has(written)],
      () => target.forEach((_, one) => target.delete(one) && one !== name && target.set(name, 1)),
      () => target.clear(),
    ];
  if (target instanceof Set)
    return [
      () => target.add(written).size,
      () => target.add(name).size,
      () => target.delete([...target][at]),
      () => target.has(written),
      () => target.clear(),
    ];
  if (Array.isArray(target))
    return [
      () => target.push(written),
      () => target.unshift(written),
      () => target.pop(),
      () => target.shift(),
      () => target.splice(at, 1, written, at),
      () => target.splice(at - 3, at % 3),
      () => target.splice(at),
      () => target.reverse(),
      () => target.sort((left, right) => (typeof left).localeCompare(typeof right)),
      () => target.copyWithin(0, at),
      () => (target[at] = written),
      () => (target.length = at),
      () => Reflect.deleteProperty(target, at),
      () => [target.indexOf(written), target.lastIndexOf(written, at - 2), target.includes(written, at - 2)],
    ];
  const fields = target as Fields;
  return [
    () => define(fields, name, written),
    () => name === '__proto__' || (fields[name] = written),
    () => delete fields[name],
    () => Object.keys(fields),
  ];
}

/** Performs an operation, unless it would create a cycle, and returns its result. */
export function perform(holder: Holder, one: Operation): unknown {
  const target = follow(holder.state, one.target);
  const part = follow(holder.state, one.source);
  const written = one.origin === 'new' ? reload(one.value) : one.origin === 'state' ? part : { part };
  if (one.action % 50 === 49 && isObject(written)) return (holder.state = written);
  if (objectsIn(written).includes(target as object)) return undefined;
  const actions = actionsOn(target, one, written);
  return actions[one.action % actions.length]?.();
}
