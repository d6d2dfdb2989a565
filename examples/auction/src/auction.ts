// The auction entity. It rejects bids that are too low or too late, closes with a reminder, and streams each bid
// to its watchers.

import {
  type ActorRef,
  durable,
  FeedSource,
  message,
  protocol,
  refuse,
  reliable,
  stream,
  tell,
} from '@actor/core';
import type { Catalogue } from './catalogue.ts';

interface Terms {
  readonly lowest: number;
  readonly endsAtMs: number;
}

export interface Bid {
  /** The bid's sequence number, starting at 0. */
  readonly number: number;
  readonly bidder: string;
  readonly amount: number;
}

export const Auction = protocol('auction', {
  open: tell<{ lowest: number; forMs: number }, { alreadyOpened: void }>(),
  bid: tell<{ bidder: string; amount: number }, { tooLow: { atLeast: number }; closed: void }>(),
  /** The auction's reminder sends this message when the time is up. */
  close: tell(),
  /**
   * Streams the bids, starting at sequence number `from`. The stream ends when the auction closes, so the
   * last bid is the winner.
   */
  watch: stream<{ from: number }, Bid>(),
});

interface State {
  terms?: Terms;
  bids: Bid[];
  isOver: boolean;
}

interface Options {
  readonly catalogue: ActorRef<typeof Catalogue>;
}

export const auction = durable(Auction, {
  state: (_: Options): State => ({ bids: [], isOver: false }),
  local: () => ({ changes: new FeedSource<void>() }), // wakes the `watch` streams
  on: {
    async open(ctx, { lowest, forMs }) {
      if (ctx.state.terms !== undefined) throw refuse(Auction, 'alreadyOpened');
      const endsAtMs = ctx.now() + forMs;
      ctx.state.terms = { lowest, endsAtMs };
      ctx.remind('close', { afterMs: forMs }, message('close'));
      // This call is not rolled back. That does no harm, because a retry replaces the entry, and entries expire.
      await reliable(ctx.args.catalogue).tell.add({ id: ctx.entityId, endsAtMs });
    },
    bid(ctx, { bidder, amount }) {
      const { terms, bids, isOver } = ctx.state;
      if (terms === undefined || isOver || ctx.now() >= terms.endsAtMs) throw refuse(Auction, 'closed');
      const best = bids.at(-1);
      const atLeast = best === undefined ? terms.lowest : best.amount + 1;
      if (amount < atLeast) throw refuse(Auction, 'tooLow', { atLeast });
      bids.push({ number: bids.length, bidder, amount });
      ctx.afterCommit(() => ctx.local.changes.publish());
    },
    close(ctx) {
      ctx.state.isOver = true;
      ctx.afterCommit(() => ctx.local.changes.publish());
    },
    async *watch(ctx, { from }) {
      const changes = ctx.local.changes.open({ signal: ctx.signal });
      let next = from;
      do {
        const { bids, isOver } = ctx.state;
        yield* bids.slice(next);
        next = Math.max(next, bids.length);
        if (isOver) return;
      } while ((await changes.next()).done !== true);
    },
  },
});
