// Recurring reminders: an entity keeps ticking with the payload that was set last, and merges the ticks of an outage.
import assert from 'node:assert/strict';
import { ask, durable, message, protocol, reliable, tell } from '@actor/core';
import { hostWithoutFeature } from '../earlier-code.ts';
import { assertLatest } from '../model.ts';
import type { Row } from '../row.ts';

interface Tick {
  readonly user: string;
  readonly text: string;
  readonly atMs: number;
}

const periodMs = 5_000;
const state = () => ({ lastMs: 0, burst: 0, missed: 0, burstMax: 0, surplusMax: 0 });
const Ticker = protocol('ticker', {
  set: ask<string>(),
  tick: tell<string>(),
  read: ask<void, ReturnType<typeof state>>(),
});
const ticker = durable(Ticker, {
  state: (_: Tick[]) => state(),
  on: {
    set(ctx, text) {
      ctx.state.lastMs ||= ctx.now();
      ctx.remind('tick', { cron: '*/5 * * * * *' }, message('tick', text));
    },
    tick({ args: ticks, state: stored, entityId, now }, text) {
      ticks.push({ user: entityId, text, atMs: now() });
      const gapMs = now() - stored.lastMs;
      stored.burst = gapMs < 1_000 ? stored.burst + 1 : 1;
      stored.missed += gapMs / periodMs - 1;
      stored.surplusMax = Math.max(stored.surplusMax, -stored.missed);
      stored.burstMax = Math.max(stored.burstMax, stored.burst);
      stored.lastMs = now();
    },
    read: (ctx) => ctx.state,
  },
});

export const cron: Row = {
  feature: 'cron',
  create({ now, operation }) {
    const ticks: Tick[] = [];
    return {
      entityOf: ({ user }) => ({ type: 'ticker', id: user }),
      hostEarlier: (cluster) => hostWithoutFeature(cluster, 'ticker', state),
      host(cluster) {
        const tickers = cluster.entities(ticker, { args: () => ticks });
        return {
          call: ({ user, id, text }) => reliable(tickers.get(user)).ask.set(text, { key: id }),
          remove: ({ user }) => tickers.delete(user),
          erase: (user) => tickers.delete(user),
          async check(user, calls) {
            const recent = ticks.findLast(
              (tick) => tick.user === user && tick.atMs > now() - periodMs - 1_000,
            );
            assertLatest('the latest tick', recent?.text, calls);
            const { burstMax, surplusMax } = await tickers.get(user).ask.read();
            // Code without the handler fails a tick. The later ones wait, and then catch up, each of them once.
            if (operation === 'rollback') assert(surplusMax <= 1, 'there were more ticks than periods');
            // A late tick can come just before a punctual one.
            else assert(burstMax <= 2, 'missed ticks were not merged');
          },
        };
      },
    };
  },
};
