// Tests outbox messages that their receiver stashes. Only an entity that starts its own writes, such as a workflow run,
// has both a stash and a store.

import { actor, ask, durable, type HandlerContext, memoryStateStore, protocol, tell } from '@actor/core';
import { type OwnWritesContext, takeOverQueuedMessage, withOwnWrites } from '@actor/core/internal';
import { expect, test } from 'vitest';
import { World } from '../world.ts';

const messages = { act: ask<void, unknown>(), note: tell<string>() };
const Box = protocol('box', messages);
const Sender = protocol('sender', { send: ask<string[]>() });
type Context = HandlerContext<typeof messages, { notes: string[] }, void>;

const save = (ctx: Context, options: { deleteAfterMs?: number } = {}): Promise<void> =>
  (ctx as OwnWritesContext<typeof messages, { notes: string[] }, void>).save(options);

async function open(passivateAfterMs = 5_000) {
  const world = new World();
  const { simulation } = world;
  const script = {
    act: (_: Context): unknown => undefined,
    /** Runs before a note is stored. The result `stash` stashes the note instead. */
    beforeNote: (_: Context, __: string): unknown => undefined,
  };
  const box = actor(Box, {
    state: () => ({ notes: [] as string[] }),
    on: {
      act: async (ctx) => script.act(ctx),
      async note(ctx, note) {
        const taken = takeOverQueuedMessage(ctx) ?? expect.unreachable();
        if ((await script.beforeNote(ctx, note)) === 'stash') return ctx.stash();
        taken.consumeWithNextWrite();
        ctx.state.notes.push(note);
        return save(ctx);
      },
    },
  });
  const sender = durable(Sender, {
    on: { send: (ctx, notes) => notes.forEach((note) => ctx.outbox(Box, 'to').tell.note(note)) },
  });
  const cluster = await world.start('a', { joinAddresses: [] });
  const options = { store: memoryStateStore(), stateLoss: 'accepted', passivateAfterMs } as const;
  const ignore = (): undefined => undefined;
  const rules = { acceptsAsRead: () => false, repeaterOf: ignore, onKilled: ignore, onStopRequested: ignore };
  const to = cluster.entities(withOwnWrites(box, rules), options).get('to');
  const senders = cluster.entities(sender, options);
  const act = (body: typeof script.act): Promise<unknown> => {
    script.act = body;
    return simulation.settle(to.ask.act());
  };
  const notesAfter = async (ms: number): Promise<unknown> => {
    await simulation.advance(ms);
    return act((ctx) => ctx.state.notes);
  };
  const send = (notes: string[], from = 'from'): Promise<void> =>
    simulation.settle(senders.get(from).ask.send(notes));
  const pause = (ms: number): Promise<void> =>
    new Promise((resolve) => world.seat('a').runtime.after(ms, resolve));
  return { simulation, script, act, send, notesAfter, pause };
}

test('a stashed outbox message stays in the queue without blocking later messages, and takes effect exactly once', async () => {
  const { script, send, notesAfter } = await open();
  script.beforeNote = (ctx, note) =>
    note === 'work' && !ctx.state.notes.includes('ready') ? 'stash' : ctx.unstashAll();
  await send(['work']);
  expect(await notesAfter(20_000)).toEqual([]);
  await send(['ready']);
  expect(await notesAfter(20_000)).toEqual(['ready', 'work']);
});

test('unstashed outbox messages wait for the retry of an earlier one', async () => {
  const { simulation, script, send, act, notesAfter } = await open();
  let isOpen = false;
  let failures = 1;
  script.beforeNote = (_, note) => {
    if (isOpen && note === '2' && failures-- > 0) throw new Error('the service is down');
    return isOpen || 'stash';
  };
  await send(['1', '2', '3', '4']);
  await simulation.advance(500);
  isOpen = true;
  await act((ctx) => ctx.unstashAll());
  expect([await notesAfter(20_000), failures]).toEqual([['1', '2', '3', '4'], -1]);
});

test.each([
  ['the next message is already in the mailbox', ['work', 'open', 'later']],
  ["another sender's message comes between them", ['work', 'open', 'other', 'later']],
])("a sender's new messages wait for the retry of its unstashed one if %s", async (_, notes) => {
  const { script, send, notesAfter, pause } = await open();
  let failures = 1;
  script.beforeNote = async (ctx, note) => {
    if (note === 'first') await pause(1_000);
    if (note === 'open') ctx.unstashAll();
    if (note !== 'work') return undefined;
    if (!ctx.state.notes.includes('open')) return 'stash';
    await pause(100);
    if (failures-- > 0) throw new Error('the service is down');
    return undefined;
  };
  // While the receiver handles the first message, the others collect in its queue and are read as one page.
  for (const note of ['first', ...notes]) await send([note], note === 'other' ? 'other' : 'from');
  expect(await notesAfter(30_000)).toEqual(['first', ...notes.slice(1, -1), 'work', 'later']);
  expect(failures).toBe(-1);
});

test.each([120_000, 1_000])(
  'a stashed outbox message delays the deletion of an expired entity only for a minute (passivateAfterMs: %d)',
  async (passivateAfterMs) => {
    const { script, act, send, notesAfter } = await open(passivateAfterMs);
    script.beforeNote = (ctx) => ctx.state.notes.length > 0 && 'stash';
    await act((ctx) => {
      ctx.state.notes.push('opened');
      return save(ctx, { deleteAfterMs: 3_000 });
    });
    await send(['waiting']);
    expect(await notesAfter(30_000)).toEqual(['opened']);
    expect(await notesAfter(60_000)).toEqual(['waiting']);
  },
);
