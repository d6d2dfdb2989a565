// Tests the agent on a simulated cluster.
import type { ChatRequest } from '@actor/ai';
import { live, reliable, withHeaders } from '@actor/core';
import { sleepOn, type TestCluster, testCluster, type TestClusterOptions } from '@actor/testkit';
import { isToolUIPart } from 'ai';
import { expect, test } from 'vitest';
import { app } from '../src/app.ts';
import { mockModel } from '../src/mock-model.ts';

type App = ReturnType<typeof app>;

function fakes(wordMs = 100, onWord = () => {}) {
  const models: ReturnType<typeof mockModel>[] = [];
  const effects = new Map<string, object>();
  const host: TestClusterOptions<App>['host'] = (cluster, store) => {
    const model = mockModel(() => sleepOn(cluster, wordMs).then(onWord));
    models.push(model);
    const callService = (_: string, input: object, key: string) => (
      effects.set(key, input),
      sleepOn(cluster, 2_000).then(() => 'ok')
    );
    return app(cluster, store, { model, callService });
  };
  return { host, effects, modelCalls: () => models.flatMap(({ doStreamCalls }) => doStreamCalls) };
}

function open(cluster: TestCluster<App>, id = 'first', subject = 'ada') {
  const send = (request: ChatRequest) =>
    reliable(withHeaders(cluster.app.chats.get(id), { subject })).ask.send(request);
  return {
    send,
    ask: (text: string) => send({ message: { id: text, role: 'user', parts: [{ type: 'text', text }] } }),
    tokens: () => live(cluster.app.budgets.get(subject)).tokens().get(),
    async answer() {
      for await (const { isAnswering, messages } of live(cluster.app.chats.get(id)).transcript())
        if (!isAnswering) return messages[1]?.parts ?? [];
      return expect.unreachable();
    },
  };
}

test('a ticket is opened once through a crash, a refund waits for its approval, and each word costs a token', async () => {
  const { host, effects } = fakes();
  await testCluster({ host, standalone: true }, async (cluster) => {
    const chat = open(cluster);
    await chat.ask('Open a ticket and refund me');
    while (effects.size === 0) await cluster.sleep(100);
    await cluster.crash();
    const { toolCallId = '' } = (await chat.answer()).findLast(isToolUIPart) ?? {};
    expect(effects.size).toBe(1);
    await chat.send({ responses: [{ toolCallId, state: 'approval-responded', approved: true }] });
    expect((await chat.answer()).at(-1)).toMatchObject({ text: 'Is there anything else?' });
    expect([...effects.values()]).toEqual([
      { user: 'ada', title: 'Broken lamp' },
      { user: 'ada', cents: 500 },
    ]);
    expect(await chat.tokens()).toBe(20_000 - 8);
  });
});

test("a user's chats share one budget", async () => {
  await testCluster({ host: fakes(500).host, standalone: true }, async (cluster) => {
    const chats = ['a', 'b', 'c', 'd', 'e', 'f'].map((id) => open(cluster, id));
    await Promise.all(chats.map((chat) => chat.ask('A ticket')));
    const answers = await Promise.all(chats.map((chat) => chat.answer()));
    expect(answers.filter((parts) => parts.length === 0)).toHaveLength(1);
    const texts = answers.flat().filter(({ type }) => type === 'text');
    expect(await open(cluster).tokens()).toBe(20_000 - 4 * texts.length);
  });
});

test("a provider's outage costs no tokens", async () => {
  const { host, modelCalls } = fakes(100, () => expect.unreachable('outage'));
  await testCluster(
    { host, standalone: true, expectedErrors: [/a step failed/, /an answer failed/] },
    async (cluster) => {
      await open(cluster).ask('Count to 3');
      await open(cluster).answer();
      expect([modelCalls().length, await open(cluster).tokens()]).toEqual([6, 20_000]);
    },
  );
});

test('one node starts more than 100 answers at once', async () => {
  const { host, modelCalls } = fakes(60_000);
  await testCluster({ host, standalone: true }, async (cluster) => {
    await Promise.all(Array.from({ length: 101 }, (_, user) => open(cluster, `${user}`, `${user}`).ask('1')));
    await cluster.sleep(10_000);
    expect(modelCalls()).toHaveLength(101);
  });
});
