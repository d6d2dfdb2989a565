// Deploys fourteen broken builds of one shop onto the same data. A rehearsal finds twelve, and says what it has not
// reached in the other two.

import { defineApp } from '@actor/cluster';
import { ask, durable, message, protocol, tell, view } from '@actor/core';
import { rehearse } from '@actor/testkit';
import { FinalError, workflow, workflows } from '@actor/workflow';
import { expect, test } from 'vitest';
import { exportAfter, failureOf, withRecords } from './exports.int.ts';

const dayMs = 86_400_000;

interface CartState {
  cents: number;
  owner: string;
  address: { city: string; zip?: string };
}

const migrations: Readonly<Record<string, (old: CartState) => object>> = {
  'a migration throws for one state': (old) => ({ ...old, owner: old.owner.split(' ')[1]!.trim() }),
  'a migration drops a field': ({ owner: _, ...rest }) => rest,
  'a migration yields undefined': (old) => ({ ...old, cents: Reflect.get(old, 'amount') }),
};

function defineCart(bug: string) {
  const credit = bug === 'a waiting message is renamed' ? 'topUp' : 'credit';
  const clear = bug === 'a reminder of 15 minutes is renamed' ? 'empty' : 'clear';
  const renew = bug === 'a reminder of 90 days is renamed' ? 'extend' : 'renew';
  const Cart = protocol('cart', {
    open: ask<string>(),
    label: view<void, string>(),
    ...{ [credit]: tell<number>(), [clear]: tell(), [renew]: tell() },
  });
  const migrate = migrations[bug];
  return durable(Cart, {
    state: (): CartState => ({
      ...{ cents: 0, owner: '' },
      address: { city: '', ...(bug === 'a nested field is new' && { zip: '' }) },
    }),
    ...(migrate && { migrate: { 1: { state: migrate as (old: CartState) => CartState } } }),
    views: { label: ({ state }) => (bug === 'a view throws' ? state.address.zip!.trim() : state.owner) },
    on: {
      open(ctx, owner) {
        ctx.state = { cents: 500, owner, address: { city: 'Oslo' } };
        ctx.remind('abandoned', { afterMs: 900_000 }, message(clear) as never);
        ctx.remind('renewal', { afterMs: 90 * dayMs }, message(renew) as never);
      },
      ...{ [credit]() {}, [clear]() {}, [renew]() {} },
    },
  });
}

const Order = protocol('order', { run: ask<{ currency?: string }>(), shipped: tell() });

const defineOrder = (bug: string) =>
  workflow(Order, async (run, { currency }) => {
    if (bug === 'a step is inserted') await run.step('check', () => {});
    const paid = await run.step('pay', (): { receipt?: string } => ({}), { undo() {} });
    await run.sleep('cool-off', dayMs);
    await run.step('pack', () => {
      if (bug === 'the code cancels old runs' && currency === undefined) throw new FinalError('No currency.');
    });
    await run.until('shipped');
    if (bug === 'the code after a wait needs a new result') paid.receipt!.trim();
  });

const shop = (bug: string) =>
  defineApp((cluster) => ({
    carts: cluster.entities(defineCart(bug), {
      index: {
        fields: ({ owner, address }) => ({
          owner,
          city: bug === 'the index throws' ? address.zip!.trim() : '',
        }),
        lists: bug === 'an index list is removed' ? [['owner']] : [['owner'], ['city']],
      },
    }),
    orders: bug === 'a workflow is removed' ? undefined : workflows(cluster, defineOrder(bug)),
  }));

async function exportShop(): Promise<string> {
  const file = await exportAfter(shop(''), async ({ app }) => {
    await app.carts.get('ada').ask.open('Ada Lovelace');
    await app.carts.get('cher').ask.open('Cher');
    await app.orders?.get('o1').start({});
  });
  const waiting = { record: 'message', type: 'cart', id: 'cher', sender: 'cart/cher', receiver: 'cart/ada' };
  return withRecords(file, [
    { ...waiting, messageId: 'm1', sentMs: 0, value: { name: 'credit', payload: 1 } },
  ]);
}

const rehearseWith = async (bug: string) => rehearse({ host: shop(bug), file: await exportShop() });

test('the unchanged shop passes, and the report counts its runs and reminders', async () => {
  expect(await rehearseWith('')).toEqual({
    tried: { entities: 2, runs: 1, messages: 1 },
    runs: [{ type: 'order', outcome: 'open', count: 1, details: { 'waiting at "shipped"': 1 } }],
    reminders: [
      { type: 'cart', outcome: 'fired', count: 2, details: { '"clear"': 2 } },
      { type: 'cart', outcome: 'not-due', count: 2, details: { '"renew"': 2 } },
    ],
    data: [expect.objectContaining({ type: 'cart', stored: 2, deliveries: { credit: 1, clear: 2 } })],
    notTried: ['queries of cart, whose index has only these lists: id, owner, city'],
    causes: [],
  });
});

const both = ['ada', 'cher'];

test.each([
  ['a migration throws for one state', { kind: 'unreadable', code: 'TypeError', ids: ['cher'] }],
  ['a migration drops a field', { kind: 'missing-field', at: 'owner', ids: both }],
  ['a migration yields undefined', { kind: 'lost-value', at: 'cents', ids: both }],
  ['a view throws', { kind: 'view', at: 'label', code: 'TypeError', ids: both }],
  ['a waiting message is renamed', { kind: 'dead-letter', at: 'credit', ids: ['ada'] }],
  ['a reminder of 15 minutes is renamed', { kind: 'reminder', at: 'clear', ids: both }],
  ['a reminder of 90 days is renamed', { kind: 'reminder', at: 'renew', ids: both }],
  ['a step is inserted', { kind: 'stuck', code: 'WORKFLOW_CHANGED', ids: ['o1'] }],
  ['the code cancels old runs', { kind: 'cancelled', steps: ['pack'], ids: ['o1'] }],
  ['a workflow is removed', { type: 'order', message: expect.stringContaining('workflow'), ids: ['o1'] }],
  ['the index throws', { kind: 'unreadable', message: expect.stringContaining('trim'), ids: both }],
])('the rehearsal fails if %s', async (bug, cause) => {
  expect((await failureOf(rehearseWith(bug))).causes[0]).toMatchObject(cause);
});

test('the rehearsal fails with the step to write if a nested field is new', async () => {
  const { causes } = await failureOf(rehearseWith('a nested field is new'));
  expect(causes).toMatchObject([
    { kind: 'changed-state', message: expect.stringContaining('...old.address'), ids: both },
    { kind: 'missing-field', at: 'address.zip', ids: both },
  ]);
});

test('if the code after a wait needs a new result, the report names that wait', async () => {
  const { runs } = await rehearseWith('the code after a wait needs a new result');
  expect(runs).toMatchObject([{ outcome: 'open', details: { 'waiting at "shipped"': 1 } }]);
});

test('if an index list is removed, the report names the untried queries and the remaining lists', async () => {
  const { notTried } = await rehearseWith('an index list is removed');
  expect(notTried).toEqual(['queries of cart, whose index has only these lists: id, owner']);
});
