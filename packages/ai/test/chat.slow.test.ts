import type { ClusterManager } from '@actor/cluster';
import { live } from '@actor/client/live';
import {
  ActorError,
  ask,
  durable,
  protocol,
  reliable,
  type StateStoreFactory,
  withHeaders,
} from '@actor/core';
import { testCluster } from '@actor/testkit';
import {
  APICallError,
  lastAssistantMessageIsCompleteWithApprovalResponses,
  lastAssistantMessageIsCompleteWithToolCalls,
  isToolUIPart,
  type UIMessage,
} from 'ai';
import { expect, test } from 'vitest';
import { inWorld, outline, supportApp } from './chat-world.ts';
import { words } from './scripted-model.ts';

const alone = { standalone: true };
const text = (call: number, length: number) => words(call, length).join('');
const question = (id: string, ...texts: string[]): UIMessage => ({
  id,
  role: 'user',
  parts: texts.map((text) => ({ type: 'text', text })),
});

test('a reloaded tab and a second tab continue the same answer, whose text only grows', () =>
  inWorld(alone, async ({ open, until, script }) => {
    const [first, second] = [open(), open()];
    await first.sendMessage({ text: '1' });
    void first.sendMessage({ text: '6 pay' });
    await until(() => outline(first.lastMessage)[0] === text(2, 2));
    await first.dispose();
    const reloaded = open();
    await until(() => outline(reloaded.lastMessage)[0] === text(2, 4));
    await until(() => reloaded.status === 'ready' && second.status === 'ready');
    expect(reloaded.outlines).toEqual([
      ['1'],
      [text(1, 1)],
      ['6 pay'],
      [text(2, 6), 'output-available', text(3, 6)],
    ]);
    expect(second.outlines).toEqual(reloaded.outlines);
    const lengths = reloaded.frames.map((frame) => frame.join('').length);
    expect(lengths).toEqual(lengths.toSorted((a, b) => a - b));
    expect(second.frames).toContainEqual([text(2, 6), 'output-available', text(3, 2)]);
    expect(script.calls.map(({ prompt }) => prompt.length)).toEqual([1, 3, 5]);
  }));

test('a model call that a crash repeats replaces its partial text, and keeps the earlier steps', () =>
  inWorld(alone, async ({ open, until, cluster, payments }) => {
    const tab = open();
    const sending = tab.sendMessage({ text: '6 pay' });
    await until(() => outline(tab.lastMessage)[2] === text(2, 3));
    await cluster.crash();
    await sending;
    expect(tab.frames).toContainEqual([text(1, 6), 'output-available', text(3, 1)]);
    expect(tab.frames.at(-1)).toEqual([text(1, 6), 'output-available', text(3, 6)]);
    expect([tab.error, payments.size]).toEqual([undefined, 1]);
  }));

test('a tab continues from its position after the handler of its stream has failed', () =>
  inWorld(alone, async ({ open, ref }) => {
    const to = ref();
    const { stream } = to;
    async function* follow(...args: Parameters<typeof stream.follow>) {
      for await (const item of stream.follow(...args)) {
        yield item;
        if (item.count === 3) throw new ActorError('ACTOR_REMOTE', 'The feed could not be reopened.');
      }
    }
    const tab = open({}, Object.assign(to, { stream: { follow } }));
    await tab.sendMessage({ text: '6' });
    expect([tab.error, tab.frames.at(-1)]).toEqual([undefined, [text(1, 6)]]);
  }));

test('Stop aborts the model and keeps the text, and the next question can follow at once', () =>
  inWorld(alone, async ({ open, until, script, stored, ref }) => {
    const tab = open();
    void tab.sendMessage({ text: '100' });
    await until(() => outline(tab.lastMessage)[0] === text(1, 2));
    const { revision } = await stored();
    void tab.stop();
    await until(() => tab.status === 'ready');
    const sending = tab.sendMessage({ text: '3' });
    await until(() => script.calls.length === 2);
    expect(script.calls[0]?.abortSignal?.aborted).toBe(true);
    await ref().ask.stop(revision);
    await sending;
    expect((await stored()).messages.map(outline)).toEqual([['100'], [text(1, 2)], ['3'], [text(2, 3)]]);
  }));

