// Tests of a cluster that starts with a new ownership log, while its stores still hold the epochs of the
// previous log.
import { ask, durable, memoryStateStore, type MemoryStateStore, message, protocol, tell } from '@actor/core';
import { memoryStorage, raft } from '@actor/raft';
import { afterEach, beforeEach, expect, test } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import type { ClusterConfig, EntitiesOf } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const { settle } = simulatedTime(() => world.simulation);

interface Visit {
  readonly visits: number;
  readonly epoch: number;
}
const Page = protocol('page', { visit: ask<void, Visit>(), ring: tell<void>() });

/** Returns a store that outlives the nodes, like a database. */
function durableStore(): MemoryStateStore {
  const store = memoryStateStore()();
  store.stop = () => Promise.resolve();
  return store;
}

/** Crashes the running node, if any, and starts a new one that inherits only the store. */
async function restartWithNewLog(
  store: MemoryStateStore,
  changes: Partial<ClusterConfig>,
  onRing: () => void = () => {},
): Promise<EntitiesOf<typeof Page>> {
  if (world.seats.has('a')) world.crash('a');
  const node = await world.start('a', { joinAddresses: [], ...changes });
  const page = durable(Page, {
    state: () => ({ visits: 0 }),
    on: {
      visit(ctx) {
        ctx.state.visits += 1;
        return { visits: ctx.state.visits, epoch: ctx.epoch ?? 0 };
      },
      ring: onRing,
    },
  });
  return node.entities(page, { shards: 4, store: () => store, stateLoss: 'accepted', remember: true });
}

test('entities keep their state and get higher epochs each time the consensus log is recreated', async () => {
  const store = durableStore();
  let last = 0;
  for (const [start, changes] of [
    {},
    { consensus: raft({ storage: memoryStorage() }) },
    { consensus: raft({ storage: memoryStorage() }) },
    { consensus: raft({ storage: memoryStorage() }) },
  ].entries())
    for (const id of ['home', 'news', 'about', 'jobs', 'help']) {
      const pages = id === 'home' ? await restartWithNewLog(store, changes) : world.node('a').entities(Page);
      const { visits, epoch } = await settle(pages.get(id).ask.visit());
      expect(visits).toBe(start + 1);
      if (start > 0 && id === 'home') {
        expect(epoch).toBeGreaterThan(last);
        last = epoch;
      }
    }
});

test('lock tokens keep increasing each time the log is recreated', async () => {
  let last = 0;
  for (let start = 0; start < 3; start += 1) {
    const node = await world.start('a', { joinAddresses: [], consensus: raft({ storage: memoryStorage() }) });
    for (let taken = 0; taken < 10; taken += 1) {
      const lock = await settle(node.lock('report'));
      expect(lock.token).toBeGreaterThan(last);
      last = lock.token;
      await settle(lock.release());
    }
    world.crash('a');
  }
});

test('reminders that were set before the consensus log was recreated are still delivered', async () => {
  const store = durableStore();
  const pages = await restartWithNewLog(store, {});
  await settle(pages.remind('home', 'late', { afterMs: 60_000 }, message('ring')));
  let hasRung = false;
  await restartWithNewLog(store, { consensus: raft({ storage: memoryStorage() }) }, () => (hasRung = true));
  await world.simulation.runUntil(() => hasRung, { what: 'the reminder is sent', withinMs: 90_000 });
});
