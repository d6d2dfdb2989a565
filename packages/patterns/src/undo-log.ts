// A stack of the calls that would undo a bulk call. A run forgets its own undos when it starts over, so each finished
// wave stores them here. A call stays in the log until its entity has handled it, or its pass has finished the page.

import { Buffer } from 'node:buffer';
import type { IndexOptions } from '@actor/cluster';
import {
  ask,
  type AskSpec,
  collection,
  durable,
  type Entity,
  protocol,
  tell,
  type TellSpec,
  view,
  type ViewSpec,
} from '@actor/core';
import { toTaggedJson } from '@actor/core/plugin';
import type { Job } from './bulk-plan.ts';
import { itemKeyOf } from './hosting.ts';
import type { AddressedCall } from './match-check.ts';

type Page = { calls: AddressedCall[]; deleted: number };
/** The `first` round of a pass gets what the previous pass has left. Without a round, the log doesn't retain the page. */
type Round = 'first' | 'next' | undefined;

export type UndoLogMessages = {
  /** Stores what the run's children must do. */
  open: AskSpec<Job, void>;
  job: ViewSpec<void, Job | undefined, object, false>;
  push: AskSpec<AddressedCall[], void>;
  /** Takes the newest page. It omits the deleted entities, whose `onStart` could store them again. */
  pop: AskSpec<Round, Page | undefined>;
  /** Reports that the entity with this id has handled its call. */
  undone: TellSpec<string>;
  /** Deletes the log after this many milliseconds. */
  expire: AskSpec<number, void>;
};

interface State {
  pages: number;
  job?: Job;
  /** The open calls of the page that a pass has taken. They are obsolete unless `pagesLeft` equals `pages`. */
  taken?: { calls: AddressedCall[]; pagesLeft: number } | undefined;
}

/** `undoing` is the id of the log's run, once a pass has started. */
export type UndoLogFields = Record<'startedBy' | 'label' | 'undoing', string | undefined>;

export const undoLogIndex: IndexOptions<State, UndoLogFields> = {
  fields: ({ job, taken }) => ({
    startedBy: job?.plan.startedBy,
    label: job?.plan.label,
    undoing: taken && job?.plan.runId,
  }),
  lists: [['startedBy'], ['label'], ['undoing']],
};

const Pages = collection<AddressedCall[]>('pages');
/** A page must fit into an entity's reply to a run. */
const pageMaxBytes = 50_000;

export function undoLogEntity(
  name: string,
  exists: (id: string) => Promise<boolean>,
): Entity<UndoLogMessages, State, void> {
  const UndoLog = protocol<UndoLogMessages>(name, {
    open: ask<Job>(),
    job: view<void, Job | undefined>(),
    push: ask<AddressedCall[]>(),
    pop: ask<Round, Page | undefined>(),
    undone: tell<string>(),
    expire: ask<number>(),
  });
  return durable(UndoLog, {
    state: (): State => ({ pages: 0 }),
    views: { job: ({ state }) => state.job },
    on: {
      open: ({ state }, job) => void (state.job = job),
      push: (ctx, page) => ctx.collection(Pages).put(itemKeyOf(++ctx.state.pages), page),
      async pop(ctx, round) {
        const { state } = ctx;
        let page =
          round === 'first' && state.taken?.pagesLeft === state.pages
            ? ctx.copy(state.taken.calls)
            : undefined;
        if (page === undefined) {
          if (state.pages === 0) {
            ctx.delete();
            return undefined;
          }
          const key = itemKeyOf(state.pages--);
          page = (await ctx.collection(Pages).get(key)) ?? [];
          ctx.collection(Pages).delete(key);
        }
        // The undo may take longer than the log had left.
        ctx.deleteAfter(null);
        const isStored = await Promise.all(page.map(({ id }) => exists(id)));
        const calls = page.filter((_, at) => isStored[at]);
        state.taken = round && { calls, pagesLeft: state.pages };
        const log = round && { type: name, id: ctx.entityId };
        return { calls: calls.map((call) => ({ ...call, log })), deleted: page.length - calls.length };
      },
      undone({ state: { taken } }, id) {
        if (taken !== undefined) taken.calls = taken.calls.filter((call) => call.id !== id);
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
