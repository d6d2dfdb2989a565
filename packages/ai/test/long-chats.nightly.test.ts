// Tests chats that have outgrown their state, and the application's changes to them.
import { memoryStateStore, type StateStore } from '@actor/core';
import type { UIMessage } from 'ai';
import { expect, test } from 'vitest';
import type { Chats } from '../src/index.ts';
import { inWorld, outline } from './chat-world.ts';

const alone = { standalone: true };
const idOf = (number: number) => `m${String(number).padStart(4, '0')}`;
const idsOf = (messages: readonly UIMessage[]) => messages.map(({ id }) => id);
const range = (from: number, before: number) =>
  Array.from({ length: before - from }, (_, at) => idOf(from + at));

/** Imports messages of 10 kB each. */
async function fill(chats: Chats, count: number, id = 'ada/one'): Promise<void> {
  for (let from = 0; from < count; from += 20)
    await chats.get(id).ask.append(
      range(from, from + 20).map((id, at) => ({
        id,
        role: at % 2 === 0 ? 'user' : 'assistant',
        parts: [{ type: 'text', text: '1' }],
        metadata: 'x'.repeat(10_000),
      })),
    );
}

/** Counts the calls of an object's methods, at any depth, and the bytes that they take and return. */
function counted<T extends object>(target: T, count: (taken: number, returned: number) => void): T {
  const bytesOf = (value: unknown): number => {
    if (value instanceof Uint8Array) return value.length;
    const isPlain = Array.isArray(value) || Object.getPrototypeOf(value ?? 0) === Object.prototype;
    // `replaces` only lets a store compute a patch.
    const entries = isPlain ? Object.entries(value as object).filter(([name]) => name !== 'replaces') : [];
    return entries.reduce((sum, [, one]) => sum + bytesOf(one), 0);
  };
  return new Proxy(target, {
    get(_, name) {
      const member: unknown = Reflect.get(target, name);
      if (name === 'items') return counted(member as object, count);
      if (typeof member !== 'function') return member;
      if (!['load', 'read', 'save', 'append', 'delete', 'get', 'range'].includes(String(name)))
        return member.bind(target);
      return async (...args: unknown[]) => {
        const result: unknown = await member.apply(target, args);
        count(bytesOf(args), bytesOf(result));
        return result;
      };
    },
  });
}

async function costOfTurns(messageCount: number) {
  const cost = { calls: 0, writtenBytes: 0, readBytes: 0 };
  const count = (taken: number, returned: number): void => {
    cost.calls += 1;
    cost.writtenBytes += taken;
    cost.readBytes += returned;
  };
  const memory = Object.assign(memoryStateStore()(), { stop: async () => {} });
  const store = (): StateStore => counted(memory, count);
  await inWorld(
    { ...alone, hosting: { store, stateLoss: 'accepted' } },
    async ({ open, cluster, script }) => {
      await fill(cluster.app, messageCount);
      // The first turn also loads the chat.
      await cluster.crash();
      await cluster.skip(3_600_000);
      Object.assign(cost, { calls: 0, writtenBytes: 0, readBytes: 0 });
      const tab = open();
      // These turns move messages into the collection.
      for (let turn = 0; turn < 3; turn++) await tab.sendMessage({ text: '1', metadata: 'x'.repeat(50_000) });
      await tab.dispose();
      expect([tab.error, script.calls.length]).toEqual([undefined, 3]);
    },
  );
  return cost;
}

test('in a chat of 2,000 messages and 20 MB, turns read and write no more than in one of 200', async () => {
  const [short, long] = [await costOfTurns(200), await costOfTurns(2_000)];
  expect(short.readBytes).toBeGreaterThan(400_000);
  expect(long.calls).toBeLessThanOrEqual(short.calls);
  // Positions and counters have more digits.
  expect(long.writtenBytes).toBeLessThan(short.writtenBytes + 1_000);
  expect(long.readBytes).toBeLessThan(short.readBytes + 1_000);
});

test('a page loads older messages on demand, and keeps them while the chat grows', () =>
  inWorld(alone, async ({ open, cluster, until, script }) => {
    await fill(cluster.app, 100);
    const tab = open();
    await until(() => tab.hasOlder);
    const first = tab.messages[0]?.id;
    for (let turn = 0; turn < 3; turn++) await tab.sendMessage({ text: '1', metadata: 'x'.repeat(50_000) });
    await cluster.sleep(500);
    expect(tab.messages[0]?.id).toBe(first);
    while (tab.hasOlder) await tab.loadOlder();
    expect([idsOf(tab.messages.slice(0, -6)), tab.messages.length]).toEqual([range(0, 100), 106]);
    for (const { prompt } of script.calls)
      expect([prompt[0]?.role, prompt.length < 50]).toEqual(['user', true]);
  }));

