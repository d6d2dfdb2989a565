// Tests collection items and outbox messages that were stored by another version of the application.

import { ask, type Collection, collection, durable, protocol, type StandardSchema, tell } from '@actor/core';
import { expect, test } from 'vitest';
import { World } from '../world.ts';
import { observedStore } from './bank.ts';

const Room = protocol('room', {
  post: ask<unknown, string>(),
  get: ask<string, unknown>(),
  all: ask<void, unknown[]>(),
});

const First = collection<string>('lines');
const Second = collection<{ text: string }>('lines', { version: 2, migrate: (text: string) => ({ text }) });
const Third = collection<{ words: string[] }>('lines', {
  version: 3,
  migrate: (old: string | { text: string }, version) => ({
    words: [typeof old === 'string' ? old : old.text, `from ${version}`],
  }),
});

/** Starts a room. Each call of the returned function plays an application version with that declaration. */
async function openRoom() {
  const world = new World();
  let lines: Collection<unknown> = First;
  const room = durable(Room, {
    on: {
      post: (ctx, line) => ctx.collection(lines).append(line),
      get: async (ctx, key) => ctx.collection(lines).get(key),
      all: async (ctx) => (await ctx.collection(lines).range()).items.map(({ value }) => value),
    },
  });
  const cluster = await world.start('a', { joinAddresses: [] });
  const lobby = cluster
    .entities(room, { store: observedStore().factory, stateLoss: 'accepted' })
    .get('lobby');
  return (declared: Collection<unknown>) => {
    lines = declared;
    return {
      post: (line: unknown) => world.simulation.settle(lobby.ask.post(line)),
      get: (key: string) => world.simulation.settle(lobby.ask.get(key)),
      all: () => world.simulation.settle(lobby.ask.all()),
    };
  };
}

test('get() and range() migrate the items of earlier versions, and leave current items unchanged', async () => {
  const deploy = await openRoom();
  const key = await deploy(First).post('a');
  await deploy(Second).post({ text: 'b' });
  expect(await deploy(Second).get(key)).toEqual({ text: 'a' });
  await deploy(Third).post({ words: ['c'] });
  expect(await deploy(Third).all()).toEqual([
    { words: ['a', 'from 1'] },
    { words: ['b', 'from 2'] },
    { words: ['c'] },
  ]);
});

test('after a rollback, reading an item of the newer version fails, and the older items stay readable', async () => {
  const deploy = await openRoom();
  const older = await deploy(First).post('a');
  const newer = await deploy(Second).post({ text: 'b' });
  await deploy(Second).all();
  const why = `The item "${newer}" of the collection "lines" was stored as version 2`;
  await expect(deploy(First).get(newer)).rejects.toThrow(why);
  await expect(deploy(First).all()).rejects.toThrow(why);
  expect(await deploy(First).get(older)).toBe('a');
});

test.each([
  ['throws', () => JSON.parse('{') as unknown],
  ['returns nothing', () => undefined],
])('if migrate %s, the read fails with an error that names the item', async (_, migrate) => {
  const deploy = await openRoom();
  const key = await deploy(First).post('a');
  await expect(deploy(collection('lines', { version: 2, migrate })).get(key)).rejects.toThrow(
    `The item "${key}" of the collection "lines" can't be migrated from version 1`,
  );
});

test('collection() rejects a version without migrate, migrate without a version, and an invalid version', () => {
  expect(() => collection('lines', { version: 2 })).toThrow('migrate');
  expect(() => collection('lines', { migrate: String })).toThrow('version');
  expect(() => collection('lines', { version: 1.5, migrate: String })).toThrow('version');
  expect(() => collection('lines', { versoin: 2 } as never)).toThrow('versoin is not an option');
  // @ts-expect-error migrate must return the item type
  collection<number>('lines', { version: 2, migrate: String });
});

test('the schema of the receiver converts the payload of a message that an earlier version has queued', async () => {
  const Line: StandardSchema<{ text: string }> = {
    '~standard': {
      version: 1,
      vendor: 'test',
      validate: (value) => ({ value: typeof value === 'string' ? { text: value } : (value as never) }),
    },
  };
  const Sender = protocol('sender', { send: ask() });
  const OldLog = protocol('log', { add: tell<string>() });
  const sender = durable(Sender, { on: { send: (ctx) => ctx.outbox(OldLog, '1').tell.add('a') } });
  const world = new World();
  const cluster = await world.start('a', { joinAddresses: [] });
  const options = { store: observedStore().factory, stateLoss: 'accepted' } as const;
  await world.simulation.settle(cluster.entities(sender, options).get('1').ask.send());
  const received: unknown[] = [];
  const NewLog = protocol('log', { add: tell(Line) });
  cluster.entities(durable(NewLog, { on: { add: (_, line) => void received.push(line) } }), options);
  await world.simulation.advance(10_000);
  expect(received).toEqual([{ text: 'a' }]);
});
