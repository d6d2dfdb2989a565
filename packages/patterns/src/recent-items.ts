// The newest stored items of a loaded feed that has readers. A reader that keeps up gets them without reading the store.
//
// Only strings are retained, because readers can share them and their size is known.

import type { Item } from './feed-state.ts';
import { itemKeyOf } from './hosting.ts';

const lengthMax = 16_000;
/** What an item counts in addition to its value. */
const itemLength = 200;

export class RecentItems {
  #items: { readonly number: number; readonly length: number; readonly value: Item }[] = [];
  #readerCount = 0;

  /** Returns a function to call when the reader has ended. */
  addReader(): () => void {
    this.#readerCount += 1;
    return () => {
      if (--this.#readerCount === 0) this.#items = [];
    };
  }

  /** Call it for each item, once that is stored. */
  add(number: number, item: Item): void {
    if (this.#items.at(-1)?.number !== number - 1) this.#items = [];
    if (this.#readerCount === 0 || typeof item.value !== 'string') return;
    this.#items.push({ number, length: item.value.length + itemLength, value: item });
    let total = this.#items.reduce((sum, { length }) => sum + length, 0);
    while (total > lengthMax) total -= this.#items.shift()?.length ?? total;
  }

  /** Returns the items from `first` up to at most `last`, or undefined if `first` is not among them. */
  read(first: number, last: number): { key: string; value: Item }[] | undefined {
    const items = this.#items.filter(({ number }) => number >= first && number <= last);
    if (items[0]?.number !== first) return undefined;
    return items.map(({ number, value }) => ({ key: itemKeyOf(number), value }));
  }
}
