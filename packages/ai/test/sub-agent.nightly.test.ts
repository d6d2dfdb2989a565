import { defineApp } from '@actor/cluster';
import { live } from '@actor/core';
import { sleepOn, testCluster } from '@actor/testkit';
import { isToolUIPart, tool } from 'ai';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { stepOf } from '../src/index.ts';
import { Support } from './guides/sub-agents.ts';
import { MockProvider } from './providers/mock-provider.ts';

test("with a crash before and after each write, the guide's parallel sub-agents refund once each, and one's failure is a tool's error", async () => {
  const refunds = new Map<string, string>();
  let calls = 0;
  const provider = new MockProvider(({ question, results }) => {
    if (results > 0) return question.includes('Rome') ? { status: 400 } : { text: 'Done.' };
    const city = /Oslo|Rome/.exec(question)?.[0];
    // Like a real model, this one doesn't repeat itself.
    if (city) return { tools: [['refund', { order: `${city} ${++calls}` }]] };
    return { tools: ['Oslo', 'Rome'].map((task) => ['delegate', { task }]) };
  }, 10);
  const refund = tool({
    inputSchema: z.object({ order: z.string() }),
    execute: ({ order }, call) => void refunds.set(`${stepOf(call).key} ${order}`, order.slice(0, 4)),
  });
  let crashes = 0;
  const host = defineApp((cluster) => {
    const model = provider.model('openai-chat', (ms) => sleepOn(cluster, ms));
    return Support.host(cluster, { model, tools: { refund } });
  });
  await testCluster(
    { host, standalone: true, crashes: true, expectedErrors: [/AI_APICallError, statusCode 400/] },
    async (t) => {
      const action = async () => {
        refunds.clear();
        await t.app
          .get('a')
          .ask.send({ message: { id: 'q', role: 'user', parts: [{ type: 'text', text: 'Refund.' }] } });
        for await (const { isAnswering } of live(t.app.get('a')).transcript()) if (!isAnswering) break;
      };
      // A crash ends the action, so this is all the time that the restarted answer gets.
      const { crash } = await t.withCrashes(action, { waitMs: 20_000 });
      if (crash !== undefined) crashes += 1;
      const { messages } = await live(t.app.get('a')).transcript().get();
      const states = messages[1]?.parts.filter(isToolUIPart).map(({ state }) => state);
      expect([states, [...refunds.values()].toSorted()]).toEqual(
        messages.length === 0
          ? [undefined, []]
          : [
              ['output-available', 'output-error'],
              ['Oslo', 'Rome'],
            ],
      );
    },
  );
  expect(crashes).toBeGreaterThan(20);
});
