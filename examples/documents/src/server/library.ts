// The list of one user's documents. An index can't list a document under each of its members, so each user has an entity.
// It also limits the documents that the user owns. Shared ones don't count, or other users could use up the limit.

import { ask, collection, durable, protocol, refuse, tell } from '@actor/core';
import { type DocumentEntry, ownedDocumentsMax } from '../contract.ts';

const Entries = collection<DocumentEntry>('entries');

/** After this time, a reservation whose document was never created counts no more. */
export const reservationMs = 60_000;

export const Library = protocol('library', {
  /** Makes room for a document that the user is about to create. It is safe to repeat. */
  reserve: ask<string, void, { tooManyDocuments: void }>(),
  put: tell<DocumentEntry>(),
  remove: tell<string>(),
  /** Returns the page after the given id. */
  list: ask<string | undefined, { documents: DocumentEntry[]; hasMore: boolean }>(),
});

export const library = durable(Library, {
  /** Each id has the end of its reservation, or null once the document exists. */
  state: () => ({ owned: new Map<string, number | null>() }),
  on: {
    reserve(ctx, id) {
      const { owned } = ctx.state;
      if (owned.get(id) === null) return;
      if (owned.set(id, ctx.now() + reservationMs).size <= ownedDocumentsMax) return;
      for (const [other, endMs] of owned) if (endMs !== null && endMs <= ctx.now()) owned.delete(other);
      if (owned.size > ownedDocumentsMax) throw refuse(Library, 'tooManyDocuments');
    },
    put(ctx, entry) {
      ctx.collection(Entries).put(entry.id, entry);
      if (entry.role === 'owner') ctx.state.owned.set(entry.id, null);
    },
    remove(ctx, id) {
      ctx.collection(Entries).delete(id);
      ctx.state.owned.delete(id);
    },
    async list(ctx, after) {
      const { items, hasMore } = await ctx.collection(Entries).range({ after, limit: 100 });
      return { documents: items.map(({ value }) => value), hasMore };
    },
  },
});
