// A stack of the calls that would undo a bulk call. A run forgets its own undos when it starts over, so each finished
// wave stores them here. An undo pass takes each page once, so passes may overlap or be repeated.

import { Buffer } from 'node:buffer';
import { ask, type AskSpec, collection, durable, type Entity, protocol } from '@actor/core';
import { toTaggedJson } from '@actor/core/plugin';
import { itemKeyOf } from './hosting.ts';
import type { CheckedCall } from './match-check.ts';

/** A call to one entity. */
export type AddressedCall = CheckedCall & { readonly id: string };

export type UndoLogMessages = {
  push: AskSpec<AddressedCall[], void>;
  pop: AskSpec<void, AddressedCall[] | undefined>;
  /** Deletes the log after this many milliseconds. */
  expire: AskSpec<number, void>;
};

const Pages = collection<AddressedCall[]>('pages');
/** A page must fit into an entity's reply to a run. */
const pageMaxBytes = 50_000;

export function undoLogEntity(name: string): Entity<UndoLogMessages, { pages: number }, void> {
  const UndoLog = protocol<UndoLogMessages>(name, {
    push: ask<AddressedCall[]>(),
    pop: ask<void, AddressedCall[] | undefined>(),
    expire: ask<number>(),
  });
  return durable(UndoLog, {
    state: () => ({ pages: 0 }),
    on: {
      push: (ctx, page) => ctx.collection(Pages).put(itemKeyOf(++ctx.state.pages), page),
      async pop(ctx) {
        if (ctx.state.pages === 0) {
          ctx.delete();
          return undefined;
        }
        // The undo may take longer than the log had left.
        ctx.deleteAfter(null);
        const key = itemKeyOf(ctx.state.pages--);
        const page = await ctx.collection(Pages).get(key);
        ctx.collection(Pages).delete(key);
        return page;
      },
      expire: (ctx, afterMs) => ctx.deleteAfter(afterMs),
    },
  });
}

export function splitIntoPages(calls: readonly AddressedCall[]): AddressedCall[][] {
  const pages: AddressedCall[][] = [];
  let pageBytes = Infinity;
  for (const call of calls) {
    const bytes = Buffer.byteLength(toTaggedJson(call));
    if (pageBytes + bytes > pageMaxBytes) {
      pages.push([]);
      pageBytes = 0;
    }
    pages.at(-1)?.push(call);
    pageBytes += bytes;
  }
  return pages;
}
