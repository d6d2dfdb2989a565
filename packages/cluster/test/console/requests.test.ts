import { actor, ask as asked, durable, memoryStateStore, protocol, tell } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { startShop } from './shop.ts';

describe('inspecting an entity', () => {
  test('the console shows the in-memory state of a singleton, and rejects a call with the wrong id', async () => {
    const { world, settle } = await startShop({}, 'node');
    const order = actor(protocol('order', { note: tell<string>(), echo: asked() }), {
      state: () => ({ items: [] as string[] }),
      on: { note: (ctx, sku) => void ctx.state.items.push(sku), echo() {} },
    });
    world.node('a').singleton(order, { name: 'main' }).tell.note('pen');
    await world.simulation.advance(10_000);
    const kind = 'order.main';
    expect(await settle(world.node('c').askConsole('kind', { kind }))).toMatchObject({
      onlyId: 'main',
      hasStore: false,
    });
    expect(await settle(world.node('c').askConsole('entity', { kind, id: 'main' }))).toMatchObject({
      live: { state: { items: ['pen'] } },
      saved: { why: expect.stringContaining('no store') },
    });
    const second = settle(world.node('c').askConsole('call', { kind, id: 'mian', message: 'echo' }));
    await expect(second).rejects.toThrow('"order.main" is a singleton: its only id is "main".');
    expect(world.node('a').inspect().entities).toContainEqual({ kind, count: 1 });
  });
});

test('an entity’s history lists, in pages, the state changes of each event since the last snapshot', async () => {
  const { orders, settle, ask } = await startShop({}, 'node');
  // The first event and the 102nd are stored as snapshots.
  for (let at = 1; at <= 105; at += 1) await settle(orders.get('7').ask.add(`${at}`));
  await settle(orders.get('7').ask.pay('4111'));
  const last = await ask('history', { id: '7', limit: 2 });
  expect(last).toMatchObject({ since: 'saved', after: { state: { card: '4111' } } });
  expect(last.steps).toEqual([
    {
      number: 3,
      name: 'added',
      event: { type: 'added', sku: '105' },
      changes: [{ path: 'items[104]', after: '105' }],
      isCut: false,
    },
    {
      number: 4,
      name: 'paid',
      event: { type: 'paid', card: '4111' },
      changes: [{ path: 'card', before: '', after: '4111' }],
      isCut: false,
    },
  ]);
  const first = await ask('history', { id: '7', before: 2 });
  expect(first.steps.map(({ number }) => number)).toEqual([1]);
  expect(first.after).toMatchObject({ state: { card: '', items: { length: 103 } } });
  expect(await settle(orders.get('7').ask.add('more'))).toBe(106);
});

test('inspecting an entity does not mutate an initial state that the application shares', async () => {
  const { world, settle } = await startShop({}, 'node');
  const tally = durable(protocol('tally', { add: asked<void, number>() }), {
    state: (first: { count: number }) => first,
    apply: (state, by: number) => void (state.count += by),
    on: {
      add(ctx) {
        ctx.record(1);
        return ctx.state.count;
      },
    },
  });
  const storeOptions = { store: memoryStateStore(), stateLoss: 'accepted' } as const;
  const ref = world.node('a').singleton(tally, { name: 'main', args: { count: 0 }, ...storeOptions });
  await world.simulation.advance(10_000);
  await settle(ref.ask.add());
  for (const name of ['entity', 'history'] as const)
    await settle(world.node('a').askConsole(name, { kind: 'tally.main', id: 'main' }));
  expect(await settle(ref.ask.add())).toBe(2);
});

describe('calling an entity from the console', () => {
  test('a console call carries only the operator header, and reports the outcome of asks, tells, streams and failures', async () => {
    const { ask } = await startShop({}, 'node');
    const call = (message: string, payload?: unknown) =>
      ask('call', { id: '7', message, payload, operator: 'ann' });
    const payload = { at: { $date: '2026-01-31T09:00:00.000Z' } };
    expect(await call('echo', payload)).toEqual({
      kind: 'answered',
      answer: { payload, headers: { operator: 'ann' } },
    });
    expect(await call('note', 'pen')).toEqual({ kind: 'answered', answer: { $undefined: true } });
    expect(await call('items')).toEqual({ kind: 'answered', answer: ['pen'] });
    expect(await call('count', 2)).toEqual({ kind: 'streamed', values: [0, 1], isOver: true });
    expect(await call('count', 1e9)).toMatchObject({ values: { length: 20 }, isOver: false });
    expect(await call('add', 'gold')).toMatchObject({
      code: 'ACTOR_REFUSED',
      details: { sku: 'gold' },
      mayHaveRun: false,
    });
    await expect(call('note', 5)).rejects.toThrow('The payload is not valid: expected a string');
    await expect(call('$delete')).rejects.toThrow('"order" has no message named "$delete".');
    expect(await call('hang', '')).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT', mayHaveRun: true });
  });

  test('a console call whose reply is lost rejects with an unknown outcome', async () => {
    const { world, ask, idOwnedBy } = await startShop({}, 'node');
    const id = await idOwnedBy('a');
    world.simulation.after(50, () => world.crash('a'));
    await expect(ask('call', { id, message: 'hang' })).rejects.toMatchObject({ outcome: 'unknown' });
    expect(world.node('b').inspect().entities).toMatchObject([{ count: 0 }]);
  });
});

