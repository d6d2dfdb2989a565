// Tests how the outbox combines with the other things that a handler can do.

import {
  actor,
  ask,
  durable,
  type DurableContext,
  message,
  protocol,
  refuse,
  tell,
  withHeaders,
} from '@actor/core';
import { expect, test } from 'vitest';
import { World } from '../world.ts';
import { observedStore } from './bank.ts';

const messages = { act: ask<void, unknown>(), note: tell<string>(), failed: tell<unknown>() };
const Box = protocol('box', messages);
const Storeless = protocol('storeless', { note: tell<string>() });
type Context = DurableContext<typeof messages, { notes: string[] }, void, unknown, string>;

async function open() {
  const world = new World();
  const { simulation } = world;
  const observed = observedStore();
  const script = {
    act: (_: Context): unknown => undefined,
    note: (ctx: Context, note: string): unknown => ctx.record(note),
    failures: [] as unknown[],
  };
  const box = durable(Box, {
    state: () => ({ notes: [] as string[] }),
    apply: (state, note: string) => {
      if (note === 'invalid') throw new Error('invalid event');
      state.notes.push(note);
    },
    on: {
      act: async (ctx) => script.act(ctx),
      note: async (ctx, note) => void (await script.note(ctx, note)),
      failed: (_, report) => void script.failures.push(report),
    },
  });
  const cluster = await world.start('a', { joinAddresses: [] });
  const boxes = cluster.entities(box, {
    store: observed.factory,
    stateLoss: 'accepted',
    passivateAfterMs: 5_000,
  });
  cluster.entities(actor(Storeless, { on: { note() {} } }));
  const act = (id: string, body: typeof script.act): Promise<unknown> => {
    script.act = body;
    return simulation.settle(boxes.get(id).ask.act());
  };
  /** Returns the notes that an entity has after it was passivated. */
  const storedNotes = async (id: string): Promise<unknown> => {
    await simulation.advance(20_000);
    return act(id, (ctx) => [...ctx.state.notes]);
  };
  const send = (...notes: string[]): Promise<unknown> =>
    act('from', (ctx) => notes.forEach((note) => ctx.outbox(Box, 'to').tell.note(note)));
  return { simulation, cluster, boxes, script, act, send, storedNotes, ...observed };
}

test('recording an event and sending an outbox message costs one write on the sender and one on the receiver', async () => {
  const { act, storedNotes, counts } = await open();
  for (const id of ['from', 'to']) await act(id, (ctx) => ctx.record('opened'));
  counts.writes = 0;
  await act('from', (ctx) => {
    ctx.outbox(Box, 'to').tell.note('credit');
    ctx.record('debit');
  });
  expect([await storedNotes('from'), await storedNotes('to'), counts.writes]).toEqual([
    ['opened', 'debit'],
    ['opened', 'credit'],
    2,
  ]);
});

test('an outbox message is not sent if `apply` throws for the event that is recorded with it', async () => {
  const { act, storedNotes } = await open();
  const acting = act('from', (ctx) => {
    ctx.outbox(Box, 'to').tell.note('credit');
    ctx.record('invalid');
  });
  await expect(acting).rejects.toThrow('invalid event');
  expect([await storedNotes('from'), await storedNotes('to')]).toEqual([[], []]);
});

test('if a handler throws after adding an outbox message, its state change and the message are discarded', async () => {
  const { act, storedNotes } = await open();
  const acting = act('from', (ctx) => {
    ctx.record('debit');
    ctx.outbox(Box, 'to').tell.note('credit');
    throw new Error('no');
  });
  await expect(acting).rejects.toThrow('no');
  await act('from', (ctx) => ctx.record('next'));
  expect([await storedNotes('from'), await storedNotes('to')]).toEqual([['next'], []]);
});

test('a handler’s state change is rolled back if its outbox message cannot be serialized', async () => {
  const { act, storedNotes } = await open();
  const acting = act('from', (ctx) => {
    ctx.record('debit');
    ctx.outbox(Box, 'to').tell.failed({ callback() {} });
  });
  await expect(acting).rejects.toThrow("payload.callback can't be stored");
  await act('from', (ctx) => ctx.record('next'));
  expect(await storedNotes('from')).toEqual(['next']);
});

test('a handler that catches an error from ctx.outbox() is stored with its other messages', async () => {
  const { act, storedNotes } = await open();
  await act('from', (ctx) => {
    const to = ctx.outbox(Box, 'to');
    to.tell.note('before');
    expect(() => to.tell.failed({ callback() {} })).toThrow("can't be stored");
    to.tell.note('after');
    ctx.record('gave up');
  });
  expect([await storedNotes('from'), await storedNotes('to')]).toEqual([['gave up'], ['before', 'after']]);
});

