// A turn's run refers to the messages of its chat, and each replay gets the same ones.
import { defineApp, type FindableEntities } from '@actor/cluster';
import {
  live,
  memoryStateStore,
  type Protocol,
  protocol,
  type StateStore,
  type StateStoreFactory,
} from '@actor/core';
import { type TestCluster, testCluster } from '@actor/testkit';
import type { AppWorkflowsOptions } from '@actor/workflow';
import { createUIMessageStream } from 'ai';
import { beforeEach, expect, test } from 'vitest';
import { chat, type Chats, type StoredMessage } from '../src/index.ts';

/** The messages that each execution of an answer's function has received. */
let seen: StoredMessage[][];
let undone: number;
beforeEach(() => void ([seen, undone] = [[], 0]));

const Support = chat('support', async ({ run, messages, body }) => {
  seen.push(messages);
  await run.step('reserve', () => {}, { undo: () => void (undone += 1) });
  if (body === 'wait') await run.sleep('wait', 1_800_000);
  return createUIMessageStream({
    execute: ({ writer }) => writer.write({ type: 'data-answer', data: 'x'.repeat(2_000) }),
  });
});

const messageOf = (id: string, role: 'user' | 'assistant', length = 500): StoredMessage => ({
  id,
  role,
  parts: [{ type: 'text', text: `"${id}" `.padEnd(length, 'ü') }],
});

function controlsOf(sim: TestCluster<{ chats: Chats; feeds: FindableEntities<Protocol> }>) {
  const ref = () => sim.app.chats.get('ada/one');
  const transcript = () => live(ref()).transcript().get({ timeoutMs: 60_000 });
  async function send(id: string, body?: string, length?: number) {
    const { revision } = await transcript();
    const answer = await ref().ask.send({ message: messageOf(id, 'user', length), body, seen: revision });
    await sim.sleep(2_000);
    return { id: `ada/one/${answer}`, messages: seen.at(-1) };
  }
  const fill = (count: number) =>
    ref().ask.append(
      Array.from({ length: count }, (_, at) => messageOf(`m${at}`, at % 2 ? 'assistant' : 'user')),
    );
  return { sim, ref, transcript, send, fill };
}

function withChat(
  body: (controls: ReturnType<typeof controlsOf>) => Promise<void>,
  { standalone = false, ...hosting }: AppWorkflowsOptions & { standalone?: boolean } = {},
) {
  const host = defineApp((cluster) => ({
    chats: Support.host(cluster, undefined, hosting),
    feeds: cluster.entities<Protocol>(protocol('support-feed', {})),
  }));
  return testCluster({ host, nodes: 1, standalone }, (sim) => body(controlsOf(sim)));
}

/** Returns the bytes that one turn writes outside its chat, which has 200 kB. */
async function bytesOfTurn(options?: Parameters<typeof withChat>[1]): Promise<number> {
  let bytes = 0;
  const memory = memoryStateStore();
  const store: StateStoreFactory = (context) => {
    const inner: StateStore = memory(context);
    for (const name of ['save', 'append'] as const) {
      const write = inner[name].bind(inner);
      inner[name] = (key, value, ...rest) => {
        if (!key.startsWith('support/')) bytes += value.length;
        return write(key, value, ...rest);
      };
    }
    return inner;
  };
  await withChat(
    async ({ fill, send, transcript }) => {
      await fill(200);
      bytes = 0;
      await send('question');
      expect((await transcript()).messages).toHaveLength(202);
    },
    { ...options, store, stateLoss: 'accepted' },
  );
  return bytes;
}

test('a turn stores no copy of the earlier messages', async () => {
  expect(await bytesOfTurn()).toBeLessThan(20_000);
});

test.each([
  ['the cluster has no consensus', { standalone: true }],
  ['it is retained for longer than a feed', { keepMs: Infinity }],
])('a run has its own copy if %s', async (_, options) => {
  expect(await bytesOfTurn(options)).toBeGreaterThan(200_000);
});

test('an answer continues with the same messages after a crash', () =>
  withChat(async ({ sim, fill, send, transcript }) => {
    await fill(20);
    const { messages } = await send('question', 'wait');
    await sim.crash();
    await sim.skip(1_900_000);
    expect([messages?.length, seen.length > 1, seen.at(-1)]).toEqual([21, true, messages]);
    expect(await transcript()).toMatchObject({ isAnswering: false, messages: { length: 22 } });
  }));

test('the history of each retained run has its messages, however the chat has changed', () =>
  withChat(async ({ sim, ref, fill, send, transcript }) => {
    await fill(470);
    const turns = [await send('first'), await send('second')];
    // The end of this answer moves messages into the collection.
    const room = 499_000 - Buffer.byteLength(JSON.stringify((await transcript()).messages));
    turns.push(await send('large', undefined, Math.floor(room / 2)));
    expect((await transcript()).before).toBeGreaterThan(0);
    turns.push(await send('fourth'), await send('second'), await send('fifth'));
    await ref().ask.trim({ keepFrom: 'fifth', summary: messageOf('summary', 'user') });
    turns.push(await send('sixth'));
    await sim.crash();
    for (const { id, messages } of turns) {
      const history = await sim.app.chats.runs.get(id).history();
      seen = [];
      expect(await Support.fits(history)).toEqual({ ok: true });
      expect(seen).toEqual([messages]);
    }
    await sim.skip(900_000);
    expect(await sim.app.feeds.count()).toBe(0);
  }));

test('the deletion of a chat undoes an answer that is not in memory, and leaves no copy', () =>
  withChat(async ({ sim, fill, send }) => {
    await fill(20);
    const { messages } = await send('question', 'wait');
    await sim.crash();
    seen = [];
    await sim.app.chats.delete('ada/one');
    expect([undone, seen]).toEqual([1, [messages]]);
    expect([await sim.app.feeds.count(), await sim.app.chats.runs.count()]).toEqual([0, 0]);
  }));

test('a replay fails instead of getting other messages if the copy is lost', () =>
  withChat(async ({ sim, ref, fill, send }) => {
    await fill(20);
    const { id } = await send('question');
    await ref().ask.trim({ keepFrom: 'm2' });
    for (const feed of (await sim.app.feeds.find({})).items) await sim.app.feeds.delete(feed.id);
    await sim.crash();
    const fit = await Support.fits(await sim.app.chats.runs.get(id).history());
    expect([fit, seen.length]).toMatchObject([{ ok: false, why: expect.stringContaining('are gone') }, 1]);
  }));
