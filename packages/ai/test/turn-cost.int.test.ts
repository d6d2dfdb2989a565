// Uses the real runtime, in which the SDK's streams take more ticks than in a simulation.
import { ClusterManager } from '@actor/cluster';
import { ask, durable, memoryStateStore, protocol, silentLogger } from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { streamText, tool } from 'ai';
import { expect, test, vi } from 'vitest';
import { z } from 'zod';
import { chat } from '../src/index.ts';
import { Script } from './scripted-model.ts';

const Wallet = protocol('wallet', { refund: ask() });
const Support = chat('support', ({ run, model, messages }) => {
  const execute = () => run.entities(Wallet).get('ada').ask.refund();
  const tools = { refund: tool({ inputSchema: z.object({}), execute }) };
  return streamText({ model: model(new Script().model()), tools, prompt: messages[0]?.id ?? '' });
});

/** Resolves with the entity type of each write of one turn. */
async function writesOf(question: string): Promise<string[]> {
  const store = memoryStateStore()();
  const spies = [vi.spyOn(store, 'save'), vi.spyOn(store, 'append')];
  const transport = memory({ fabric: memoryFabric() });
  const cluster = new ClusterManager({
    clusterName: 'shop',
    nodeName: 'one',
    transport,
    logger: silentLogger,
  });
  const hosting = { store: () => store, stateLoss: 'accepted' } as const;
  cluster.entities(
    durable(Wallet, { state: () => ({ count: 0 }), on: { refund: ({ state }) => void state.count++ } }),
    hosting,
  );
  const one = Support.host(cluster, undefined, hosting).get('a');
  await cluster.start();
  try {
    const revision = await one.ask.send({
      message: { id: question, role: 'user', parts: [{ type: 'text', text: '?' }] },
    });
    for await (const _ of one.stream.follow({ revision }));
    return spies
      .flatMap(({ mock }) =>
        mock.calls.map(([key], at) => ({ key, order: mock.invocationCallOrder[at] ?? 0 })),
      )
      .toSorted((first, second) => first.order - second.order)
      .flatMap(({ key }) => /^([\w-]+)\//.exec(key)?.[1] ?? []);
  } finally {
    await cluster.stop();
  }
}

test('a turn without a tool writes its chat twice, and its run and its feed four times each', async () => {
  const writes = await writesOf('200');
  const countOf = (type: string) => writes.filter((one) => one === type).length;
  expect(['support', 'support-turn', 'support-feed'].map(countOf)).toEqual([2, 4, 4]);
});

test("a tool's call is in the feed before the tool's entity is called", async () => {
  const writes = await writesOf('1 refund');
  // The feed's first two writes are the answer's start and its draft.
  expect(writes.slice(0, writes.indexOf('wallet')).filter((one) => one === 'support-feed')).toHaveLength(3);
});
