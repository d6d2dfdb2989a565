// Tests what the errors of models and tools reveal, and when a model call times out.
import { inspect } from 'node:util';
import { type ClusterManager } from '@actor/cluster';
import { ask, type Logger, protocol, silentLogger, type StateStoreFactory } from '@actor/core';
import { gateway } from '@actor/gateway';
import { sleepOn, testCluster } from '@actor/testkit';
import { testClient } from '@actor/testkit/client';
import { FinalError, workflow, workflows } from '@actor/workflow';
import { Chat } from '@ai-sdk/react';
import {
  APICallError,
  convertToModelMessages,
  generateText,
  isToolUIPart,
  type LanguageModel,
  stepCountIs,
  streamText,
  tool,
  TypeValidationError,
  type UIMessage,
} from 'ai';
import { expect, test } from 'vitest';
import { z } from 'zod';
import { configByHost } from '../../testkit/src/application-node.ts';
import { connectChat } from '../src/client/index.ts';
import { chat, durableModel, type ModelStepOptions, type ToolStepOptions } from '../src/index.ts';
import { MockProvider, type Prompt, type ProviderName, providerNames } from './providers/mock-provider.ts';
import type { Reply } from './providers/wire-formats.ts';

Object.assign(globalThis, { AI_SDK_LOG_WARNINGS: false });
const textOf = (value: unknown) => inspect(value, { depth: 20, maxArrayLength: null, maxStringLength: null });

interface Setting {
  readonly reply: (prompt: Prompt) => Reply;
  readonly provider?: ProviderName;
  readonly eventMs?: number;
  readonly model?: ModelStepOptions;
  readonly tools?: ToolStepOptions;
  /** If true, the tool doesn't pass through `turn.tools`. */
  readonly isPlainTool?: boolean;
  readonly execute?: (model: LanguageModel) => unknown;
  readonly before?: () => void;
  readonly deadlineMs?: number;
}

/** Asks a question with a secret. `shown` has the log, the statuses of the run, and what the SDK's `onError` has got. */
async function answer({ reply, provider = 'openai-chat', eventMs = 100, deadlineMs, ...setting }: Setting) {
  const [mock, shown] = [new MockProvider(reply, eventMs), [] as unknown[]];
  const log = (...line: unknown[]) => void shown.push(line);
  const logger: Logger = {
    ...silentLogger,
    debug: log,
    info: log,
    warn: log,
    error: log,
    child: () => logger,
  };
  function host(cluster: ClusterManager, store: StateStoreFactory) {
    const model = mock.model(provider, (ms, signal) => sleepOn(cluster, ms, signal));
    const look = tool({
      inputSchema: z.object({ name: z.string() }),
      execute: () => setting.execute?.(model),
    });
    const Support = chat(
      'support',
      async (turn) => {
        setting.before?.();
        return streamText({
          model: turn.model(model, setting.model),
          tools: setting.isPlainTool ? { look } : turn.tools({ look }, setting.tools),
          instructions: 'SECRET instructions',
          messages: await convertToModelMessages(turn.messages),
          stopWhen: stepCountIs(2),
          onError: log,
        });
      },
      { deadlineMs },
    );
    const chats = Support.host(cluster, undefined, { store, stateLoss: 'accepted' });
    return {
      chats,
      web: gateway({ authenticate: () => ({ subject: 'ada' }) }).expose(Support, chats.perUser),
    };
  }
  configByHost.set(host, { logger });
  let [tab, seconds] = [new Chat({}), 0];
  await testCluster({ standalone: true, host, gateway: ({ web }) => web }, async (cluster) => {
    tab = connectChat(Chat<UIMessage>, testClient(cluster).ref<ReturnType<typeof chat>>('support', 'one'));
    const startMs = cluster.now();
    void tab.sendMessage({ text: 'SECRET question' });
    do {
      await cluster.sleep(Math.max(500, eventMs));
      for (const { id } of (await cluster.app.chats.runs.find({})).items)
        shown.push(await cluster.app.chats.runs.get(id).status());
    } while (tab.status === 'submitted' || tab.status === 'streaming');
    seconds = (cluster.now() - startMs) / 1_000;
  });
  const parts = tab.lastMessage?.parts ?? [];
  const toolError = parts.find(isToolUIPart)?.errorText;
  return { shown: textOf(shown), error: tab.error?.message, toolError, seconds, requests: mock.requests };
}

