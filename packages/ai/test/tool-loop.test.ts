import { ask, protocol } from '@actor/core';
import { FinalError, fits, workflow } from '@actor/workflow';
import { testWorkflow } from '@actor/workflow/testkit';
import { APICallError, generateText, stepCountIs, streamText, tool } from 'ai';
import { MockLanguageModelV4 } from 'ai/test';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { durableModel, durableTools, stepOf } from '../src/index.ts';
import { type ModelPart, Script } from './scripted-model.ts';

const Agent = protocol('agent', { run: ask<string, { text: string; outputs: unknown[] }>() });

function agentOf(
  model: MockLanguageModelV4,
  pay = (_key: string, _index: number): unknown => 'ok',
  loop = 'streamText',
) {
  const inputSchema = z.object({ index: z.int() });
  const tools = { pay: tool({ inputSchema, execute: ({ index }, call) => pay(stepOf(call).key, index) }) };
  return workflow(Agent, async (run, prompt) => {
    const options = {
      model: durableModel(run, model),
      tools: durableTools(run, tools),
      prompt,
      stopWhen: stepCountIs(5),
    };
    const result = loop === 'streamText' ? streamText(options) : await generateText(options);
    const outputs = (await result.steps).flatMap(({ toolResults }) =>
      toolResults.map(({ output }) => output),
    );
    return { text: await result.text, outputs };
  });
}

test.each(['generateText', 'streamText'])(
  'with a crash before each write, each parallel tool of %s has one key, and the history fits',
  async (loop) => {
    const payments = new Map<string, number>();
    let [scenarios, executions] = [0, 0];
    const agent = agentOf(
      new Script().model(),
      (key, index) => (executions++, payments.set(key, index), index),
      loop,
    );
    await testWorkflow(
      agent,
      async (runs) => {
        scenarios++;
        payments.clear();
        const { text, outputs } = await runs.get('a').run('2 pay pay');
        expect(text).toMatch(/^(\d+)\.0 \1\.1 $/);
        expect(new Set(outputs)).toEqual(new Set([0, 1]));
        expect(payments.size).toBe(2);
        expect(await fits(agent, await runs.get('a').history())).toEqual({ ok: true });
      },
      { crashes: true },
    );
    expect(executions).toBeGreaterThan(2 * scenarios);
  },
);

test.each<[string, (parts: ModelPart[]) => ModelPart[]]>([
  ['has an error', (parts) => parts.with(-1, { type: 'error', error: new Error('overloaded') })],
  [
    'is interrupted',
    (parts) => parts.map((part) => ({ ...part, finishReason: { unified: 'interrupted', raw: undefined } })),
  ],
  ['is cut off', (parts) => parts.slice(0, -1)],
  [
    'ends without a reason',
    (parts) => parts.map((part) => ({ ...part, finishReason: { unified: 'other', raw: undefined } })),
  ],
])('a response that %s is repeated, and its tool calls never run', async (_, damage) => {
  const script = new Script();
  script.edit = (parts, call) => (call === 1 ? damage(parts) : parts);
  let executions = 0;
  await testWorkflow(
    agentOf(script.model(), () => ++executions),
    async (runs) => {
      expect(await runs.get('a').run('1 pay')).toEqual({ text: '3.0 ', outputs: [1] });
    },
    { expectedErrors: [/(The model's stream ended early|Error\. To see the message).*\(at "model"/] },
  );
});

test.each([
  [400, 1, 'cancelled'],
  [429, 6, 'stuck'],
])('a provider that replies %i is called %i times, and the run is %s', async (statusCode, count, state) => {
  const error = new APICallError({
    message: 'no',
    url: '',
    requestBodyValues: 'x'.repeat(200_000),
    statusCode,
  });
  const model = new MockLanguageModelV4({ doGenerate: () => Promise.reject(error) });
  await testWorkflow(
    agentOf(model, undefined, 'generateText'),
    async (runs) => {
      await expect(runs.get('a').run('1')).rejects.toMatchObject({ code: `WORKFLOW_${state.toUpperCase()}` });
      expect(model.doGenerateCalls).toHaveLength(count);
    },
    { expectedErrors: [new RegExp(`AI_APICallError, statusCode ${statusCode}`)] },
  );
});

test.each([
  [new FinalError('declined'), 1, false],
  [new Error('timeout'), 3, true],
])(
  'a tool that throws %s runs %i times with one key, and the model gets its error',
  async (error, count, isUnknown) => {
    const [script, keys] = [new Script(), [] as string[]];
    await testWorkflow(
      agentOf(script.model(), (key) => (keys.push(key), Promise.reject(error))),
      (runs) => runs.get('a').run('1 pay'),
      { expectedErrors: isUnknown ? [/Error.*\(at "pay call-1-0"/] : [] },
    );
    expect([keys.length, new Set(keys).size]).toEqual([count, 1]);
    const result = JSON.stringify(script.calls[1]?.prompt.at(-1));
    expect(result).toContain(error.message);
    expect(result.includes('may have taken effect')).toBe(isUnknown);
  },
);

test('a tool that yields several results returns the last', async () => {
  await testWorkflow(
    agentOf(new Script().model(), () => ReadableStream.from(['loading', 'paid'])),
    async (runs) => {
      expect((await runs.get('a').run('1 pay')).outputs).toEqual(['paid']);
    },
  );
});

test('stepOf names the cause in a tool that is not durable', () => {
  expect(() => stepOf({ toolCallId: 'a' })).toThrow('durableTools()');
});
