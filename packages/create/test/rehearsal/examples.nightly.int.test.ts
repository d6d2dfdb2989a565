// Rehearses each example that stores entities, and each pattern, on its own export. None may raise an alarm.

import { defineApp } from '@actor/cluster';
import { ask, durable, protocol, reliable, withHeaders } from '@actor/core';
import {
  callEveryMatch,
  debounce,
  fairQueue,
  feed,
  manyEntities,
  mutex,
  oneAtATime,
  total,
} from '@actor/patterns';
import { fakePostgres, rehearse, sleepOn, type TestCluster, type TestClusterOptions } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { app as agent } from '../../../../examples/agent/src/app.ts';
import { mockModel } from '../../../../examples/agent/src/mock-model.ts';
import { app as chat } from '../../../../examples/chat/src/server/chat.ts';
import { counter } from '../../../../examples/counter/src/counter.ts';
import { app as game } from '../../../../examples/game/src/app.ts';
import { createCheckout } from '../../../../examples/orders/src/checkout.ts';
import { order, orderIndex } from '../../../../examples/orders/src/order.ts';
import { app as production } from '../../../../examples/production/src/app.ts';
import { app as tickets } from '../../../../examples/tickets/src/app.ts';
import { exportAfter } from './exports.int.ts';

const ada = { subject: 'ada' };