const errorMessage = 'Invalid value: SECRET question';
const usingTool =
  (input: unknown) =>
  ({ results, question }: Prompt): Reply =>
    question.includes('inner')
      ? { status: 400, errorMessage }
      : results > 0
        ? { text: 'Done.' }
        : { tools: [['look', input]] };

test.each(
  providerNames.flatMap((provider) =>
    [{ status: 400 }, { status: 429 }, { text: 'SECRET answer', fault: 'error' as const }].map(
      (reply) => [provider, reply] as const,
    ),
  ),
)('an error of %s with %j reveals no prompt, even if it quotes one', async (provider, reply) => {
  const { shown, error } = await answer({
    provider,
    reply: () => ({ ...reply, errorMessage }),
    model: { retry: { max: 1 } },
  });
  expect(shown).not.toContain('SECRET');
  expect(shown).toMatch(
    'status' in reply ? new RegExp(`statusCode ${reply.status}.*req_7`) : /server_error|overloaded_error/,
  );
  expect(error).toBe('The answer failed. Try again.');
});

test("includeErrorMessages shows a provider's message, but not the request", async () => {
  const { shown } = await answer({
    reply: () => ({ status: 400, errorMessage: 'No credit.' }),
    model: { includeErrorMessages: true },
  });
  expect(shown).toContain('No credit.');
  expect(shown).not.toContain('SECRET');
});

test("a retry policy gets the provider's own error", async () => {
  const when = (error: unknown) => APICallError.isInstance(error) && error.message === errorMessage;
  const { requests } = await answer({
    reply: () => ({ status: 400, errorMessage }),
    model: { retry: { max: 2, when } },
  });
  expect(requests).toHaveLength(3);
});

const throwing = (error: unknown) => () => Promise.reject(error);

test.each<[string, () => unknown]>([
  [
    'an error',
    throwing(
      Object.assign(new Error('No SECRET\n    at SECRET', { cause: new Error('SECRET') }), {
        input: 'SECRET',
      }),
    ),
  ],
  ['a FinalError', throwing(new FinalError('No SECRET'))],
  ['a string', throwing('No SECRET')],
])('a tool that throws %s tells the model, and not the log', async (what, execute) => {
  const { shown, toolError, requests } = await answer({ reply: usingTool({ name: 'SECRET' }), execute });
  expect(shown).toContain('a step failed');
  expect(shown).not.toContain('SECRET');
  expect(toolError?.includes('SECRET')).toBe(what === 'a FinalError');
  expect(requests[1]).toContain('No SECRET');
});

test('the error of a tool that bypasses turn.tools is logged without its message', async () => {
  const setting = { reply: usingTool({ name: 'a' }), execute: throwing(new RangeError('No SECRET')) };
  const { shown, toolError } = await answer({ ...setting, isPlainTool: true });
  expect(shown).toMatch(/RangeError.*a tool failed/s);
  expect(shown + toolError).not.toContain('SECRET');
  expect((await answer(setting)).shown).not.toContain('a tool failed');
});

test("the log has the stack of a tool's error, and with includeErrorMessages its message", async () => {
  const setting = { reply: usingTool({ name: 'a' }), execute: throwing(new RangeError('Too far.')) };
  expect((await answer(setting)).shown).toMatch(/RangeError.*\n.* at .*model-calls\./);
  expect((await answer({ ...setting, tools: { includeErrorMessages: true } })).shown).toContain('Too far.');
});

