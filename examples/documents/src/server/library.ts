// The list of one user's documents. An index can't list a document under each of its members, so each user has an entity.

import { ask, collection, durable, protocol, tell } from '@actor/core';
import type { DocumentEntry } from '../contract.ts';

const Entries = collection<DocumentEntry>('entries');

export const Library = protocol('library', {
  put: tell<DocumentEntry>(),
  remove: tell<string>(),
  /** Returns the page after the given id. */
  list: ask<string | undefined, { documents: DocumentEntry[]; hasMore: boolean }>(),
});

export const library = durable(Library, {
  on: {
    put: (ctx, entry) => ctx.collection(Entries).put(entry.id, entry),
    remove: (ctx, id) => ctx.collection(Entries).delete(id),
    async list(ctx, after) {
      const { items, hasMore } = await ctx.collection(Entries).range({ after, limit: 100 });
      return { documents: items.map(({ value }) => value), hasMore };
    },
  },
});
