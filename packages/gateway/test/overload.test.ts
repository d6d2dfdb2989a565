import { reliable } from '@actor/client';
import { actor, ask, bounded, durable, memoryStateStore, protocol, tell } from '@actor/core';
import { overloadedError, withDelivery } from '@actor/core/internal';
import { pause } from '@actor/core/plugin';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { toFailure } from '../src/access/failures.ts';
import { toHttpStatus } from '../src/http/responses.ts';
import { Wallet } from './wallet.ts';
import { World } from './world.ts';

test('an ask that is shed gets status 503', () => {
  expect(toHttpStatus(toFailure(overloadedError('entity://wallet/ada')))).toBe(503);
});

test("a client's reliable ask that is shed retries rarely, and ends unhandled", async () => {
  const world = await World.of('a');
  let attempts = 0;
  const overloaded = withDelivery(world.node('a').entities(Wallet).get('ada'), Wallet, ({ reply }) => {
    attempts += 1;
    reply?.reject(overloadedError('entity://wallet/ada'));
    return 'rejected';
  });
  world.internet.gateways.get('a')?.exposures.add(Wallet, { messages: ['pay'], to: () => overloaded });
  const wallet = reliable(world.client({ token: 'ada' }).client.ref<typeof Wallet>('wallet', 'ada'));
  expect(await world.failure(wallet.ask.pay(1, { timeoutMs: 12_000 }))).toMatchObject({
    code: 'ACTOR_MAILBOX_FULL',
    outcome: 'none',
    retryable: true,
  });
  expect(attempts).toBe(2);
});

test("a client may retry a call whose handler has met a receiver's full backlog", async () => {
  const world = await World.of('a');
  const Ledger = protocol('ledger', { note: tell() });
  const Till = protocol('till', { sell: ask(z.number(), z.void()) });
  const till = durable(Till, {
    on: {
      sell(ctx, count) {
        for (let left = count; left > 0; left -= 1) ctx.outbox(Ledger, 'main').tell.note();
      },
    },
  });
  const tills = world.node('a').entities(till, { store: memoryStateStore(), stateLoss: 'accepted' });
  await world.settle(Promise.all([...Array(20).keys()].map((id) => tills.get(`${id}`).ask.sell(500))));
  await world.pass(1_000);
  world.internet.gateways.get('a')?.exposures.add(Till, { messages: ['sell'], to: () => tills.get('ada') });
  const sale = world.client().client.ref<typeof Till>('till', 'ada').ask.sell(1);
  expect(await world.failure(sale)).toMatchObject({
    code: 'ACTOR_MAILBOX_FULL',
    outcome: 'none',
    retryable: true,
  });
  expect(toHttpStatus(toFailure(await world.failure(tills.get('ada').ask.sell(1))))).toBe(503);
});

test.each([100, 1_000])(
  "%d of a client's reliable calls make few attempts each at a full mailbox",
  async (count) => {
    const world = await World.of('a');
    const { system } = world.node('a');
    const Sink = protocol('sink', { put: tell() });
    const sink = system.spawn(
      actor(Sink, { mailbox: bounded(5, 'reject'), on: { put: () => pause(system.runtime, 20) } }),
    );
    world.internet.gateways.get('a')?.exposures.add(Sink, { messages: ['put'], to: () => sink });
    const ref = reliable(world.client().client.ref<typeof Sink>('sink', 'x'));
    await world.settle(Promise.all(Array.from({ length: count }, () => ref.tell.put())));
    expect(world.wire.up.filter((frame) => frame.includes('"put"')).length / count).toBeLessThan(3.5);
  },
);