test('if the receiver of an outbox message rethrows another actor’s refusal, the sender is told "failed", not "refused"', async () => {
  const { simulation, cluster, script, act } = await open();
  const Stock = protocol('stock', { take: ask<void, void, { soldOut: void }>() });
  cluster.entities(actor(Stock, { on: { take: () => Promise.reject(refuse(Stock, 'soldOut')) } }));
  script.note = (ctx) => ctx.entities(Stock).get('pen').ask.take();
  await act('from', (ctx) => ctx.outbox(Box, 'to').tell.note('', { onFailure: 'failed' }));
  await simulation.advance(100);
  expect(script.failures).toMatchObject([{ failure: { reason: 'failed', code: 'ACTOR_REFUSED' } }]);
});

test('an outbox message from a timer’s handler is stored and sent', async () => {
  const { script, act, storedNotes } = await open();
  script.note = (ctx, note) =>
    ctx.entityId === 'to' ? ctx.record(note) : ctx.outbox(Box, 'to').tell.note(note);
  await act('from', (ctx) => void ctx.after(10, message('note', 'late')));
  expect(await storedNotes('to')).toEqual(['late']);
});

test('an entity that deletes itself while handling an outbox message still sends its own outbox messages', async () => {
  const { script, send, storedNotes, store } = await open();
  script.note = (ctx, note) => {
    if (ctx.entityId !== 'to') return ctx.record(note);
    ctx.outbox(Box, 'heir').tell.note(note);
    return ctx.delete();
  };
  await send('first', 'second');
  expect(await storedNotes('heir')).toEqual(['first', 'second']);
  expect([(await store.read('box/to')).value, await store.queue.heads('', 10)]).toEqual([undefined, []]);
});

test('outbox messages arrive in order even if the receiver needs several reads of the queue to fetch them', async () => {
  const { send, storedNotes } = await open();
  const notes = Array.from({ length: 250 }, (_, n) => `${n}`);
  await send(...notes);
  expect(await storedNotes('to')).toEqual(notes);
});

test('the receiver of an outbox message sees its sender and its headers', async () => {
  const { simulation, boxes, script, storedNotes } = await open();
  script.act = (ctx) => ctx.outbox(Box, 'to').tell.note('');
  script.note = (ctx) => ctx.record(`${ctx.sender?.address} ${ctx.headers?.['tenant']}`);
  await simulation.settle(withHeaders(boxes.get('from'), { tenant: 'acme' }).ask.act());
  expect(await storedNotes('to')).toEqual(['entity://box/from acme']);
});

test('an outbox message to an entity type without a store fails, and the sender gets its onFailure message', async () => {
  const { simulation, script, act } = await open();
  await act('from', (ctx) => ctx.outbox(Storeless, 'x').tell.note('hello', { onFailure: 'failed' }));
  await simulation.advance(100);
  expect(script.failures).toMatchObject([
    { to: 'x', payload: 'hello', failure: { code: 'ACTOR_CONFIG_INVALID' } },
  ]);
});

test('an outbox message to an entity type that no node hosts causes a health warning, and is delivered when a node starts to host the type', async () => {
  const { simulation, cluster, act, factory } = await open();
  const Late = protocol('late', { note: tell<string>() });
  await act('from', (ctx) => ctx.outbox(Late, 'x').tell.note('hello'));
  await simulation.advance(70_000);
  expect(cluster.health().warnings).toContainEqual(expect.stringContaining('waiting for "late"'));
  const notes: string[] = [];
  cluster.entities(durable(Late, { on: { note: (_, note) => void notes.push(note) } }), {
    store: factory,
    stateLoss: 'accepted',
  });
  await simulation.advance(5_000);
  expect(notes).toEqual(['hello']);
});

test('an outbox send is rejected if 10,000 messages are already waiting for its receiver', async () => {
  const { simulation, act } = await open();
  const Late = protocol('late', { note: tell() });
  const sendThousand = (): Promise<unknown> =>
    act('from', (ctx) => Array.from({ length: 1_000 }, () => ctx.outbox(Late, 'x').tell.note()));
  for (let n = 0; n < 10; n += 1) await sendThousand();
  await simulation.advance(10);
  await expect(sendThousand()).rejects.toThrow('10000 outbox messages are waiting');
});
