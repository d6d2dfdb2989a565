// Tests how the outbox combines with the other things that a handler can do.

import { ask, entity, type HandlerContext, protocol, refuse, resume, tell, withHeaders } from '@actor/core';
import { expect, test } from 'vitest';
import { World } from '../world.ts';
import { observedStore } from './bank.ts';

const messages = { act: ask<void, unknown>(), note: tell<string>(), failed: tell<unknown>() };
const Box = protocol('box', messages);
const Storeless = protocol('storeless', { note: tell<string>() });
type Context = HandlerContext<typeof messages, { notes: string[] }, void>;

async function open() {
  const world = new World();
  const { simulation } = world;
  const observed = observedStore();
  const script = {
    act: (_: Context): unknown => undefined,
    note: (ctx: Context, note: string): unknown => ctx.state.notes.push(note),
    failures: [] as unknown[],
  };
  const box = entity(Box, {
    state: () => ({ notes: [] as string[] }),
    apply: (state, note: string) => {
      if (note === 'invalid') throw new Error('invalid event');
      state.notes.push(note);
    },
    supervise: resume(),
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
  cluster.entities(entity(Storeless, { on: { note() {} } }));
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
  const pause = (ms: number): Promise<void> =>
    new Promise((resolve) => world.seats.get('a')?.runtime.after(ms, resolve));
  return { simulation, cluster, boxes, script, act, send, storedNotes, pause, ...observed };
}

test('recording an event and sending an outbox message costs one write on the sender and one on the receiver', async () => {
  const { script, act, storedNotes, counts } = await open();
  script.note = (ctx, note) => ctx.record(note);
  for (const id of ['from', 'to']) await act(id, (ctx) => ctx.save());
  counts.writes = 0;
  await act('from', (ctx) => {
    ctx.outbox(Box, 'to').tell.note('credit');
    return ctx.record('debit');
  });
  expect([await storedNotes('from'), await storedNotes('to'), counts.writes]).toEqual([
    ['debit'],
    ['credit'],
    2,
  ]);
});

test('an outbox message is not sent if `apply` throws for the event that is recorded with it', async () => {
  const { act, storedNotes } = await open();
  const acting = act('from', (ctx) => {
    ctx.outbox(Box, 'to').tell.note('credit');
    return ctx.record('invalid');
  });
  await expect(acting).rejects.toThrow('invalid event');
  expect([await storedNotes('from'), await storedNotes('to')]).toEqual([[], []]);
});

test('if a handler throws after adding an outbox message, its state change and the message are discarded, even with the resume strategy', async () => {
  const { act, storedNotes } = await open();
  const acting = act('from', (ctx) => {
    ctx.state.notes.push('debit');
    ctx.outbox(Box, 'to').tell.note('credit');
    throw new Error('no');
  });
  await expect(acting).rejects.toThrow('no');
  await act('from', (ctx) => ctx.save());
  expect([await storedNotes('from'), await storedNotes('to')]).toEqual([[], []]);
});

test('a handler’s state change is rolled back if its outbox message cannot be serialized', async () => {
  const { act, storedNotes } = await open();
  const acting = act('from', (ctx) => {
    ctx.state.notes.push('debit');
    ctx.outbox(Box, 'to').tell.failed({ callback() {} });
  });
  await expect(acting).rejects.toThrow("payload.callback can't be stored");
  await act('from', (ctx) => ctx.save());
  expect(await storedNotes('from')).toEqual([]);
});

test('a handler that swallows an error from ctx.outbox() is still rolled back, unless it then saves explicitly', async () => {
  const { act, storedNotes } = await open();
  const stageAndCatch = (ctx: Context, note: string): void => {
    ctx.state.notes.push(note);
    try {
      ctx.outbox(Box, 'to').tell.failed({ callback() {} });
    } catch {}
  };
  await expect(act('from', (ctx) => stageAndCatch(ctx, 'debit'))).rejects.toThrow("can't be stored");
  await act('from', (ctx) => {
    stageAndCatch(ctx, 'gave up');
    return ctx.save();
  });
  expect(await storedNotes('from')).toEqual(['gave up']);
});

test('if the receiver of an outbox message rethrows another actor’s refusal, the sender is told "failed", not "refused"', async () => {
  const { simulation, cluster, script, act } = await open();
  const Stock = protocol('stock', { take: ask<void, void, { soldOut: void }>() });
  cluster.entities(entity(Stock, { on: { take: () => Promise.reject(refuse(Stock, 'soldOut')) } }));
  script.note = (ctx) => ctx.entities(Stock).get('pen').ask.take();
  await act('from', (ctx) => ctx.outbox(Box, 'to').tell.note('', { onFailure: 'failed' }));
  await simulation.advance(100);
  expect(script.failures).toMatchObject([{ failure: { reason: 'failed', code: 'ACTOR_REFUSED' } }]);
});

test('a background save fails if the outbox handler that is running at the same time is rolled back', async () => {
  const { simulation, script, act, send, pause, storedNotes } = await open();
  let saved: Promise<unknown> | undefined;
  await act(
    'to',
    (ctx) =>
      void (saved = pause(500)
        .then(() => ctx.save())
        .catch((error: Error) => error.message)),
  );
  let attempts = 0;
  script.note = async (ctx, note) => {
    ctx.state.notes.push(note);
    await pause(1_000);
    if ((attempts += 1) === 1) throw new Error('no');
  };
  await send('credit');
  expect(await simulation.settle(saved!)).toContain('rolled back');
  expect(await storedNotes('to')).toEqual(['credit']);
});

test('an outbox message from a timer callback is saved and sent when the callback returns', async () => {
  const { act, storedNotes } = await open();
  await act('from', (ctx) => void ctx.after(10, () => ctx.outbox(Box, 'to').tell.note('late')));
  expect(await storedNotes('to')).toEqual(['late']);
});

test('an entity that deletes itself while handling an outbox message still sends its own outbox messages', async () => {
  const { script, send, storedNotes, store } = await open();
  script.note = (ctx, note) => {
    if (ctx.entityId !== 'to') return ctx.state.notes.push(note);
    ctx.outbox(Box, 'heir').tell.note(note);
    return ctx.delete();
  };
  await send('first', 'second');
  expect(await storedNotes('heir')).toEqual(['first', 'second']);
  expect([(await store.read('box/to')).value, await store.queue.heads('', 10)]).toEqual([undefined, []]);
});

test('a stashed outbox message stays in the queue without blocking later messages, and takes effect exactly once', async () => {
  const { script, send, storedNotes } = await open();
  script.note = (ctx, note) => {
    if (note === 'work' && !ctx.state.notes.includes('ready')) return ctx.stash();
    ctx.state.notes.push(note);
    return ctx.unstashAll();
  };
  await send('work');
  expect(await storedNotes('to')).toEqual([]);
  await send('ready');
  expect(await storedNotes('to')).toEqual(['ready', 'work']);
});

test('unstashed outbox messages wait for the retry of an earlier one', async () => {
  const { simulation, script, send, act, storedNotes } = await open();
  let isOpen = false;
  let failures = 1;
  script.note = (ctx, note) => {
    if (!isOpen) return ctx.stash();
    if (note === '2' && failures-- > 0) throw new Error('the service is down');
    return ctx.state.notes.push(note);
  };
  await send('1', '2', '3', '4');
  await simulation.advance(500);
  isOpen = true;
  await act('to', (ctx) => ctx.unstashAll());
  expect(await storedNotes('to')).toEqual(['1', '2', '3', '4']);
});

test.each([
  ['the next message is already in the mailbox', ['work', 'open', 'later']],
  ["another sender's message comes between them", ['work', 'open', 'other', 'later']],
])("a sender's new messages wait for the retry of its unstashed one if %s", async (_, notes) => {
  const { simulation, script, act, storedNotes, pause } = await open();
  let failures = 1;
  script.note = async (ctx, note) => {
    if (note === 'first') return pause(1_000);
    if (note === 'open') ctx.unstashAll();
    if (note === 'work') {
      if (!ctx.state.notes.includes('open')) return ctx.stash();
      await pause(100);
      if (failures-- > 0) throw new Error('the service is down');
    }
    return ctx.state.notes.push(note);
  };
  // While the receiver handles the first message, the others collect in its queue and are read as one page.
  for (const note of ['first', ...notes])
    await act(note === 'other' ? 'other' : 'from', (ctx) => ctx.outbox(Box, 'to').tell.note(note));
  await simulation.advance(10_000);
  expect(await storedNotes('to')).toEqual([...notes.slice(1, -1), 'work', 'later']);
});

test('an outbox message takes effect exactly once even if its handler saves twice, does not await its save, or throws after saving', async () => {
  const { script, send, storedNotes } = await open();
  script.note = async (ctx, note) => {
    ctx.state.notes.push(note);
    if (note === 'unawaited') return void ctx.save();
    await ctx.save();
    if (note === 'throws') throw new Error('no');
    return ctx.save();
  };
  await send('twice', 'unawaited', 'throws');
  expect(await storedNotes('to')).toEqual(['twice', 'unawaited', 'throws']);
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
  script.note = (ctx) => ctx.state.notes.push(`${ctx.sender?.address} ${ctx.headers?.['tenant']}`);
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
  cluster.entities(entity(Late, { on: { note: (_, note) => void notes.push(note) } }), {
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
