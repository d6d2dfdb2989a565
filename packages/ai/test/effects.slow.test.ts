// Tests the tools that have their effects through `turn.run`.
import { defineApp } from '@actor/cluster';
import { ask, durable, live, protocol } from '@actor/core';
import { mutex } from '@actor/patterns';
import { testCluster } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import {
  convertToModelMessages,
  createUIMessageStream,
  stepCountIs,
  streamText,
  tool,
  toUIMessageStream,
} from 'ai';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { isNightly } from '../../testkit/test/seeds.ts';
import { chat, type Chats, type Turn } from '../src/index.ts';
import { outline } from './chat-world.ts';
import { Script } from './scripted-model.ts';

const Wallet = protocol('wallet', { refund: ask() });
const Refund = protocol('refund', { run: ask() });
const Lock = mutex('lock', { workflows: [protocol('support-turn', { run: ask() })] });
type Act = (run: Turn['run'], refund: () => void) => Promise<unknown>;

const effects: Record<string, Act> = {
  step: (run, refund) => run.step('refund', refund),
  call: (run) => run.entities(Wallet).get('ada').ask.refund(),
  child: (run) => run.child('refund', Refund, undefined),
};

function setUp(act: Act, waitMs: number, isMerged = false) {
  const counts = { refunds: 0 };
  const refund = (): void => void (counts.refunds += 1);
  const Support = chat('support', async ({ run, model, messages }) => {
    const execute = async () => (await act(run, refund), await run.sleep('confirmation', waitMs), 'refunded');
    const result = streamText({
      model: model(new Script().model()),
      tools: { refund: tool({ inputSchema: z.object({}), execute }) },
      messages: await convertToModelMessages(messages),
      stopWhen: stepCountIs(2),
    });
    if (!isMerged) return result;
    return createUIMessageStream({
      execute: ({ writer }) => writer.merge(toUIMessageStream({ stream: result.stream })),
    });
  });
  const host = defineApp((cluster) => {
    cluster.entities(durable(Wallet, { on: { refund: (ctx) => ctx.afterCommit(refund) } }));
    workflows(
      cluster,
      workflow(Refund, (run) => run.step('refund', refund)),
    );
    Lock.host(cluster);
    return Support.host(cluster);
  });
  return { counts, options: { host, standalone: true } };
}

const send = (chats: Chats, id = 'a') =>
  chats.get(id).ask.send({ message: { id: 'q', role: 'user', parts: [{ type: 'text', text: '1 refund' }] } });

async function answerOf(chats: Chats, id = 'a'): Promise<string[] | undefined> {
  for await (const { isAnswering, messages } of live(chats.get(id)).transcript())
    if (!isAnswering) return messages[1] && outline(messages[1]).slice(1, 2);
  return undefined;
}

test.each(Object.keys(effects).flatMap((name) => [false, true].map((isMerged) => ({ name, isMerged }))))(
  'a stopped answer has the call of a tool that has acted through a $name (merged stream: $isMerged)',
  ({ name, isMerged }) => {
    const { counts, options } = setUp(effects[name]!, 60_000, isMerged);
    return testCluster(options, async ({ app, sleep }) => {
      const revision = await send(app);
      await sleep(30_000);
      await app.get('a').ask.stop(revision);
      expect([await answerOf(app), counts.refunds]).toEqual([['output-error'], 1]);
    });
  },
);

test.runIf(isNightly)(
  'with a crash at each write, a call to an entity is sent once, and never before its tool call is stored',
  () => {
    const { counts, options } = setUp(effects['call']!, 60_000);
    return testCluster({ ...options, crashes: true }, async (t) => {
      counts.refunds = 0;
      await t.withCrashes(() => send(t.app).then(() => t.sleep(1_000)), { waitMs: 20_000 });
      const { revision, isAnswering } = await live(t.app.get('a')).transcript().get();
      await t.app.get('a').ask.stop(revision);
      expect([await answerOf(t.app), counts.refunds <= 1]).toEqual([
        isAnswering ? ['output-error'] : undefined,
        true,
      ]);
    });
  },
);

test('a tool waits for a lock', () => {
  const held: Act = (run, refund) =>
    Lock.hold(run, 'lock', 'ada', () => run.sleep('work', 1_000).then(() => run.step('refund', refund)));
  const { counts, options } = setUp(held, 1);
  return testCluster(options, async ({ app }) => {
    const answers = await Promise.all(['a', 'b'].map((id) => send(app, id).then(() => answerOf(app, id))));
    expect([answers.flat(), counts.refunds]).toEqual([['output-available', 'output-available'], 2]);
  });
});
