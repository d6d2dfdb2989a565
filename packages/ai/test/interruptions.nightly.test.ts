// Tests answers that are stopped, interrupted by a deploy, or unable to continue.
import { convertToModelMessages, createUIMessageStream, streamText, tool, toUIMessageStream } from 'ai';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { seeds } from '../../testkit/test/seeds.ts';
import { durableModel } from '../src/index.ts';
import { inWorld, outline } from './chat-world.ts';
import { words } from './scripted-model.ts';

const alone = { standalone: true };
const text = (call: number, length: number) => words(call, length).join('');

test('a tool that finishes after Stop has its result in the transcript, and one that is aborted may have taken effect', () =>
  inWorld(alone, async ({ open, until, script, payments }) => {
    const tab = open();
    void tab.sendMessage({ text: '1 wait pay' });
    await until(() => payments.size === 1);
    await tab.stop();
    await tab.sendMessage({ text: '1' });
    expect(JSON.stringify(script.calls[1]?.prompt)).toMatch(/may have taken effect.*paid/);
  }));

test("a sub-agent's call is shown while it runs, and after Stop the model learns that it may have taken effect", () =>
  inWorld(alone, async ({ open, until, script, code }) => {
    code.answer = async (turn, model) => {
      const inner = { model: durableModel(turn.run, model, { name: 'inner' }), prompt: '50' };
      const delegate = tool({
        inputSchema: z.object({}),
        execute: () => streamText({ ...inner, onError() {} }).text,
      });
      const messages = await convertToModelMessages(turn.messages);
      return streamText({ model: turn.model(model), tools: { delegate }, messages, onError() {} });
    };
    const tab = open();
    void tab.sendMessage({ text: '1 delegate' });
    await until(() => script.calls.length === 2);
    await until(() => outline(tab.lastMessage).length === 2);
    expect(outline(tab.lastMessage)).toEqual([text(1, 1), 'input-available']);
    await tab.stop();
    await tab.sendMessage();
    expect(JSON.stringify(script.calls[2]?.prompt)).toContain('may have taken effect');
  }));

test("after Stop, the next prompt has neither empty text nor the provider's ids of the aborted response", () =>
  inWorld(alone, async ({ open, until, script }) => {
    const started = (id: string) =>
      ({ type: 'text-start', id, providerMetadata: { openai: { itemId: `item ${id}` } } }) as const;
    script.edit = (parts, call) => (call > 1 ? parts : parts.toSpliced(0, 1, started('1'), started('0')));
    const tab = open();
    void tab.sendMessage({ text: '100' });
    await until(() => outline(tab.lastMessage).includes(text(1, 2)));
    await tab.stop();
    await tab.sendMessage({ text: '1' });
    expect(script.calls[1]?.prompt[1]?.content).toEqual([{ type: 'text', text: text(1, 2) }]);
  }));

test('a user can ignore an approval and ask something else', () =>
  inWorld(alone, async ({ open, payments }) => {
    const tab = open();
    await tab.sendMessage({ text: '1 refund' });
    await tab.sendMessage({ text: '2' });
    expect([tab.error, outline(tab.lastMessage), payments.size]).toEqual([undefined, [text(2, 2)], 0]);
  }));

test('an answer that the deployed code cannot continue fails, and the chat accepts the next message', () =>
  inWorld(
    { ...alone, expectedErrors: [/stuck/, /an answer failed/] },
    async ({ open, until, cluster, code, payments }) => {
      const tab = open();
      void tab.sendMessage({ text: '9 pay' });
      await until(() => payments.size === 1);
      code.modelStepName = 'renamed';
      await cluster.crash();
      await until(() => tab.status === 'error');
      await tab.sendMessage({ text: '1' });
      expect(outline(tab.lastMessage)).toEqual([text(2, 1)]);
    },
  ));

test('a tool can return an object with toJSON, as it can without a workflow', () =>
  inWorld(alone, async ({ open, until, script }) => {
    void open().sendMessage({ text: '1 link' });
    await until(() => script.calls.length === 2);
    expect(JSON.stringify(script.calls[1]?.prompt)).toContain('{"url":"https://shop.test/"}');
  }));

