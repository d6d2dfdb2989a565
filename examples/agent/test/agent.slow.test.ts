// Tests the agent on a simulated cluster.
import { live, reliable, withHeaders } from '@actor/core';
import { sleepOn, type TestCluster, testCluster, type TestClusterOptions } from '@actor/testkit';
import { FinalError, workflows } from '@actor/workflow';
import type { MockLanguageModelV4 } from 'ai/test';
import { expect, test, vi } from 'vitest';
import { app } from '../src/app.ts';
import { mockModel } from '../src/mock-model.ts';
import { type Exchange, interrupted, Turn } from '../src/protocol.ts';

type App = ReturnType<typeof app>;

const countTo = (length: number) => Array.from({ length }, (_, index) => index + 1).join(' ');

function fakes({
  wordMs = 100,
  toolMs = 100,
  onWord = () => {},
  toolResult = (): string => 'ok',
  adjust = (_: MockLanguageModelV4) => {},
} = {}) {
  const models: MockLanguageModelV4[] = [];
  const toolKeys: string[] = [];
  const host: TestClusterOptions<App>['host'] = (cluster, store) => {
    const model = mockModel(() => sleepOn(cluster, wordMs).then(onWord));
    adjust(model);
    models.push(model);
    const runTool = ({ key }: { key: string }) => (
      toolKeys.push(key),
      sleepOn(cluster, toolMs).then(toolResult)
    );
    return app(cluster, store, { model, runTool });
  };
  return { host, toolKeys, modelCalls: () => models.flatMap(({ doStreamCalls }) => doStreamCalls) };
}

function open(cluster: TestCluster<App>, id = 'ada/first', subject = 'ada') {
  const ref = () => cluster.app.conversations.get(id);
  const ask = () => reliable(withHeaders(ref(), { subject })).ask;
  async function until(isReached: (latest: Exchange) => boolean) {
    for await (const latest of live(ref()).latest()) if (isReached(latest)) return latest;
    return expect.unreachable();
  }
  return {
    ask,
    until,
    end: () => until(({ status }) => status !== 'writing' && status !== 'stopping'),
    tokens: () => live(cluster.app.budgets.get(subject)).tokens().get(),
    /** Waits until the part at this index is a tool call, and returns its id. */
    async toolAt(index: number) {
      const part = (await until(({ answer }) => answer.length > index)).answer[index];
      return typeof part === 'object' ? part.call.toolCallId : expect.unreachable();
    },
  };
}

test('an open tab follows the questions of another tab, and the model gets the earlier turns', async () => {
  const { host, modelCalls } = fakes();
  await testCluster({ host, nodes: 1 }, async (cluster) => {
    const chat = open(cluster);
    const seen = new Map<string, unknown>();
    const watching = chat.until(({ question, answer, status, turn }) => {
      if (turn > 0) seen.set(question, answer);
      return turn === 2 && status === 'done';
    });
    for (const question of ['to 2', 'to 3']) await chat.ask().send(question).then(chat.end);
    await watching;
    expect(Object.fromEntries(seen)).toEqual({ 'to 2': ['1 2'], 'to 3': ['1 2 3'] });
    expect(modelCalls()[1]?.prompt).toMatchObject(
      ['to 2', '1 2', 'to 3'].map((text) => ({ content: [{ text }] })),
    );
    expect(await chat.tokens()).toBe(20_000 - 5);
  });
});

test('Stop aborts the model and keeps the text, and a late Stop leaves the next turn alone', async () => {
  const { host, modelCalls } = fakes();
  await testCluster({ host, nodes: 1 }, async (cluster) => {
    const chat = open(cluster);
    await chat.ask().send('to 100');
    await chat.until(({ answer }) => answer.length > 0);
    await expect(chat.ask().send('to 2')).rejects.toMatchObject({ refusal: { name: 'busy' } });
    await chat.ask().stop(1);
    expect(await chat.end()).toMatchObject({ status: 'stopped', answer: [expect.stringMatching(/^1/)] });
    expect(modelCalls()[0]?.abortSignal?.aborted).toBe(true);
    await chat.ask().send('to 3');
    await chat.ask().stop(1);
    expect(await chat.end()).toMatchObject({ status: 'done', answer: ['1 2 3'] });
  });
});

