// Replaces the array methods that move or search for elements. Through a proxy, the built-in ones would create a
// draft of each element that they pass, which makes a queue slow.

import { partOf } from './part.ts';

export interface Elements {
  /** Does what `splice` does. The range is within the array, and `count` differs from the number of items. */
  moveElements(start: number, count: number, items: readonly unknown[]): unknown[];
  /** Returns the first index, from `start` in steps of `step`, whose element is strictly equal to `item`, or -1. */
  findElement(item: unknown, start: number, step: 1 | -1): number;
}

const clamp = (value: number, max: number): number => Math.min(Math.max(value, 0), max);
const toInteger = (value: unknown): number => Math.trunc(value as number) || 0;

function elementsOf(array: unknown[]): Elements | undefined {
  const part = partOf(array);
  return part?.kind === 'array' ? (part as unknown as Elements) : undefined;
}

function splice(this: unknown[], ...args: unknown[]): unknown[] {
  const { length } = this;
  const from = toInteger(args[0]);
  const start = clamp(from < 0 ? length + from : from, length);
  const count = args.length === 1 ? length - start : clamp(toInteger(args[1]), length - start);
  const items = args.slice(2);
  const elements = elementsOf(this);
  if (elements === undefined || count === items.length || start + count === length)
    return Array.prototype.splice.call(this, start, count, ...items) as unknown[];
  return elements.moveElements(start, count, items);
}

function shift(this: unknown[]): unknown {
  return splice.call(this, 0, 1)[0];
}

function unshift(this: unknown[], ...items: unknown[]): number {
  splice.call(this, 0, 0, ...items);
  return this.length;
}

function searchMethod(name: 'indexOf' | 'lastIndexOf' | 'includes') {
  return function (this: unknown[], ...args: [item: unknown, from?: number]): number | boolean {
    const [item] = args;
    const elements = elementsOf(this);
    // Leave `undefined` and NaN to the built-in methods, which differ in how they treat holes and NaN.
    if (elements === undefined || item === undefined || Number.isNaN(item))
      return Reflect.apply(Array.prototype[name], this, args) as number | boolean;
    const { length } = this;
    const from = name === 'lastIndexOf' && args.length < 2 ? -1 : toInteger(args[1]);
    const start = from < 0 ? length + from : from;
    if (name === 'lastIndexOf') return elements.findElement(item, Math.min(start, length - 1), -1);
    const at = elements.findElement(item, Math.max(start, 0), 1);
    return name === 'includes' ? at >= 0 : at;
  };
}

/** The properties that the draft of an array inherits. */
export const arrayMethods: object = Object.assign(Object.create(Array.prototype) as object, {
  splice,
  shift,
  unshift,
  indexOf: searchMethod('indexOf'),
  lastIndexOf: searchMethod('lastIndexOf'),
  includes: searchMethod('includes'),
});
