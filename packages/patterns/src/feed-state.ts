// The stored state and items of a feed, and the conversion of those that earlier releases have stored.

import { type Collection, collection } from '@actor/core';
import type { StoredValue } from './stored-value.ts';

/** The retained items have the numbers from `first` to `last`. `trimAtMs` is the time of the reminder `trim`. */
export type State = {
  /** The token of all items that df220638 has stored. */
  generation: string;
  first: number;
  last: number;
  /** The item with the number `last`. */
  newest: { number: number; token: string };
  isClosed: boolean;
  trimAtMs?: number | undefined;
};
type StoredState = Omit<State, 'newest'> & Partial<Pick<State, 'newest'>>;

export type Item = StoredValue & {
  atMs: number;
  token: string;
  /** The token of the item before, which may be deleted while a reader still has its position. */
  previous: string;
  /** True if the schema also accepted its own output, the value, when it was appended. One that transforms may not. */
  wasValid?: true;
};
type StoredItem = Omit<Item, 'token' | 'previous'> & Partial<Item>;

export const Items: Collection<StoredItem> = collection('items');

/** Converts the state of any release. df220638 has appended items without updating `newest`. */
export function convertState(stored: StoredState): State {
  const { generation, last, newest } = stored;
  return { ...stored, newest: newest?.number === last ? newest : { number: last, token: generation } };
}

export const convertItem = (stored: StoredItem, { generation }: Pick<State, 'generation'>): Item => ({
  token: generation,
  previous: generation,
  ...stored,
});
