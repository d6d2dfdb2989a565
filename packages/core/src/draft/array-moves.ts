// Replaces the array methods that move all later elements. Through a proxy, the built-in ones would create a
// draft of each element, which makes a queue slow.

import { partOf } from './part.ts';

export interface MovableElements {
  /** Does what `splice` does. The range is within the array, and `count` differs from the number of items. */
  moveElements(start: number, count: number, items: readonly unknown[]): unknown[];
}

const clamp = (value: number, max: number): number => Math.min(Math.max(value, 0), max);
const toInteger = (value: unknown): number => Math.trunc(value as number) || 0;

function splice(this: unknown[], ...args: unknown[]): unknown[] {
  const { length } = this;
  const from = toInteger(args[0]);
  const start = clamp(from < 0 ? length + from : from, length);
  const count = args.length === 1 ? length - start : clamp(toInteger(args[1]), length - start);
  const items = args.slice(2);
  const part = partOf(this);
  if (part?.kind !== 'array' || count === items.length || start + count === length)
    return Array.prototype.splice.call(this, start, count, ...items) as unknown[];
  return (part as unknown as MovableElements).moveElements(start, count, items);
}

function shift(this: unknown[]): unknown {
  return splice.call(this, 0, 1)[0];
}

function unshift(this: unknown[], ...items: unknown[]): number {
  splice.call(this, 0, 0, ...items);
  return this.length;
}

/** The properties that the draft of an array inherits. */
export const arrayMethods: object = Object.assign(Object.create(Array.prototype) as object, {
  splice,
  shift,
  unshift,
});
