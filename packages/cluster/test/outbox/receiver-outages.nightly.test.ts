// Tests that a receiver's outage or full backlog never counts as a bug of the handler that sends to it.

import { ask, durable, message, protocol, reliable, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { Fleet, names, Tenant } from './fleet.ts';

const outageMs = 120_000;
const Meter = protocol('meter', { read: ask(), arm: ask(), ring: tell() });
const meter = durable(Meter, { on: { read() {}, arm() {}, ring() {} } });
const rejected = { code: 'ACTOR_MAILBOX_FULL', retryable: true, outcome: 'none' };
const uncertain = { code: 'ACTOR_REMOTE', retryable: true, outcome: 'unknown' };
const errorOf = (fleet: Fleet, call: Promise<unknown>): Promise<unknown> =>
  fleet.simulation.settle(call.catch((error: unknown) => error));

test('a caller may retry a call that has met a full backlog, and learns whether it had an effect', async () => {
  const fleet = new Fleet();
  const [a, b] = await fleet.of('ab');
  if (a === undefined || b === undefined) throw new Error('no nodes');
  a.entities(fleet.device, fleet.options);
  const meters = a.entities(meter, fleet.options);
  const send = (ctx: { outbox(type: typeof Tenant, id: string): { tell: { alert(): void } } }): void =>
    ctx.outbox(Tenant, 'acme').tell.alert();
  const Starter = protocol('starter', { send: ask() });
  a.entities(durable(Starter, { onStart: send, on: { send() {} } }), fleet.options);
  await fleet.pass(3_000);
  await fleet.fillBacklog('d');
  const device = fleet.devices().get('new');
  expect(await errorOf(fleet, device.ask.report(1))).toMatchObject(rejected);
  expect(await errorOf(fleet, fleet.devices('b').get('new').ask.report(1))).toMatchObject(rejected);
  expect(await errorOf(fleet, reliable(device).ask.report(1))).toMatchObject(rejected);
  expect(
    await errorOf(
      fleet,
      fleet.reportAfter('new', () => undefined),
    ),
  ).toMatchObject(rejected);
  expect(await errorOf(fleet, b.entities(Starter).get('1').ask.send())).toMatchObject(rejected);

  const afterAsk = fleet.reportAfter('new', () =>
    reliable(meters.get('1')).ask.read(undefined, { key: 'a' }),
  );
  expect(await errorOf(fleet, afterAsk)).toMatchObject(uncertain);
  const nested = fleet.reportAfter('new', () => fleet.devices().get('other').ask.report(1));
  expect(await errorOf(fleet, nested)).toMatchObject(rejected);

  const patient = reliable(device).ask.report(1, { timeoutMs: 120_000 });
  await fleet.pass(1_000);
  a.entities(fleet.tenant(), fleet.options);
  expect(await fleet.simulation.settle(patient)).toBe(1);
});

test('a caller may retry a call whose handler has asked an unavailable entity, but not one with a bug', async () => {
  const fleet = new Fleet();
  const cluster = await fleet.alone({});
  const read = (): Promise<unknown> =>
    cluster.entities(Meter).get('1').ask.read(undefined, { timeoutMs: 1_000 });
  const after = (first: () => unknown) => errorOf(fleet, fleet.reportAfter('1', first));
  const unavailable = { code: 'ACTOR_NO_ROUTE', retryable: true, outcome: 'none' };
  expect(await after(read)).toMatchObject(unavailable);
  const wrapped = () => read().catch((cause: unknown) => Promise.reject(new Error('no meter', { cause })));
  expect(await after(wrapped)).toMatchObject(unavailable);
  const acme = cluster.entities(Tenant).get('acme');
  expect(await after(() => acme.ask.touch().then(read))).toMatchObject(unavailable);
  const keyed = () => reliable(acme).ask.touch(undefined, { key: 'a' }).then(read);
  expect(await after(keyed)).toMatchObject(uncertain);
  const bug = () => Promise.reject(new TypeError('a bug'));
  expect(await after(bug)).toMatchObject({ code: 'ACTOR_REMOTE', retryable: false });
});

test('a reliable call does not repeat a handler whose earlier keyed call has had an effect', async () => {
  const fleet = new Fleet();
  const cluster = await fleet.alone({});
  let payments = 0;
  const Order = protocol('order', { pay: ask(), place: ask() });
  const order = durable(Order, {
    on: {
      pay: () => void (payments += 1),
      async place(ctx) {
        await reliable(ctx.entities(Order).get('bank')).ask.pay(undefined, { key: `${ctx.now()}` });
        await ctx.entities(Meter).get('1').ask.read(undefined, { timeoutMs: 100 });
      },
    },
  });
  const placing = reliable(cluster.entities(order, fleet.options).get('1')).ask.place();
  expect(await errorOf(fleet, placing)).toMatchObject(uncertain);
  expect(payments).toBe(1);
});

test('a reminder uses no attempt on a full backlog, and its message arrives soon after the outage', async () => {
  const fleet = new Fleet();
  const cluster = await fleet.alone();
  await fleet.fillBacklog('d');
  await fleet.simulation.settle(fleet.devices().get('quiet').ask.arm());
  await fleet.pass(outageMs);
  expect(await fleet.simulation.settle(fleet.devices().reminders('quiet'))).toMatchObject([
    { failures: 0, failure: expect.stringContaining('entity://tenant/acme') },
  ]);
  cluster.entities(fleet.tenant(), fleet.options);
  await fleet.pass(40_000);
  expect(fleet.alerts).toBe(1);
});

test('a message whose handler asks an unavailable entity uses no attempt, and delays no other sender', async () => {
  const fleet = new Fleet();
  const onReading = (id: string): unknown =>
    id === 'metered' && fleet.node('a').entities(Meter).get(id).ask.read(undefined, { timeoutMs: 100 });
  const cluster = await fleet.alone({ onReading });
  await fleet.report(['metered'], 2);
  await fleet.report(['other']);
  await fleet.pass(1_000);
  expect([...fleet.readings.keys()]).toEqual(['other']);
  await fleet.pass(outageMs);
  const queued = await fleet.store.queue.read('tenant/acme', { limit: 9, maxBytes: 1e6 });
  expect(queued).toMatchObject([{ attempts: 0 }, { attempts: 0 }]);
  expect(cluster.health().warnings).toEqual([expect.stringContaining('for tenant/acme has been due')]);
  cluster.entities(meter, fleet.options);
  await fleet.pass(35_000);
  expect(fleet.readings.get('metered')).toEqual([1, 2]);
  expect(cluster.health().warnings).toBeUndefined();
});

test('reminders that keep waiting for an unavailable entity delay no other reminder', async () => {
  const fleet = new Fleet();
  const cluster = await fleet.alone();
  const rung: string[] = [];
  const bell = durable(Meter, {
    on: {
      read() {},
      arm: (ctx) => ctx.remind('ring', { afterMs: 0 }, message('ring')),
      async ring(ctx) {
        if (ctx.entityId !== 'healthy') await ctx.entities(Tenant).get('acme').ask.touch();
        rung.push(ctx.entityId);
      },
    },
  });
  const bells = cluster.entities(bell, fleet.options);
  await fleet.simulation.settle(Promise.all(names('waiting', 1_000).map((id) => bells.get(id).ask.arm())));
  await fleet.pass(120_000);
  await fleet.simulation.settle(bells.get('healthy').ask.arm());
  await fleet.pass(1_000);
  expect(rung).toEqual(['healthy']);
  cluster.entities(fleet.tenant(), fleet.options);
  await fleet.pass(40_000);
  expect(rung).toHaveLength(1_001);
});