test.each<[string, NonNullable<Setting['execute']>]>([
  ['passes on', (model) => generateText({ model, prompt: 'SECRET inner' })],
  [
    'wraps',
    (model) =>
      generateText({ model, prompt: 'SECRET inner' }).catch((cause: Error) =>
        Promise.reject(new Error(cause.message, { cause })),
      ),
  ],
])(
  'a tool that %s the error of its own model call reveals no prompt, not even to the page',
  async (_, execute) => {
    const { shown, toolError } = await answer({ reply: usingTool({ name: 'a' }), execute });
    expect(shown).toContain('statusCode 400');
    expect(toolError).toContain('The tool failed');
    expect(shown + toolError).not.toContain('SECRET');
  },
);

test('invalid input for a tool is not logged', async () => {
  const { shown, toolError } = await answer({ reply: usingTool({ name: ['SECRET'] }) });
  expect(toolError).toContain('Invalid input');
  expect(shown).not.toContain('SECRET');
});

test("an error of the SDK in the answer's own code reveals no message", async () => {
  const { shown } = await answer({
    reply: () => ({}),
    before() {
      throw new TypeValidationError({ value: 'SECRET question', cause: undefined });
    },
  });
  expect(shown).toContain('AI_TypeValidationError');
  expect(shown).not.toContain('SECRET');
});

test.each([400, 429])('the status of a workflow whose model replies %i has no prompt', (status) => {
  const mock = new MockProvider(() => ({ status, errorMessage }), 100);
  const agent = workflow(
    protocol('agent', { run: ask<void, string>() }),
    async (run, _, model: LanguageModel) =>
      (await generateText({ model: durableModel(run, model), prompt: 'SECRET' })).text,
  );
  const host = (cluster: ClusterManager, store: StateStoreFactory) =>
    workflows(cluster, agent, {
      store,
      stateLoss: 'accepted',
      args: () => mock.model('openai-chat', (ms) => sleepOn(cluster, ms)),
    });
  return testCluster({ standalone: true, host, expectedErrors: [/statusCode 4|stuck/] }, async ({ app }) => {
    const error: unknown = await app
      .get('a')
      .run()
      .catch((thrown: unknown) => thrown);
    const shown = textOf([error, await app.get('a').status(), await app.get('a').history()]);
    expect(shown).toContain(`statusCode ${status}`);
    expect(shown).not.toContain('SECRET');
  });
});

const twelveMinutes = { reply: () => ({ text: 'word '.repeat(12) }), eventMs: 60_000 };

test('a steady stream of twelve minutes is paid for once', async () => {
  expect(await answer(twelveMinutes)).toMatchObject({ error: undefined, requests: { length: 1 } });
});

test.each(providerNames)('the keep-alive events of %s count as progress', async (provider) => {
  const reply = () => ({ keepAlives: 5, text: 'Done.' });
  expect(
    await answer({ provider, reply, eventMs: 1_000, model: { heartbeatTimeoutMs: 4_500 } }),
  ).toMatchObject({
    error: undefined,
    requests: { length: 1 },
  });
});

test.each<[ModelStepOptions, number]>([
  [{}, 120],
  [{ heartbeatTimeoutMs: 10_000 }, 10],
  [{ timeoutMs: 200_000 }, 200],
  [{ timeoutMs: 200_000, heartbeatTimeoutMs: 10_000 }, 10],
])('with %j, a stalled stream is retried after %i seconds', async (model, expected) => {
  const reply = ({ repeats }: Prompt): Reply => ({ text: 'Done.', ...(repeats === 0 && { fault: 'stall' }) });
  const { error, requests, seconds } = await answer({ model, reply });
  expect([error, requests.length]).toEqual([undefined, 2]);
  expect(seconds).toBeCloseTo(expected + 2, -1);
});

test.each<[string, Partial<Setting>]>([
  ['timeoutMs', { model: { timeoutMs: 300_000, retry: { max: 0 } } }],
  ['deadlineMs', { deadlineMs: 300_000 }],
])('%s ends a steady stream', async (_, setting) => {
  const { error, seconds } = await answer({ ...twelveMinutes, ...setting });
  expect([error, seconds <= 360]).toEqual(['The answer failed. Try again.', true]);
});
