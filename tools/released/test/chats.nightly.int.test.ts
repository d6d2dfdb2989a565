// Uses chats during a rolling deploy from the latest release, its rollback, a second deploy and the upgrade, with that
// release's browser client and with today's. Each node is replaced in mid-answer.

import type { Turn } from '@actor/ai';
import type { ClusterManager } from '@actor/cluster';
import { SimulatedFiles, Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { Chat } from '@ai-sdk/react';
import { convertToModelMessages, stepCountIs, streamText, tool, type UIMessage } from 'ai';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { Script } from '../../../packages/ai/test/scripted-model.ts';
import { Internet, SimulatedGateway } from '../../../packages/gateway/test/internet.ts';
import { seeds } from '../../../packages/testkit/test/seeds.ts';
import { current, type Packages, released } from './versions.int.ts';

/** Returns the number of words in each text, and the state of each tool call. */
const shapeOf = ({ parts }: UIMessage) =>
  parts.flatMap((part): (string | number)[] =>
    'text' in part ? [part.text.trim().split(' ').length] : 'toolCallId' in part ? [part.state] : [],
  );

function defineSupport({ ai, corePlugin }: Packages, script: Script, keys: Set<string>) {
  return ai.chat('support', async (turn: Turn, { system: { runtime } }: ClusterManager) => {
    const pay = tool({
      inputSchema: z.object({}),
      async *execute(_, call) {
        keys.add(ai.stepOf(call).key);
        yield 'paying';
        await corePlugin.pause(runtime, 1_000);
        yield 'paid';
      },
    });
    return streamText({
      model: turn.model(script.model((signal) => corePlugin.pause(runtime, 500, signal))),
      tools: turn.tools({ pay }),
      messages: await convertToModelMessages(turn.messages),
      stopWhen: stepCountIs(2),
      onError() {},
    });
  });
}

test.each(seeds({ first: 1, count: 2 }))(
  'no message, text or tool call is lost or repeated (seed %i)',
  { timeout: 900_000 },
  async (seed) => {
    const [simulation, script, keys] = [new Simulation({ seed }), new Script(), new Set<string>()];
    const [fabric, internet] = [memoryFabric(), new Internet(simulation)];
    const database = Object.assign(released.core.memoryStateStore()(), {
      scope: 'cluster',
      stop: async () => {},
    });
    function createMachine(name: string) {
      const [runtime, disk] = [simulation.runtime(name), new SimulatedFiles({ simulation, node: name })];
      return ({ core, cluster, raft }: Packages) =>
        new cluster.ClusterManager({
          clusterName: 'shop',
          nodeName: name,
          host: name,
          port: 1,
          runtime,
          files: disk.of(runtime),
          logger: core.silentLogger,
          transport: memory({ fabric }),
          consensus: raft.raft({ storage: raft.fileStorage({ dir: 'data', segmentBytes: 65_536 }) }),
          joinAddresses: ['a:1', 'b:1', 'web:1'],
          bootstrapExpect: 3,
        });
    }
    const nodes = ['a', 'b'].map(createMachine).map((createNode) => {
      const create = (packages: Packages) => {
        const Support = defineSupport(packages, script, keys);
        const cluster = createNode(packages);
        const app = packages.cluster.defineApp({ edition: 2027 }, (one) =>
          Support.host(one, one, { shards: 6 }),
        );
        return { cluster, chats: app(cluster, () => database) };
      };
      return { create, ...create(released) };
    });
    const [first = expect.unreachable(), second = expect.unreachable()] = nodes;
    const web = createMachine('web')(current);
    await simulation.settle(
      Promise.all([web, ...nodes.map(({ cluster }) => cluster)].map((one) => one.start())),
    );
    const Support = defineSupport(current, script, keys);
    const chats = web.entities(Support);
    const gateway = new SimulatedGateway('web', { authenticate: () => ({ subject: 'ada' }) });
    const messages = ['send', 'stop', 'follow', 'transcript', 'older'];
    gateway.exposures.add(Support, { messages, to: ({ key }: { key: string }) => chats.get(`ada/${key}`) });
    internet.gateways.set('web', gateway);
    await simulation.settle(web.open(gateway));

    const browser = simulation.runtime('browser');
    const open = ({ aiClient, client }: Packages, key: string) => {
      const WebSocket = internet.socketClass(browser);
      const connection = client.connect({ url: 'http://shop.test/actors', runtime: browser, WebSocket });
      return aiClient.connectChat(Chat, connection.ref<typeof Support>('support', key));
    };
    const tabs = [released, current, released, current].map((packages, at) => open(packages, `${at}`));
    let turns = 0;

    /** The tabs start at different times, so that `meanwhile` finds them in each phase of an answer. */
    async function ask(meanwhile?: () => Promise<void>, metadata?: string): Promise<void> {
      turns += 1;
      const answers: Promise<void>[] = [];
      for (const tab of tabs) {
        answers.push(tab.sendMessage({ text: '3 pay', metadata }));
        await simulation.advance(1_700);
      }
      await meanwhile?.();
      await simulation.settle(Promise.all(answers));
      for (const tab of tabs)
        expect([tab.error, shapeOf(tab.lastMessage!)]).toEqual([undefined, [3, 'output-available', 3]]);
    }
    const replace = (node: (typeof nodes)[number], packages: Packages) => async () => {
      await simulation.settle(node.cluster.stop());
      Object.assign(node, node.create(packages));
      await simulation.settle(node.cluster.start());
      await simulation.runUntil(() => node.cluster.health().ready);
    };

    const large = 'x'.repeat(55_000);
    for (let turn = 0; turn < 8; turn++) await ask(undefined, large);
    await ask(replace(first, current));
    await ask(replace(second, current));
    for (let turn = 0; turn < 2; turn++) await ask(undefined, large);
    for (const packages of [released, current]) for (const node of nodes) await ask(replace(node, packages));
    await ask(async () => void (await simulation.settle(web.upgrade())));
    for (const node of nodes) await ask(replace(node, current), large);
    const { items } = await simulation.settle(first.chats.runs.find({ where: { label: 'ada/0' } }));
    const { input } = await simulation.settle(first.chats.runs.get(items.at(-1)?.id ?? '').history());
    expect(input).toContain('"prefix"');

    for (const at of tabs.keys()) {
      const reader = open(current, `${at}`);
      await simulation.runUntil(() => reader.hasOlder);
      while (reader.hasOlder) await simulation.settle(reader.loadOlder());
      const exchange = [[2], [3, 'output-available', 3]];
      expect(reader.messages.map(shapeOf)).toEqual(Array.from({ length: turns }, () => exchange).flat());
    }
    expect(keys.size).toBe(turns * tabs.length);
    await simulation.advance(60_000);
    expect(await simulation.settle(first.chats.count({ where: { user: 'ada' } }))).toBe(tabs.length);
  },
);