test('a response of 64,000 tokens is stored whole, at the end of a long chat', () =>
  inWorld(alone, async ({ open, until, script, cluster }) => {
    const tab = open();
    for (let turn = 0; turn < 9; turn++) await tab.sendMessage({ text: '1', metadata: 'x'.repeat(54_000) });
    script.partsPerPause = 2_000;
    script.edit = (parts) => parts.map((part) => ('delta' in part ? { ...part, delta: 'word ' } : part));
    await tab.sendMessage({ text: '64000' });
    expect(tab.error).toBeUndefined();
    await cluster.crash();
    const reloaded = open();
    await until(() => outline(reloaded.lastMessage)[0] === 'word '.repeat(64_000));
    await reloaded.sendMessage({ text: '1' });
    expect(reloaded.error).toBeUndefined();
  }));

test.each(seeds({ first: 4, count: 10 }))(
  'seed %i: in a rolling deploy, no tab waits five seconds for its next word',
  (seed) =>
    inWorld({ seed }, async ({ open, ref, cluster, deploy, until, script }) => {
      script.pauseMs = 1_000;
      const tabs = ['a', 'b', 'c', 'd', 'e'].map((user) => open({}, ref(user)));
      for (const tab of tabs) void tab.sendMessage({ text: '28' });
      await until(() => tabs.every(({ frames }) => frames.length > 0));
      const pausesMs = Promise.all(
        tabs.map(async (tab) => {
          let longestMs = 0;
          while (tab.status === 'streaming') {
            const [count, sinceMs] = [tab.frames.length, cluster.now()];
            await until(() => tab.frames.length > count || tab.status !== 'streaming');
            longestMs = Math.max(longestMs, cluster.now() - sinceMs);
          }
          return longestMs;
        }),
      );
      for (const node of ['node-1', 'node-2', 'node-3']) {
        await deploy({ appVersion: '2', nodes: [node] });
        await cluster.sleep(10_000);
      }
      expect(Math.max(...(await pausesMs))).toBeLessThan(5_000);
      expect(script.calls.length).toBeGreaterThan(tabs.length);
      for (const [answer = ''] of tabs.map((tab) => outline(tab.lastMessage)))
        expect(answer).toBe(text(Number.parseInt(answer), 28));
    }),
);

test('with deployGapMs, a 30-second answer takes at most two model calls in a rolling deploy', () =>
  inWorld(
    { seed: 2, hosting: { deployGapMs: 60_000 } },
    async ({ open, ref, cluster, deploy, until, script }) => {
      script.pauseMs = 2_000;
      const users = ['a', 'b', 'c', 'd', 'e'];
      const answers = users.map((user) =>
        open({}, ref(user)).sendMessage({
          parts: ['13', `from ${user}`].map((text) => ({ type: 'text', text })),
        }),
      );
      await until(() => script.calls.length === users.length);
      for (const node of ['node-1', 'node-2', 'node-3']) {
        await deploy({ appVersion: '2', nodes: [node] });
        await cluster.sleep(10_000);
      }
      await Promise.all(answers);
      const counts = users.map(
        (user) => script.calls.filter(({ prompt }) => JSON.stringify(prompt).includes(`from ${user}`)).length,
      );
      expect(Math.max(...counts)).toBe(2);
    },
  ));

test("an application's own UI message stream keeps its data and metadata through a crash", () =>
  inWorld(alone, async ({ open, until, cluster, code, stored }) => {
    code.toAnswer = ({ stream }) =>
      createUIMessageStream({
        execute({ writer }) {
          writer.write({ type: 'data-source', data: 'manual' });
          writer.merge(toUIMessageStream({ stream, messageMetadata: ({ part }) => ({ last: part.type }) }));
        },
      });
    const tab = open();
    const sending = tab.sendMessage({ text: '6 pay' });
    await until(() => outline(tab.lastMessage)[2] === text(2, 3));
    await cluster.crash();
    await sending;
    const answer = (await stored()).messages[1];
    expect(outline(answer)).toEqual([text(1, 6), 'output-available', text(3, 6)]);
    expect([answer?.parts[0], answer?.metadata]).toEqual([
      { type: 'data-source', data: 'manual' },
      { last: 'finish' },
    ]);
  }));