test('the console can set, list and delete reminders, and lists failed ones first', async () => {
  const { world, ask } = await startShop({}, 'node');
  await ask('remind', { id: '1', name: 'late', time: { afterMs: 9e6 }, message: 'note', payload: 'pen' });
  await ask('remind', { id: '2', name: 'bad', time: { afterMs: 1 }, message: 'fail', payload: 'no mail' });
  await expect(
    ask('remind', { id: '1', name: 'x', time: {}, message: 'note', payload: '' }),
  ).rejects.toMatchObject({ code: 'ACTOR_CONFIG_INVALID' });
  await world.simulation.advance(1_000);
  expect((await ask('reminders', {})).reminders).toMatchObject([
    { id: '2', failure: expect.stringContaining('no mail') },
    { id: '1', name: 'late', message: { name: 'note', payload: 'pen' }, failures: 0 },
  ]);
  await ask('forget', { id: '1', name: 'late' });
  expect(await ask('reminders', { id: '1' })).toEqual({ reminders: [], isCut: false });
});

test('a reminder set from the console carries the operator header', async () => {
  const { world, settle } = await startShop({}, 'node');
  const seen: unknown[] = [];
  const bell = durable(protocol('bell', { ring: tell() }), {
    on: { ring: (ctx) => void seen.push(ctx.headers) },
  });
  world.node('a').entities(bell, { store: memoryStateStore(), stateLoss: 'accepted' });
  await world.simulation.advance(10_000);
  const reminder = { kind: 'bell', id: '1', name: 'soon', time: { afterMs: 1 }, message: 'ring' };
  await settle(world.node('c').askConsole('remind', { ...reminder, operator: 'ann' }));
  await world.simulation.advance(1_000);
  expect(seen).toEqual([expect.objectContaining({ operator: 'ann' })]);
});

test('the console lists errors from all nodes with their stack and entity, up to 20 for each message name', async () => {
  const { world, orders, settle, ask, idOwnedBy } = await startShop({}, 'node');
  const [one, other] = [await idOwnedBy('a'), await idOwnedBy('b')];
  await settle(orders.get(other).ask.delegate('of a child'));
  for (let at = 1; at <= 25; at += 1)
    await settle(
      orders
        .get(one)
        .ask.fail(`${at}`)
        .catch(() => {}),
    );
  world.node('c').registerActor(
    actor(protocol('cron', { tick: tell() }), {
      onStart: () => Promise.reject(new Error('no start')),
      on: { tick() {} },
    }),
  );
  await world.simulation.advance(10);
  const { errors, missing } = await settle(world.node('b').askConsole('errors', {}));
  expect(missing).toEqual([]);
  expect(errors.map(({ text }) => text)).toEqual([
    'no start',
    ...Array.from({ length: 20 }, (_, at) => `${25 - at}`),
    'of a child',
  ]);
  expect(errors[1]).toMatchObject({
    nodeId: 'a',
    actor: `entity://order/${one}`,
    message: 'fail',
    name: 'TypeError',
    stack: expect.stringContaining('shop.ts'),
  });
  world.crash('a');
  expect(await ask('errors', { id: other })).toMatchObject({
    errors: [{ protocol: 'helper' }],
    missing: ['a'],
  });
});

test('an invalid console request is rejected with the reason', async () => {
  const { world, settle, ask } = await startShop({}, 'node');
  await expect(ask('entity', {} as never)).rejects.toThrow(
    'The field "id" of the console request must be a string.',
  );
  await expect(ask('entity', { id: 'x'.repeat(2_000) })).rejects.toThrow('at most 1024 bytes');
  await expect(ask('constructor' as never, {})).rejects.toThrow('Unknown console request "constructor"');
  await expect(settle(world.node('a').askConsole('kind', { kind: 'cart' }))).rejects.toThrow(
    'No node currently hosts the entity type "cart"',
  );
  await expect(ask('call', { id: '7', message: 'echo', payload: { $ref: ['x'] } })).rejects.toThrow(
    'Failed to decode a tagged JSON value',
  );
});

test('a node records recent trends and mailbox ages even when no console is open', async () => {
  const { world, orders, settle, idOwnedBy } = await startShop({ handlerTimeoutMs: Infinity }, 'node');
  const ref = orders.get(await idOwnedBy('a'));
  await settle(ref.ask.fail('once').catch(() => {}));
  ref.ask.hang('').catch(() => {});
  ref.tell.note('waits');
  await world.simulation.advance(69_000);
  const { mailboxes, trend, protocols } = world.node('a').inspect();
  expect(mailboxes[0]?.oldestMs).toBeGreaterThanOrEqual(63_000);
  expect(trend?.failed.filter((count) => count > 0)).toEqual([1]);
  expect(protocols[0]?.lastFailure).toMatchObject({
    actor: ref.address,
    message: 'fail',
    error: 'TypeError',
  });
  await world.simulation.advance(300_000);
  expect(world.node('a').inspect().trend?.failed).toEqual(Array(50).fill(0));
});
