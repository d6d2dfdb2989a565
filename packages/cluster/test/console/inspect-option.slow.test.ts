// Tests that data hidden by the `inspect` option never leaves its node.

import { actor, ask as asked, durable, memoryStateStore, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { type OrderState, startShop } from './shop.ts';

const secret = '4111-1111';

/**
 * Creates an order that has the secret in its state, an event, a reminder, errors and queued messages.
 * Returns the console's replies about that order.
 */
async function collectReplies(options: object) {
  const fixture = await startShop(options, 'node');
  const { world, orders, settle, ask } = fixture;
  const ref = orders.get('7');
  // The first event is stored as a snapshot, so it is not in the history.
  await settle(ref.ask.pay(''));
  await settle(ref.ask.add('pen'));
  await settle(ref.ask.pay(secret));
  await settle(ref.ask.delegate(secret));
  const front = actor(protocol('front', { pass: asked() }), { on: { pass: () => ref.ask.fail(secret) } });
  await settle(
    world
      .node('c')
      .registerActor(front)
      .ask.pass()
      .catch(() => {}),
  );
  await settle(orders.remind('7', 'dun', { afterMs: 1 }, { name: 'fail', payload: secret }));
  await world.simulation.advance(500);
  ref.ask.hang(secret).catch(() => {});
  ref.tell.note(secret);
  await world.simulation.advance(100);
  const names = ['entity', 'history', 'reminders'] as const;
  const replies: Record<string, unknown> = {};
  for (const name of names) replies[name] = await ask(name, { id: '7' }).catch(String);
  replies['errors'] = await settle(world.node('c').askConsole('errors', {}));
  return { ...fixture, replies };
}

test('without the inspect option the console shows everything, but inspectAll() shows no entity data', async () => {
  const { world, settle, replies } = await collectReplies({});
  for (const reply of Object.values(replies)) expect(JSON.stringify(reply)).toContain(secret);
  expect(JSON.stringify(await settle(world.node('c').inspectAll()))).not.toContain(secret);
});

test('with an inspect function, the console shows the function’s return value instead of the state, and hides the content of messages and events', async () => {
  const { replies } = await collectReplies({ inspect: ({ card: _, ...rest }: OrderState) => rest });
  expect(JSON.stringify(replies)).not.toContain(secret);
  const hidden = { $hidden: true };
  expect(replies).toMatchObject({
    entity: {
      saved: { state: { items: ['pen'] } },
      inHand: { name: 'hang', payload: hidden },
      next: [{ name: 'note' }],
    },
    history: {
      steps: [
        { name: 'added', event: hidden, changes: [{ after: 'pen' }] },
        { name: 'paid', changes: [] },
      ],
    },
    reminders: { reminders: [{ name: 'dun', message: { name: 'fail' }, failures: 1 }] },
    errors: {
      errors: expect.arrayContaining(
        ['order', 'helper', 'front'].map((name) => expect.objectContaining({ protocol: name })),
      ),
    },
  });
});

test('the console hides the errors of an entity that redacts its data, even when other entities rethrow or quote them', async () => {
  const { world, orders, settle } = await startShop({ inspect: () => null }, 'node');
  const Relay = protocol('relay', { pass: asked<number>(), quote: asked() });
  const fail = () => orders.get('7').ask.fail(secret);
  const relay = durable(Relay, {
    on: {
      pass: async (_, left): Promise<void> =>
        left === 0 ? fail() : relays.get(`${left}`).ask.pass(left - 1),
      quote: async () => fail().catch((error: Error) => Promise.reject(new Error(`no: ${error.message}`))),
    },
  });
  const relays = world.node('a').entities(relay, { store: memoryStateStore(), stateLoss: 'accepted' });
  await world.simulation.advance(10_000);
  await expect(settle(relays.get('first').ask.pass(6))).rejects.toThrow(secret);
  await settle(relays.remind('first', 'soon', { afterMs: 1 }, { name: 'quote', payload: undefined }));
  await world.simulation.advance(500);
  const { errors } = await settle(world.node('c').askConsole('errors', { kind: 'relay' }));
  const { reminders } = await settle(world.node('c').askConsole('reminders', { kind: 'relay' }));
  expect([errors.length, reminders[0]?.failures]).toEqual([8, 1]);
  expect(JSON.stringify(errors)).not.toContain(secret);
  expect(JSON.stringify(reminders)).not.toContain(secret);
});

test('the message of an error thrown by the inspect function is hidden', async () => {
  const { replies } = await collectReplies({ inspect: ({ card }: OrderState) => JSON.parse(`x${card}`) });
  expect(JSON.stringify(replies)).not.toContain(secret);
  expect(replies).toMatchObject({ entity: { saved: { why: "The state can't be shown: SyntaxError" } } });
});

test('the inspect function receives a copy of the state, and a console call shows the full reply', async () => {
  const { orders, settle, ask } = await startShop(
    { inspect: (state: OrderState) => state.items.splice(0).length },
    'node',
  );
  await settle(orders.get('7').ask.add('pen'));
  expect(await ask('entity', { id: '7' })).toMatchObject({ live: { state: 1 }, saved: { state: 1 } });
  expect(await ask('call', { id: '7', message: 'add', payload: 'ink' })).toEqual({
    kind: 'answered',
    answer: 2,
  });
});

test('if an entity type redacts its data, a console search returns only ids, and its cursor reveals no field value', async () => {
  const index = { fields: ({ card }: OrderState) => ({ card }), lists: [['card']] };
  const { orders, settle, ask } = await startShop({ index, inspect: () => null }, 'node');
  await settle(Promise.all(Array.from({ length: 51 }, (_, at) => orders.get(`${100 + at}`).ask.pay(secret))));
  const first = await ask('find', { orderBy: 'card' });
  expect(first).toMatchObject({ total: 51, lists: [['card']], types: { card: 'string' } });
  expect(first.next).not.toBe((await settle(orders.find({ orderBy: 'card' as never, limit: 50 }))).next);
  expect(JSON.stringify(first) + Buffer.from(first.next ?? '', 'base64url').toString()).not.toContain(secret);
  expect((await ask('find', { orderBy: 'card', after: first.next })).items).toEqual([
    { id: '150', fields: {} },
  ]);
  expect((await ask('find', { orderBy: 'card', after: 'old' })).why).toContain('Run the search again');
});

test('with inspect: false the console can neither show nor call an entity', async () => {
  const { replies, ask } = await collectReplies({ inspect: false });
  expect(JSON.stringify(replies)).not.toMatch(/pen|4111/);
  expect(replies['entity']).toContain('"inspect: false"');
  expect(await ask('kind', {})).toMatchObject({ shows: 'nothing', messages: [] });
  await expect(ask('call', { id: '8', message: 'echo' })).rejects.toThrow('"inspect: false"');
});