/** @param createHost - is called for the export and for the rehearsal, which must not share a fake database */
async function rehearseOwnExport<H>(
  createHost: () => TestClusterOptions<H>['host'],
  fill: (test: TestCluster<H>) => unknown,
) {
  const file = await exportAfter(createHost(), fill);
  const report = await rehearse({ host: createHost(), file });
  expect(report.warnings).toBeUndefined();
  // Only the chat and the ticket shop have collections of their own.
  expect(report.notTried.join()).not.toMatch(/items in "(?!history|sales)/);
  expect(report.tried.entities).toBeGreaterThan(0);
  return report;
}

test('the agent, with an answer that is finished, one that waits for approval and one in progress', async () => {
  const { runs } = await rehearseOwnExport(
    () => (cluster, store) =>
      agent(cluster, store, {
        model: mockModel(() => sleepOn(cluster, 1_000)),
        callService: async () => 'ok',
      }),
    async ({ app, sleep }) => {
      for (const text of ['Count to 3', 'Open a ticket and refund me', 'Count to 40']) {
        const { ask: chatting } = reliable(withHeaders(app.chats.get(text), ada));
        await chatting.send({ message: { id: text, role: 'user', parts: [{ type: 'text', text }] } });
        await sleep(15_000);
      }
    },
  );
  expect(runs).toContainEqual(expect.objectContaining({ outcome: 'done' }));
});

test('the chat, while its bot is answering', async () => {
  const { runs } = await rehearseOwnExport(
    () => (cluster, store) =>
      chat(cluster, store, async function* ({ signal }) {
        for (let words = 0; words < 30; words += 1)
          yield await sleepOn(cluster, 1_000, signal).then(() => ' la');
      }),
    async ({ app }) => {
      const lobby = reliable(withHeaders(app.rooms.get('lobby'), ada));
      for (let line = 0; line < 150; line += 1) await lobby.tell.post({ key: `${line}`, text: 'Hello' });
      await lobby.tell.post({ key: 'bot', text: '@bot sing' });
      await reliable(app.readers.get('ada')).tell.read({ room: 'lobby', id: 1 });
      void withHeaders(app.people.get('lobby'), ada)
        .stream.join({ state: { isTyping: false } })
        [Symbol.asyncIterator]()
        .next();
    },
  );
  expect(runs).toMatchObject([{ outcome: 'done' }]);
});

test('the counter', () =>
  rehearseOwnExport(
    () => (cluster, store) => cluster.entities(counter, { store, args: () => ({ node: 'a' }) }),
    ({ app }) => app.get('visits').ask.add(1),
  ));

test('the game, during a match', () =>
  rehearseOwnExport(
    () => (cluster, store) => game(cluster, store, { matchMs: 60_000 }),
    ({ app }) => withHeaders(app.rooms.get('1'), ada).stream.play()[Symbol.asyncIterator]().next(),
  ));

test('the orders, of which one is unpaid and one waits for approval', async () => {
  const { runs, reminders } = await rehearseOwnExport(
    () => {
      const db = fakePostgres();
      const app = defineApp((cluster) => ({
        orders: cluster.entities(order, { index: orderIndex }),
        checkouts: workflows(cluster, createCheckout(db as never)),
      }));
      return (cluster) => app(cluster, db.state);
    },
    async ({ app }) => {
      for (const id of ['a', 'b'])
        await app.orders.get(id).ask.place({ customer: 'ada', cents: 5, payWithinMs: 900_000 });
      await app.orders.get('a').ask.checkOut();
    },
  );
  expect([runs, reminders]).toMatchObject([
    [{ details: { 'the approval timed out': 1 } }],
    [{ outcome: 'fired' }],
  ]);
});

test('the production recipe', () =>
  rehearseOwnExport(
    () => production,
    ({ app }) => app.get('ada').ask.add('tea'),
  ));

test('the ticket shop, with a sale and a hold', async () => {
  const { reminders } = await rehearseOwnExport(
    () => tickets,
    async ({ app }) => {
      const gala = withHeaders(app.shows.get('gala'), ada).ask;
      await app.wallets.get('ada').ask.topUp(9_000);
      await app.purchases.get('1').run({ showId: 'gala', holdId: await gala.hold([0]) }, ada);
      await gala.hold([1]);
    },
  );
  expect(reminders).toMatchObject([{ outcome: 'fired' }]);
});

test('the queues, a mutex and a feed, with runs that hold and wait', async () => {
  const Build = protocol('build', { run: ask<string>() });
  const Branches = oneAtATime('branches', { workflow: Build, by: (team) => team });
  const Previews = debounce('previews', { workflow: Build, by: (team) => team, waitMs: 600_000 });
  const Machines = fairQueue('machines', { workflows: [Build], atOnce: 2 });
  const Servers = mutex('servers', { workflows: [Build] });
  const Log = feed<string>('log', { keepMs: 3_600_000 });
  const build = workflow(Build, async (run, team) => {
    await Machines.hold(run, 'machine', team, () => run.sleep('compile', 60_000));
    await Servers.hold(run, 'server', team, () => run.sleep('observe', 60_000));
  });
  const host = defineApp((cluster) => ({
    ...{
      builds: workflows(cluster, build),
      branches: Branches.host(cluster),
      previews: Previews.host(cluster),
    },
    ...{ machines: Machines.host(cluster), servers: Servers.host(cluster), logs: Log.host(cluster) },
  }));
  const { runs } = await rehearseOwnExport(
    () => host,
    async ({ app, sleep }) => {
      for (const team of ['web', 'web', 'app']) await app.branches.add(team);
      for (const id of ['1', '2']) await app.builds.get(id).start('web');
      await app.previews.add('web');
      await app.logs.get('1').ask.append('compiling');
      await sleep(60_000);
    },
  );
  expect(runs).toContainEqual({ type: 'build', outcome: 'done', count: 6, details: {} });
});

test('a total with unsent reports, and a bulk call in progress', async () => {
  const Device = protocol('device', { record: ask<number, number>() });
  const host: TestClusterOptions<ReturnType<typeof hostDevices>>['host'] = (cluster, store) =>
    defineApp(hostDevices)(cluster, store);
  function hostDevices(cluster: Parameters<typeof sleepOn>[0]) {
    const device = durable(Device, {
      state: () => ({ wh: 0 }),
      on: { record: async ({ state }, wh) => (await sleepOn(cluster, wh * 1_000), (state.wh += wh)) },
    });
    const usage = total('usage', device, {
      by: ({ wh }) => (wh > 0 ? 'all' : undefined),
      cumulative: { wh: ({ wh }) => wh },
      resetOn: 'zero',
    });
    const devices = manyEntities(cluster, device, {
      index: { fields: ({ wh }) => ({ wh }) },
      totals: { usage },
    });
    return { devices, bulk: callEveryMatch(cluster, devices, { name: 'bulk', call: 'record' }) };
  }
  const { runs } = await rehearseOwnExport(
    () => host,
    async ({ app }) => {
      for (const id of ['a', 'b', 'c']) await app.devices.get(id).ask.record(1);
      await app.bulk.get('all').start({ where: {}, payload: 20 });
    },
  );
  expect(runs?.map(({ outcome }) => outcome)).toContain('done');
});
