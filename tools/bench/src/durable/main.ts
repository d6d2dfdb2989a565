// The entry point of a contender's process in the benchmark of `durable()`. Each call changes a line and the total of
// a small cart, and is answered once that is stored.
import { ask, durable, entity, protocol } from '@actor/core';
import { serveBenchmark } from '../contender-process.ts';
import { withDataDir } from '../on-disk.ts';
import { startStoreNode } from './store-node.ts';
import { inParallel, type Sample } from '../workload.ts';
import { loads } from './section.ts';

const timeoutMs = 20_000;
/** Both contenders warm up with the same number of calls, so that V8 has optimized their code equally. */
const warmUpCallsPerMs = 3;

const Cart = protocol('cart', { add: ask<number, number>() });
const state = () => ({
  total: 0,
  lines: ['tea', 'milk', 'sugar'].map((sku) => ({ sku, cents: 250, count: 0 })),
});

function add(cart: ReturnType<typeof state>, at: number): number {
  const line = cart.lines[at];
  if (line === undefined) throw new RangeError(`The cart has no line ${at}.`);
  line.count += 1;
  return (cart.total += line.cents);
}

const durableCart = durable(Cart, { state, on: { add: (ctx, at) => add(ctx.state, at) } });
const savingCart = entity(Cart, {
  state,
  on: {
    async add(ctx, at) {
      const total = add(ctx.state, at);
      await ctx.save();
      return total;
    },
  },
});

serveBenchmark(({ contender, workload, warmUpMs }) =>
  withDataDir(async (dir) => {
    const [storeName = '', loadName] = workload.split('-');
    const { entities, callers } = loads[loadName as keyof typeof loads];
    const { cluster, store, counter, stop } = await startStoreNode(storeName, dir);
    const carts = cluster.entities(contender === 'durable' ? durableCart : savingCart, {
      store,
      stateLoss: 'accepted',
    });
    let calls = 0;
    const callUntil = (isDone: () => boolean): Promise<unknown> =>
      inParallel(callers, async (caller) => {
        const cart = carts.get(String(caller % entities));
        do await cart.ask.add((calls += 1) % 3, { timeoutMs });
        while (!isDone());
      });
    await callUntil(() => calls >= warmUpMs * warmUpCallsPerMs);
    return {
      async round(roundMs): Promise<Sample> {
        const before = { calls, writes: counter.writes, ms: performance.now(), cpu: process.cpuUsage() };
        await callUntil(() => performance.now() - before.ms >= roundMs);
        const count = calls - before.calls;
        const { user, system } = process.cpuUsage(before.cpu);
        return {
          perSecond: (count / (performance.now() - before.ms)) * 1_000,
          cpuUs: (user + system) / count,
          writes: (counter.writes - before.writes) / count,
        };
      },
      stop,
    };
  }),
);