test('a tool that a crash interrupts repeats with the same key, and the model call before it does not repeat', async () => {
  const { host, toolKeys, modelCalls } = fakes({ toolMs: 2_000 });
  await testCluster({ host, nodes: 1 }, async (cluster) => {
    const chat = open(cluster);
    await chat.ask().send('a ticket');
    while (toolKeys.length === 0) await cluster.sleep(100);
    await cluster.crash();
    expect((await chat.end()).answer[1]).toMatchObject({ outcome: 'ok' });
    expect([toolKeys.length, new Set(toolKeys).size, modelCalls().length]).toEqual([2, 1, 2]);
  });
});

test('each refund waits for its own approval, through a crash and a double click', async () => {
  const { host, toolKeys } = fakes();
  await testCluster({ host, nodes: 1 }, async (cluster) => {
    const chat = open(cluster);
    await chat.ask().send('refund, refund, refund');
    const approval = { toolCallId: await chat.toolAt(1), isApproved: true };
    await cluster.crash();
    expect(toolKeys).toEqual([]);
    await Promise.all([chat.ask().decide(approval), chat.ask().decide(approval)]);
    await chat.ask().decide({ toolCallId: await chat.toolAt(2), isApproved: false });
    await chat.toolAt(3);
    await chat.ask().decide(approval);
    await chat.ask().stop(1);
    const outcomes = ['ok', 'denied', 'needs approval'].map((outcome) => ({ outcome }));
    expect((await chat.end()).answer.slice(1)).toMatchObject(outcomes);
    expect(toolKeys).toHaveLength(1);
    expect(await chat.ask().send('to 1').then(chat.end)).toMatchObject({ status: 'done' });
  });
});

test('a turn whose start is refused fails, and the next one is answered', async () => {
  const host: TestClusterOptions<App>['host'] = async (cluster, store) => {
    const app = await fakes().host(cluster, store);
    takeRunId = () =>
      workflows(cluster, Turn).get('ada/first/1').start({ conversationId: 'other' }, { afterMs: 60_000 });
    return app;
  };
  let takeRunId = async (): Promise<unknown> => undefined;
  await testCluster({ host, nodes: 1, expectedErrors: [/gave up on an outbox message/] }, async (cluster) => {
    const chat = open(cluster);
    await takeRunId();
    expect(await chat.ask().send('to 2').then(chat.end)).toMatchObject({ status: 'failed' });
    expect(await chat.ask().send('to 2').then(chat.end)).toMatchObject({ status: 'done' });
  });
});

test('a turn fails after a day without a decision', async () => {
  await testCluster({ host: fakes().host, nodes: 1 }, async (cluster) => {
    const chat = open(cluster);
    await chat.ask().send('refund');
    await chat.toolAt(1);
    await cluster.skip(86_400_000);
    expect(await chat.end()).toMatchObject({ status: 'failed' });
  });
});

test("a user's conversations share one budget", async () => {
  const { host, modelCalls } = fakes({ wordMs: 1_000 });
  await testCluster({ host, nodes: 1 }, async (cluster) => {
    const chats = [1, 2, 3, 4, 5, 6].map((id) => open(cluster, `ada/${id}`));
    const ends = await Promise.all(chats.map((chat) => chat.ask().send('to 2').then(chat.end)));
    expect(ends.filter(({ status }) => status === 'no budget')).toHaveLength(1);
    expect([modelCalls().length, await open(cluster).tokens()]).toEqual([5, 20_000 - 10]);
  });
});

test.each([
  ['keeps failing', { type: 'error', error: new Error('overloaded') }],
  [
    'calls a tool with invalid input',
    { type: 'tool-call', toolCallId: 'a', toolName: 'ticket', input: '{}' },
  ],
  ['calls an unknown tool', { type: 'tool-call', toolCallId: 'a', toolName: 'other', input: '{}' }],
] as const)(
  'the turn fails and costs nothing if the model %s, and each of its requests is aborted',
  async (_, chunk) => {
    const { host, toolKeys, modelCalls } = fakes({
      adjust(model) {
        model.doStream = (call) => {
          model.doStreamCalls.push(call);
          return Promise.resolve({ stream: new ReadableStream({ start: (to) => to.enqueue(chunk) }) });
        };
      },
    });
    await testCluster({ host, nodes: 1, expectedErrors: [/a step failed/] }, async (cluster) => {
      const chat = open(cluster);
      expect(await chat.ask().send('hello').then(chat.end)).toMatchObject({ status: 'failed', answer: [] });
      expect([toolKeys, await chat.tokens()]).toEqual([[], 20_000]);
      expect(modelCalls().map(({ abortSignal }) => abortSignal?.aborted)).toEqual(Array(6).fill(true));
    });
  },
);

