// Tests loops whose SDK callbacks do their own I/O, so that the library repeats its names after an await outside `run`.

import { defineApp } from '@actor/cluster';
import { ask, live, protocol } from '@actor/core';
import { sleepOn, testCluster } from '@actor/testkit';
import { workflow, workflows } from '@actor/workflow';
import { generateText, stepCountIs, streamText, tool } from 'ai';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { chat, durableModel, durableTools } from '../src/index.ts';
import { outline } from './chat-world.ts';
import { Script } from './scripted-model.ts';

type Sleep = (ms: number) => Promise<void>;
const tools = { pay: tool({ inputSchema: z.object({ index: z.int() }), execute: () => 'paid' }) };

test('an answer whose callbacks await a database continues after a crash at each write', async () => {
  const Support = chat('support', (turn, sleep: Sleep) =>
    streamText({
      model: turn.model(new Script().model()),
      tools: turn.tools(tools),
      prompt: '1 pay',
      stopWhen: stepCountIs(5),
      onStepFinish: () => sleep(20),
      onFinish: () => sleep(20),
    }),
  );
  const host = defineApp((cluster) => Support.host(cluster, (ms) => sleepOn(cluster, ms)));
  await testCluster({ host, standalone: true, crashes: true }, async (t) => {
    const transcript = () => live(t.app.get('a')).transcript();
    const action = async () => {
      await t.app
        .get('a')
        .ask.send({ message: { id: 'q', role: 'user', parts: [{ type: 'text', text: '?' }] } });
      for await (const { isAnswering } of transcript()) if (!isAnswering) break;
    };
    await t.withCrashes(action, { waitMs: 20_000 });
    const { messages } = await transcript().get();
    if (messages.length > 0)
      expect(outline(messages[1])).toEqual(['1.0 ', 'output-available', expect.stringMatching(/^\d\.0 $/)]);
  });
});

const Agent = protocol('agent', { run: ask<{ startMs: number; saveMs: number }[], string[]>() });

/** Runs a loop for each input. All loops share one model, and so the name of its steps. */
function hostOf(repeatsIds: boolean) {
  const script = new Script();
  if (repeatsIds)
    script.edit = (parts) =>
      parts.map((one) => (one.type === 'tool-call' ? { ...one, toolCallId: '0' } : one));
  return defineApp((cluster) => {
    const agent = workflow(Agent, (run, loops) => {
      const model = durableModel(run, script.model());
      return Promise.all(
        loops.map(async ({ startMs, saveMs }) => {
          if (startMs > 0) await run.sleep('start', startMs);
          const onStepFinish = () => sleepOn(cluster, saveMs);
          const options = { model, tools: durableTools(run, tools), prompt: '1 pay', onStepFinish };
          const loop = repeatsIds ? streamText : generateText;
          return (await loop({ ...options, stopWhen: stepCountIs(5) })).text;
        }),
      );
    });
    return workflows(cluster, agent);
  });
}

test.each([false, true])('a loop continues after such a callback (repeated ids: %s)', async (repeatsIds) => {
  await testCluster({ host: hostOf(repeatsIds), standalone: true }, async ({ app }) => {
    expect(await app.get('a').run([{ startMs: 0, saveMs: 20 }])).toEqual(['2.0 ']);
  });
});

test.each([
  [0, false],
  [0, true],
  [500, false],
  [500, true],
])(
  'two loops with one name, %i ms apart, are stuck before they can swap (repeated ids: %s)',
  async (startMs, repeatsIds) => {
    const expectedErrors = [/"model" is requested again/];
    await testCluster({ host: hostOf(repeatsIds), standalone: true, expectedErrors }, async ({ app }) => {
      const loops = [
        { startMs: 0, saveMs: 5_000 },
        { startMs, saveMs: 2_000 },
      ];
      await expect(app.get('a').run(loops)).rejects.toMatchObject({ cause: { code: 'WORKFLOW_UNSAFE' } });
    });
  },
);