test('a page removes and edits older messages, but never those that it has not loaded', () =>
  inWorld(alone, async ({ open, cluster, until, script }) => {
    await fill(cluster.app, 100);
    const readAll = async () => {
      const reader = open();
      await until(() => reader.messages.length > 0);
      while (reader.hasOlder) await reader.loadOlder();
      await reader.dispose();
      return idsOf(reader.messages);
    };
    const tab = open();
    await until(() => tab.hasOlder);
    tab.messages = [];
    await tab.sendMessage({ text: '1' });
    expect(tab.error?.message).toContain('has older messages');

    while (tab.hasOlder) await tab.loadOlder();
    tab.messages = tab.messages.filter(({ id }) => id !== idOf(3));
    await tab.sendMessage({ text: '1' });
    expect((await readAll()).slice(0, -2)).toEqual([...range(0, 3), ...range(4, 100)]);
    expect(tab.messages).toHaveLength(101);

    await tab.sendMessage({ text: '2', messageId: idOf(30) });
    expect((await readAll()).slice(0, -1)).toEqual([...range(0, 3), ...range(4, 31)]);
    expect([script.calls.at(-1)?.prompt.length, outline(tab.messages.at(-2))]).toEqual([30, ['2']]);
  }));

test('neither an import nor a page stores the id of an older message again', () =>
  inWorld(alone, async ({ cluster, until, stored }) => {
    await fill(cluster.app, 100);
    await expect(fill(cluster.app, 20)).rejects.toThrow('mismatch');
    const { ask } = cluster.app.get('ada/one');
    const question = (id: string): UIMessage => ({ id, role: 'user', parts: [{ type: 'text', text: '1' }] });
    await expect(ask.send({ message: question(idOf(0)) })).rejects.toThrow('mismatch');
    await expect(ask.trim({ keepFrom: idOf(2), summary: question(idOf(30)) })).rejects.toThrow('mismatch');
    await ask.send({ unsent: [question(idOf(0))], message: question('new') });
    await until(async () => !(await stored()).isAnswering);
    expect(idsOf((await stored()).messages).slice(-3, -1)).toEqual([idOf(99), 'new']);
  }));

test('the application trims a chat, and the model gets its summary', () =>
  inWorld(alone, async ({ open, cluster, until, script }) => {
    await fill(cluster.app, 100);
    const [tab, { ask }] = [open(), cluster.app.get('ada/one')];
    await until(() => tab.hasOlder);
    await expect(ask.trim({ keepFrom: 'unknown' })).rejects.toThrow('mismatch');
    await expect(ask.append(tab.messages.slice(-1))).rejects.toThrow('mismatch');
    while (tab.hasOlder) await tab.loadOlder();
    await ask.trim({ keepFrom: idOf(25) });
    await until(() => tab.hasOlder);
    while (tab.hasOlder) await tab.loadOlder();
    expect(idsOf(tab.messages)).toEqual(range(25, 100));

    const summary: UIMessage = { id: 'summary', role: 'user', parts: [{ type: 'text', text: 'So far' }] };
    await ask.trim({ keepFrom: idOf(98), summary });
    await until(() => tab.messages.length === 3);
    expect([tab.hasOlder, cluster.storedBytes() < 50_000]).toEqual([false, true]);
    const sending = tab.sendMessage({ text: '9' });
    await until(() => script.calls.length === 1);
    await expect(ask.trim({ keepFrom: idOf(99) })).rejects.toThrow('busy');
    await sending;
    expect(script.calls[0]?.prompt[0]?.content).toEqual(summary.parts);
  }));

test("the application lists a user's chats, newest first, and a page can't append or trim", () =>
  inWorld(alone, async ({ open, ref, cluster }) => {
    for (const [user, key] of [
      ['a/b', 'one'],
      ['a', 'b/two'],
      ['a/b', 'three'],
    ])
      await open({}, ref(user, key)).sendMessage({ text: '1' });
    const { items } = await cluster.app.find({
      where: { user: 'a/b' },
      orderBy: 'updatedMs',
      descending: true,
    });
    expect(items.map(({ id }) => id)).toEqual(['a%2Fb/three', 'a%2Fb/one']);
    for (const change of [() => ref().ask.append([]), () => ref().ask.trim({ keepFrom: 'a' })])
      await expect(change()).rejects.toMatchObject({ code: 'ACTOR_UNKNOWN_MESSAGE' });
  }));
