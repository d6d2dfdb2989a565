// A stack of the calls that would undo a bulk call. A run forgets its own undos when it starts over, so each finished
// wave stores them here.

import { Buffer } from 'node:buffer';
import {
  ask,
  type AskSpec,
  collection,
  durable,
  type Entity,
  protocol,
  view,
  type ViewSpec,
} from '@actor/core';
import { toTaggedJson } from '@actor/core/plugin';
import { itemKeyOf } from './hosting.ts';
import type { AddressedCall } from './match-check.ts';

type Page = { calls: AddressedCall[]; deleted: number };

export type UndoLogMessages = {
  /** Stores what the run's children must do. */
  open: AskSpec<unknown, void>;
  job: ViewSpec<void, unknown, object, false>;
  push: AskSpec<AddressedCall[], void>;
  /** Takes the newest page. It omits the deleted entities, whose `onStart` could store them again. */
  pop: AskSpec<void, Page | undefined>;
  /** Deletes the log after this many milliseconds. */
  expire: AskSpec<number, void>;
};

type State = { pages: number; job?: unknown };

const Pages = collection<AddressedCall[]>('pages');
/** A page must fit into an entity's reply to a run. */
const pageMaxBytes = 50_000;

export function undoLogEntity(
  name: string,
  exists: (id: string) => Promise<boolean>,
): Entity<UndoLogMessages, State, void> {
  const UndoLog = protocol<UndoLogMessages>(name, {
    open: ask(),
    job: view(),
    push: ask<AddressedCall[]>(),
    pop: ask<void, Page | undefined>(),
    expire: ask<number>(),
  });
  return durable(UndoLog, {
    state: (): State => ({ pages: 0 }),
    views: { job: ({ state }) => state.job },
    on: {
      open: ({ state }, job) => void (state.job = job),
      push: (ctx, page) => ctx.collection(Pages).put(itemKeyOf(++ctx.state.pages), page),
      async pop(ctx) {
        if (ctx.state.pages === 0) {
          ctx.delete();
          return undefined;
        }
        // The undo may take longer than the log had left.
        ctx.deleteAfter(null);
        const key = itemKeyOf(ctx.state.pages--);
        const page = (await ctx.collection(Pages).get(key)) ?? [];
        ctx.collection(Pages).delete(key);
        const isStored = await Promise.all(page.map(({ id }) => exists(id)));
        const calls = page.filter((_, at) => isStored[at]);
        return { calls, deleted: page.length - calls.length };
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