test('after Stop in another tab, the model learns which tool has finished, and which may have', () =>
  inWorld(alone, async ({ open, until, script }) => {
    const [tab, other] = [
      open({ sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithToolCalls }),
      open(),
    ];
    const sending = tab.sendMessage({ text: '1 pay wait' });
    await until(() => outline(other.lastMessage).includes('output-available'));
    await Promise.all([other.stop(), sending]);
    expect([tab.error, script.calls.length]).toEqual([undefined, 1]);
    await tab.sendMessage({ text: '1' });
    expect(JSON.stringify(script.calls[1]?.prompt)).toMatch(/paid.*may have taken effect/);
  }));

test('an approval survives a crash, takes effect once, and continues the same message in every tab', () =>
  inWorld(alone, async ({ open, until, cluster, payments, ref }) => {
    const first = open();
    await first.sendMessage({ text: '2 refund refund' });
    await cluster.crash();
    const tab = open({ sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithApprovalResponses });
    await until(() => tab.messages.length === 2);
    const calls = tab.lastMessage?.parts.filter(isToolUIPart) ?? [];
    const respond = (response: object) =>
      ref().ask.send({ responses: calls.map(({ toolCallId }) => ({ toolCallId, ...response }) as never) });
    await expect(respond({ state: 'output-available', output: 'paid' })).rejects.toThrow('mismatch');
    expect(payments.size).toBe(0);
    for (const [index, { approval }] of calls.entries())
      await tab.addToolApprovalResponse({ id: approval?.id ?? '', approved: index === 0 });
    await until(() =>
      [first, tab].every((one) => one.status === 'ready' && outline(one.lastMessage).length === 4),
    );
    for (const one of [first, tab])
      expect(one.outlines.slice(1)).toEqual([[text(1, 2), 'output-available', 'output-denied', text(2, 2)]]);
    await expect(respond({ state: 'approval-responded', approved: true })).rejects.toThrow('mismatch');
    expect([...payments.values()]).toEqual(['call-1-0']);
  }));

test('the output of a tool that runs in the page reaches the model', () =>
  inWorld(alone, async ({ open, script }) => {
    const tab = open({
      sendAutomaticallyWhen: lastAssistantMessageIsCompleteWithToolCalls,
      onToolCall: ({ toolCall: { toolCallId } }): void =>
        void tab.addToolOutput({ tool: 'locate', toolCallId, output: 'Oslo' }),
    });
    await tab.sendMessage({ text: '1 locate' });
    expect(tab.outlines).toEqual([['1 locate'], [text(1, 1), 'output-available', text(2, 1)]]);
    expect(JSON.stringify(script.calls[1]?.prompt)).toContain('Oslo');
  }));

test("a provider's error is retried after its delay, or hidden from the user, who can regenerate or edit", () =>
  inWorld(
    { ...alone, expectedErrors: [/AI_APICallError/, /an answer failed/] },
    async ({ open, script, stored, cluster }) => {
      const errorOf = (statusCode: number) =>
        new APICallError({
          message: 'secret',
          url: '',
          requestBodyValues: {},
          statusCode,
          responseHeaders: { 'retry-after': '20' },
        });
      script.edit = (parts, call) =>
        call > 2 ? parts : parts.with(2, { type: 'error', error: errorOf(call === 1 ? 429 : 401) });
      const [tab, startMs] = [open(), cluster.now()];
      await tab.sendMessage({ text: '3' });
      expect(cluster.now() - startMs).toBeGreaterThan(20_000);
      expect([tab.error?.message, outline(tab.lastMessage)]).toEqual([
        'The answer failed. Try again.',
        [text(2, 1)],
      ]);
      await tab.regenerate();
      expect((await stored()).messages.map(outline)).toEqual([['3'], [text(3, 3)]]);
      await tab.sendMessage({ text: '1', messageId: tab.messages[0]?.id ?? '' });
      expect((await stored()).messages.map(outline)).toEqual([['1'], [text(4, 1)]]);
    },
  ));

test('the answer gets the user and the body, and the page gets its FinalError', () =>
  inWorld(alone, async ({ open }) => {
    const tab = open();
    await tab.sendMessage({ text: '1' }, { body: { a: 1 } });
    expect(tab.error?.message).toBe('ada sent {"a":1}');
  }));

