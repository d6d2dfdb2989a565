// The name of a refusal doesn't decide whether its actor is treated as a workflow run.

import { ask, durable, memoryStateStore, protocol, refusals, refuse, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { openShop } from './orders.ts';
import { World } from './world.ts';

const closed = refusals({ WORKFLOW_CLOSED: z.object({}) });
const Ticket = protocol('ticket', {
  approve: ask(undefined, z.void(), closed),
  remind: tell(undefined, closed),
  forward: ask(),
  failed: tell<unknown>(),
});

const refuseAsClosed = (): never => {
  throw refuse(Ticket, 'WORKFLOW_CLOSED', {});
};

async function openDesk() {
  const world = await World.of('a');
  const failures: unknown[] = [];
  const ticket = durable(Ticket, {
    state: () => ({}),
    on: {
      approve: refuseAsClosed,
      remind: refuseAsClosed,
      forward: (ctx) => ctx.outbox(Ticket, '8').tell.remind(undefined, { onFailure: 'failed' }),
      failed: (_, undelivered) => void failures.push(undelivered),
    },
  });
  const ref = world.node('a').entities(ticket, { store: memoryStateStore(), stateLoss: 'accepted' }).get('7');
  world.internet.gateways.get('a')?.exposures.add(Ticket, { messages: ['approve'], to: () => ref });
  await world.pass(5_000);
  return { world, ref, failures };
}

test("an entity's refusal is marked as stored, whatever its name", async () => {
  const { world } = await openDesk();
  const { say, frames } = await world.raw();
  for (const id of [1, 2]) await say({ ask: id, to: 'ticket', m: 'reliable:approve', once: 'k' });
  const stored = { refusal: 'WORKFLOW_CLOSED', isStored: true };
  expect(frames('error')).toMatchObject([stored, stored]);
});

test("a run's refusal is not marked as stored", async () => {
  const { world } = await openShop();
  const { say, frames } = await world.raw();
  await say({ ask: 1, to: 'order', key: '7', m: 'reliable:tip', p: 1, once: 'k' });
  await world.pass(4_000);
  expect(frames('error')).toMatchObject([{ refusal: 'WORKFLOW_NOT_STARTED' }]);
  expect(frames('error')[0]).not.toHaveProperty('isStored');
});

test("the sender of an outbox message gets an entity's refusal, whatever its name", async () => {
  const { world, ref, failures } = await openDesk();
  await world.settle(ref.ask.forward());
  await world.pass(5_000);
  expect(failures).toMatchObject([{ failure: { reason: 'refused', name: 'WORKFLOW_CLOSED' } }]);
});
