// The workload of `pnpm bench tickets` in simulated time, on three nodes that are limited by their processors.

import { ask, durable, protocol, reliable, type StateStore, view } from '@actor/core';
import type { SimulatedRuntime } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { advanceClockDuringWork, resultOf, runPhases } from '../../testkit/test/overload-phases.ts';
import { jobOf } from './wallet-world.ts';
import { ids, World } from './world.ts';

const Show = protocol('show', { hold: ask(), price: ask(), sell: ask(), quote: view<void, number>() });
const Wallet = protocol('wallet', { pay: ask() });
const [timeoutMs, handlerMs, storeCallMs] = [5_000, 8, 16];

function startNode(world: World, name: string, readsView: boolean) {
  return world.start(name, (cluster) => {
    const runtime = cluster.system.runtime as SimulatedRuntime;
    advanceClockDuringWork(world.simulation, runtime);
    const store = (): StateStore => {
      const inner = world.store(name)();
      for (const method of ['load', 'save', 'append']) {
        const call = Reflect.get(inner, method) as (...given: unknown[]) => unknown;
        Reflect.set(inner, method, (...given: unknown[]) => (runtime.work(storeCallMs), call(...given)));
      }
      return inner;
    };
    const state = () => ({ count: 0 });
    const read = (): void => runtime.work(handlerMs);
    const write = (ctx: { state: { count: number } }): void => {
      read();
      ctx.state.count += 1;
    };
    const options = { store, shards: 12 };
    const shows = cluster.entities(
      durable(Show, {
        state,
        views: { quote: () => (read(), 1) },
        on: { hold: write, price: read, sell: write },
      }),
      options,
    );
    cluster.entities(durable(Wallet, { state, on: { pay: write } }), options);
    const purchase = jobOf(async (run, showId) => {
      const show = run.entities(Show).get(showId);
      await (readsView ? show.read.quote() : show.ask.price());
      await run.entities(Wallet).get(run.id.slice(-2)).ask.pay();
      await show.ask.sell();
    });
    return { runtime, shows, purchases: world.host(name, purchase, options) };
  });
}

test.each([
  [1, false],
  [100, false],
  [100, true],
])(
  'a shop with %d shows sells 80 % of its capacity in a rush, also during the onset (reads a view: %s)',
  { timeout: 900_000 },
  async (showCount, readsView) => {
    const world = new World({ hasOutbox: true, hasRaft: true });
    world.storeMs = 10;
    const start = (name: string) => startNode(world, name, readsView);
    const nodes = [await start('a'), await start('b'), await start('c')];
    await world.pass(10_000);
    const soldAtMs: number[] = [];
    const soldPerSecond = (fromMs: number, forMs: number): number =>
      (1_000 * soldAtMs.filter((atMs) => atMs >= fromMs && atMs < fromMs + forMs).length) / forMs;
    let visitCount = 0;
    /** A customer who has a hold clicks Buy until the seat is sold. Rejects if the hold or the first click has failed. */
    async function visit(options = { timeoutMs }): Promise<void> {
      const at = (visitCount += 1);
      const [{ runtime, shows, purchases }, showId] = [nodes[at % nodes.length]!, `${at % showCount}`];
      const onNode = (call: () => Promise<unknown>) =>
        new Promise((resolve) => runtime.input(0, () => resolve(call())));
      await onNode(() => reliable(shows.get(showId)).ask.hold(undefined, options));
      const click = () => onNode(() => purchases.get(`${at}`).run(showId, options));
      const first = click();
      for (let result = await resultOf(first); result !== 'ok'; result = await resultOf(click()))
        await world.sleep(1_000);
      soldAtMs.push(world.nowMs);
      await first;
    }

    const closedLoopMs = world.nowMs;
    const visitRepeatedly = async (): Promise<void> => {
      while (world.nowMs < closedLoopMs + 25_000) await visit({ timeoutMs: 120_000 });
    };
    await world.settle(Promise.all(ids(30).map(visitRepeatedly)));
    const capacity = soldPerSecond(closedLoopMs + 10_000, 15_000);

    const rushMs = world.nowMs + 2 * timeoutMs;
    const call = () => visit();
    const trouble = { perSecond: 3 * capacity, call, forMs: 70_000 };
    await world.settle(
      runPhases(world.simulation, { timeoutMs, normal: { perSecond: capacity / 2, call }, trouble }),
    );
    expect(soldPerSecond(rushMs, 70_000), 'in the whole rush').toBeGreaterThan(0.8 * capacity);
    expect(soldPerSecond(rushMs + 40_000, 30_000), 'after the onset').toBeGreaterThan(0.8 * capacity);
  },
);