test('an answer that a handler starts does not belong to the user who called that handler', () => {
  const host = (cluster: ClusterManager, store: StateStoreFactory) => {
    const { Support, app } = supportApp();
    const chats = app(cluster, store);
    const desk = durable(protocol('desk', { open: ask() }), {
      on: {
        async open(ctx) {
          await reliable(ctx.entities(Support).get('ada/one')).ask.send(
            { message: question('a', '1') },
            { key: 'a' },
          );
        },
      },
    });
    return { chats, desk: cluster.entities(desk).get('d') };
  };
  return testCluster({ ...alone, host }, async ({ app: { chats, desk }, sleep }) => {
    await withHeaders(desk, { subject: 'clerk' }).ask.open();
    await sleep(5_000);
    expect((await chats.runs.find()).items).toMatchObject([{ startedBy: null }]);
  });
});

test("a user can't reach another user's chat, or write anything but a user's message", () =>
  inWorld(alone, async ({ open, ref, script, until }) => {
    const own = ref('ada', 'x/one');
    const revision = await own.ask.send({ message: question('a', '9') });
    await expect(own.ask.send({ message: question('b', '1') })).rejects.toThrow('busy');
    for (const other of [ref('bob', 'x/one'), ref('bob', 'ada/x/one'), ref('ada/x', 'one')]) {
      expect((await live(other).transcript().get()).messages).toEqual([]);
      await other.ask.stop(revision);
      for await (const item of other.stream.follow({ revision })) expect(item).toBeUndefined();
    }
    const tab = open({}, own);
    await until(() => outline(tab.lastMessage)[0] === text(1, 9));
    const file = { type: 'file', mediaType: 'image/png', url: 'https://shop.test/a.png' } as const;
    for (const change of [{ role: 'system' as const }, { role: 'assistant' as const }, { parts: [file] }])
      await expect(ref().ask.send({ message: { ...question('c', '1'), ...change } })).rejects.toMatchObject({
        code: 'ACTOR_PAYLOAD_INVALID',
      });
    expect(script.calls).toHaveLength(1);
    const guest = open({}, ref('ada', 'x'.repeat(300)));
    await until(() => guest.status === 'error');
  }));

test('the model gets all of a long chat, and what is too large fails with its cause', () =>
  inWorld(alone, async ({ open, cluster, script, stored, until }) => {
    const long = '😀'.repeat(100_000);
    const send = (id: string) =>
      cluster.app.get('ada/one').ask.send({ message: question(id, '1 dump', long) });
    await send('a');
    await until(async () => (await cluster.sleep(1_000), !(await stored()).isAnswering));
    expect(JSON.stringify(script.calls[0]?.prompt).includes(long)).toBe(true);
    expect(JSON.stringify(script.calls[1]?.prompt.at(-1))).toMatch(
      /has run, but its result is larger than 400000 bytes: it has \d{6}/,
    );
    const larger = { message: question('b', long, long) };
    await expect(cluster.app.get('ada/one').ask.send(larger)).rejects.toThrow('full');
    script.edit = (parts) => parts.with(1, { type: 'text-delta', id: '0', delta: long });
    const tab = open();
    await tab.sendMessage({ text: '1' });
    expect(tab.error?.message).toBe('The answer is larger than 400000 bytes.');
  }));

test('an expired chat leaves no messages or runs, and its id can be used again', () =>
  inWorld(alone, async ({ open, cluster, until }) => {
    const tab = open();
    await tab.sendMessage({ text: '1' });
    await cluster.skip(86_400_000);
    await until(() => tab.messages.length === 0);
    expect(await cluster.app.runs.count()).toBe(0);
    await tab.sendMessage({ text: '2' });
    expect(tab.outlines).toEqual([['2'], [text(2, 2)]]);
  }));

test("an inspect function for the runs also hides the chat's messages from the console", () =>
  testCluster(
    { ...alone, host: (node, store) => (supportApp({ inspect: () => ({}) }).app(node, store), node) },
    async ({ app: node }) => {
      for (const kind of ['support', 'support-feed'])
        expect(await node.askConsole('kind', { kind })).toMatchObject({ shows: 'nothing' });
    },
  ));