test('in a rolling deploy, a 30-second answer takes at most two model calls and pauses for under 5 seconds', async () => {
  let [now, lastWordMs] = [() => 0, 0];
  const { host, modelCalls } = fakes({ wordMs: 2_000, onWord: () => void (lastWordMs = now()) });
  await testCluster({ host }, async (cluster) => {
    now = cluster.now;
    const users = ['a', 'b', 'c', 'd', 'e'];
    for (const user of users) await open(cluster, user, user).ask().send(`${user} to 15`);
    const startMs = cluster.now();
    for (const node of ['node-1', 'node-2', 'node-3']) {
      await cluster.deploy(host, { appVersion: '2', nodes: [node] });
      await cluster.sleep(10_000);
    }
    for (const user of users) {
      expect(await open(cluster, user).end()).toMatchObject({ status: 'done', answer: [countTo(15)] });
      const calls = modelCalls().filter(({ prompt }) => JSON.stringify(prompt).includes(`${user} to`));
      expect(calls.length).toBeLessThanOrEqual(2);
    }
    expect(modelCalls().length).toBeGreaterThan(users.length);
    expect(lastWordMs - startMs).toBeLessThan(35_000);
  });
});

test('a conversation that has outgrown the size limit of a reply continues without its oldest turns', async () => {
  await testCluster({ host: fakes().host, nodes: 1 }, async (cluster) => {
    const chat = open(cluster);
    for (let turn = 1; turn <= 10; turn += 1)
      expect(await chat.ask().send('1'.padEnd(4_000, '語')).then(chat.end)).toMatchObject({ status: 'done' });
    expect((await chat.ask().transcript()).map(({ turn }) => turn)).toEqual([4, 5, 6, 7, 8, 9, 10]);
  });
});

test('between snapshots, a token writes no more to the store late in an answer than early', async () => {
  let takeBytes = () => 0;
  const host: TestClusterOptions<App>['host'] = (cluster, createStore) => {
    const measured: typeof createStore = (...args) => {
      const store = createStore(...args);
      const spies = [vi.spyOn(store, 'save'), vi.spyOn(store, 'append')];
      takeBytes = () =>
        spies
          .flatMap(({ mock }) => mock.calls.splice(0).map(([, bytes]) => bytes.length))
          .reduce((a, b) => a + b);
      return store;
    };
    return fakes({ wordMs: 100_000 }).host(cluster, measured);
  };
  await testCluster({ host, nodes: 1 }, async (cluster) => {
    async function bytesAfter(tokens: number) {
      const ask = open(cluster, `ada/${tokens}`).ask();
      await ask.send('to 1');
      await cluster.sleep(1_000);
      const text = countTo(tokens);
      await ask.append({ turn: 1, offset: 0, text });
      takeBytes();
      for (let count = 0; count < 10; count += 1)
        await ask.append({ turn: 1, offset: text.length + 5 * count, text: ' word' });
      const bytes = takeBytes();
      expect((await ask.transcript())[0]?.answer).toHaveLength(1);
      await ask.stop(1);
      return bytes;
    }
    expect(await bytesAfter(3_000)).toBeLessThan(1.1 * (await bytesAfter(20)));
  });
});

test('Stop reaches a run whose step delays its move to a restarted node', async () => {
  await testCluster({ host: fakes({ wordMs: 2_000 }).host }, async (cluster) => {
    const chats = Array.from({ length: 9 }, (_, user) => open(cluster, `${user}/first`, `${user}`));
    for (const chat of chats) await chat.ask().send('to 4000');
    for (const node of ['node-1', 'node-2']) await cluster.crash(node);
    await cluster.sleep(6_000);
    for (const chat of chats) await chat.ask().stop(1);
    await cluster.sleep(10_000);
    for (const chat of chats) expect((await chat.until(() => true)).status).toBe('stopped');
  });
});

const fail = (error: Error) => (): never => {
  throw error;
};