test('a chat that is deleted in mid-answer stays empty, and can be used again', () =>
  inWorld(alone, async ({ open, until, cluster, stored }) => {
    const tab = open();
    void tab.sendMessage({ text: '20' });
    await until(() => tab.messages.length === 2);
    await cluster.app.delete('ada/one');
    await cluster.sleep(10_000);
    expect([(await stored()).messages, tab.messages]).toEqual([[], []]);
    await tab.sendMessage({ text: '1' });
    expect(tab.outlines).toEqual([['1'], [text(2, 1)]]);
  }));

test('a tool that returns after its chat was deleted stores nothing', () =>
  inWorld({ ...alone, expectedErrors: [/a step failed/] }, async ({ open, until, cluster, code }) => {
    let finish: ((output: string) => void) | undefined;
    const slow = tool({
      inputSchema: z.object({}),
      execute: () => new Promise((resolve) => (finish = resolve)),
    });
    code.answer = (turn, model) =>
      streamText({
        model: turn.model(model),
        tools: turn.tools({ slow }, { timeoutMs: 5_000 }),
        prompt: '1 slow',
      });
    void open().sendMessage({ text: '1' });
    await until(() => finish);
    await cluster.app.delete('ada/one');
    await cluster.sleep(150_000);
    finish?.('x'.repeat(100_000));
    await cluster.sleep(1_000);
    expect(cluster.storedBytes()).toBeLessThan(50_000);
  }));

test('a tab that opens late in a long answer catches up without rendering each earlier word', () =>
  inWorld(alone, async ({ open, until, script }) => {
    script.pauseMs = 100;
    const tab = open();
    void tab.sendMessage({ text: '1000' });
    const hasWord = (one: typeof tab) => outline(one.lastMessage)[0]?.includes('1.300 ');
    await until(() => hasWord(tab));
    const late = open();
    await until(() => hasWord(late));
    expect(late.frames.length).toBeLessThan(20);
    await late.stop();
  }));

test("a second tab shows one message while an answer continues after the page's tool", () =>
  inWorld(alone, async ({ open, until }) => {
    const [tab, other] = [open(), open()];
    await tab.sendMessage({ text: '6 locate' });
    await tab.addToolOutput({ tool: 'locate', toolCallId: 'call-1-0', output: 'Oslo' });
    void tab.sendMessage();
    await until(() => outline(other.lastMessage).at(-1) === text(2, 1));
    // `useChat({ resume: true })` does this when it mounts.
    void other.resumeStream();
    await until(() => outline(other.lastMessage).at(-1) === text(2, 3));
    expect(other.outlines).toEqual([['6 locate'], [text(1, 6), 'output-available', text(2, 3)]]);
  }));

test('after Stop, a tool call whose input was still arriving is not stored, and its response keeps only its text', () =>
  inWorld(alone, async ({ open, until, script, stored }) => {
    const delta = { type: 'tool-input-delta', id: 'call', delta: ' ' } as const;
    script.edit = (parts) => [
      { type: 'text-start', id: '0', providerMetadata: { openai: { itemId: 'item' } } },
      ...parts.slice(1, -1),
      { type: 'tool-input-start', id: 'call', toolName: 'pay' },
      ...Array.from({ length: 100 }, () => delta),
    ];
    const tab = open();
    void tab.sendMessage({ text: '1' });
    await until(() => outline(tab.lastMessage).includes('input-streaming'));
    await tab.stop();
    expect((await stored()).messages[1]?.parts).toEqual([
      { type: 'step-start' },
      { type: 'text', text: text(1, 1), state: 'done' },
    ]);
  }));