test.each([
  ['its result', () => 'refunded', 'refunded'],
  ['that it has none', fail(new Error('reset')), interrupted],
])('after Stop during a tool, the user and the model learn %s', async (_, toolResult, outcome) => {
  const { host, toolKeys, modelCalls } = fakes({
    toolMs: 2_000,
    toolResult: () => (toolKeys.length === 1 ? 'opened' : toolResult()),
  });
  await testCluster({ host, nodes: 1 }, async (cluster) => {
    const chat = open(cluster);
    await chat.ask().send('a ticket and a refund');
    await chat.ask().decide({ toolCallId: await chat.toolAt(2), isApproved: true });
    while (toolKeys.length < 2) await cluster.sleep(100);
    await chat.ask().stop(1);
    expect(await chat.end()).toMatchObject({
      status: 'stopped',
      answer: ['I can do that.', { outcome: 'opened' }, { outcome }],
    });
    await chat.ask().send('to 1').then(chat.end);
    expect(JSON.stringify(modelCalls().at(-1)?.prompt)).toContain(outcome);
  });
});

test.each([
  [new FinalError('no such order'), 'declined: no such order'],
  [new Error('reset'), 'failed, and may have taken effect: reset'],
])("a tool's error goes to the model, which continues the turn (%s)", async (error, outcome) => {
  const { host, modelCalls } = fakes({ toolResult: fail(error) });
  await testCluster({ host, nodes: 1, expectedErrors: [/a step failed/] }, async (cluster) => {
    const chat = open(cluster);
    const { status, answer } = await chat.ask().send('a ticket').then(chat.end);
    expect([status, answer[1]]).toMatchObject(['done', { outcome }]);
    expect(JSON.stringify(modelCalls().at(-1)?.prompt)).toContain(outcome);
  });
});

const usage = {
  inputTokens: { total: 0, noCache: 0, cacheRead: 0, cacheWrite: 0 },
  outputTokens: { total: 2, text: 2, reasoning: 0 },
};

test.each([
  ['ends without a finish part', undefined, true, '1 2 3 4 5'],
  ['ends with the reason "error"', { unified: 'error', raw: undefined }, true, '1 2 3 4 5'],
  ['stalls', undefined, false, '1 2 3 4 5'],
  ["ends with a provider's own reason", { unified: 'other', raw: 'own' }, true, '1 2'],
] as const)(
  'an answer is complete within 150 seconds if the first stream %s',
  async (_, finishReason, closes, text) => {
    const { host } = fakes({
      adjust(model) {
        vi.spyOn(model, 'doStream').mockResolvedValueOnce({
          stream: new ReadableStream({
            start(to) {
              to.enqueue({ type: 'text-start', id: 't' });
              to.enqueue({ type: 'text-delta', id: 't', delta: '1 2' });
              if (finishReason) to.enqueue({ type: 'finish', finishReason, usage });
              if (closes) to.close();
            },
          }),
        });
      },
    });
    await testCluster({ host, nodes: 1, expectedErrors: [/a step failed/] }, async (cluster) => {
      const [chat, startMs] = [open(cluster), cluster.now()];
      expect(await chat.ask().send('to 5').then(chat.end)).toMatchObject({ status: 'done', answer: [text] });
      expect(cluster.now() - startMs).toBeLessThan(150_000);
    });
  },
);

test('a late token is refused, and one that overtakes a repeated step is continued', async () => {
  await testCluster(
    { host: fakes({ wordMs: 1_000 }).host, nodes: 1, expectedErrors: [/a step failed/] },
    async (cluster) => {
      const chat = open(cluster);
      const expectRefusal = (turn: number, offset: number) =>
        expect(chat.ask().append({ turn, offset, text: 'x' })).rejects.toMatchObject({
          refusal: { name: 'late' },
        });
      await chat.ask().send('to 1').then(chat.end);
      await expectRefusal(1, 1);
      await chat.ask().send('to 3');
      await cluster.sleep(500);
      await expectRefusal(1, 0);
      await chat.ask().append({ turn: 2, offset: 0, text: '1' });
      await expectRefusal(2, 0);
      expect(await chat.end()).toMatchObject({ status: 'done', answer: ['1 2 3'] });
    },
  );
});

test('one node starts more than 100 answers at once', async () => {
  const { host, modelCalls } = fakes({ wordMs: 10_000 });
  await testCluster({ host, nodes: 1 }, async (cluster) => {
    const chats = Array.from({ length: 101 }, (_, user) => open(cluster, `${user}/first`, `${user}`));
    await Promise.all(chats.map((chat) => chat.ask().send('to 1')));
    await cluster.sleep(5_000);
    expect(modelCalls()).toHaveLength(101);
    await cluster.sleep(10_000);
  });
});
