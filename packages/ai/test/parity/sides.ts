// Runs a case with the plain SDK, or with `chat()` in simulated time.
import { createHmac } from 'node:crypto';
import type { Client } from '@actor/client';
import type { ClusterManager } from '@actor/cluster';
import { type StateStoreFactory, systemRuntime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { SimulatedRuntime } from '@actor/core/testkit';
import { gateway } from '@actor/gateway';
import { sleepOn, testCluster } from '@actor/testkit';
import { testClient } from '@actor/testkit/client';
import { Chat } from '@ai-sdk/react';
import {
  createUIMessageStreamResponse,
  DefaultChatTransport,
  type TextStreamPart,
  type ToolSet,
  toUIMessageStream,
  type UIMessage,
} from 'ai';
import { expect, onTestFinished, vi } from 'vitest';
import { CrashInjector } from '../../../testkit/src/crash-points.ts';
import { interceptRequests } from '../../../testkit/src/store-requests.ts';
import { connectChat } from '../../src/client/index.ts';
import { chat, durableModel, durableTools, stepOf } from '../../src/index.ts';
import { MockProvider, type Model, type ProviderName, type Sleep } from '../providers/mock-provider.ts';
import { type Case, type Outcome, outline, type Page, type Server, stream } from './case.ts';

Object.assign(globalThis, { AI_SDK_LOG_WARNINGS: false });
export const realSleep: Sleep = (ms, signal) => pause(systemRuntime(), ms, signal);

/** The state of one execution of a case, which outlives the server's processes. */
export class Trial {
  readonly provider: MockProvider;
  readonly #case: Case;
  readonly #signals = new Set<string>();
  readonly #effects = new Map<unknown, string>();
  readonly #pollMs: number;

  constructor(one: Case, eventMs: number) {
    this.#case = one;
    this.#pollMs = eventMs;
    this.provider = new MockProvider((prompt) => one.reply(prompt, this.#signals), eventMs);
  }

  async answer(
    side: Omit<Server, 'effect' | 'waitFor'>,
    keyOf: (call: { toolCallId: string }) => unknown,
    sleep: Sleep,
  ) {
    return (this.#case.answer ?? stream)({
      ...side,
      effect: async (call, what) =>
        void (this.#effects.set(keyOf(call), what), await sleep(3 * this.#pollMs)),
      waitFor: (name) => this.#until(() => this.#signals.has(name), sleep),
    });
  }

  /** @param isStored - True to check that a tab that opens afterwards shows the same messages. */
  async use(open: Page['open'], sleep: Sleep, isStored: boolean): Promise<Outcome> {
    const notes: unknown[] = [];
    const until = (isReached: () => unknown) => this.#until(isReached, sleep);
    const note = (value: unknown) => void notes.push(structuredClone(value));
    const tab = await this.#case.use({ open, until, note, signal: (name) => void this.#signals.add(name) });
    // An automatic request or a late update would follow within this time.
    await sleep(25 * this.#pollMs);
    await until(() => tab.status === 'ready' || tab.status === 'error');
    if (isStored) {
      const reloaded = open();
      const showsSame = () =>
        JSON.stringify(normalize(reloaded.messages).map(outline)) ===
        JSON.stringify(tab.messages.map(outline));
      await until(showsSame).catch(() => {});
      expect(normalize(reloaded.messages), 'a reloaded tab').toEqual(normalize(tab.messages));
    }
    return normalize({
      messages: tab.messages,
      status: tab.status,
      error: tab.error?.message,
      notes,
      requests: [...new Set(this.provider.requests)].map((body): unknown => JSON.parse(body)),
      effects: [...this.#effects.values()].toSorted(),
    });
  }

  async #until(isReached: () => unknown, sleep: Sleep): Promise<void> {
    for (let polls = 0; !isReached(); await sleep(this.#pollMs))
      if (++polls > 3_000) throw new Error(`This never happened: ${String(isReached)}`);
  }
}

/** Removes the random ids of messages, approvals and sources, and the ids of texts. */
function normalize<T>(value: T): T {
  function withoutIds(this: { role?: unknown; type?: unknown }, key: string, field: unknown): unknown {
    if (key === 'approval') return { ...(field as object), id: undefined, signature: undefined };
    const isRandom =
      key === 'sourceId' || (key === 'id' && ('parts' in this || ('text' in this && 'state' in this)));
    return isRandom ? undefined : field;
  }
  return JSON.parse(JSON.stringify(value, withoutIds)) as T;
}

/** Runs a case with the route and the transport that the SDK's manual uses. */
export async function withPlainSdk(
  one: Case,
  provider: ProviderName,
  modelFor = async (mock: MockProvider, name: ProviderName) => mock.model(name, realSleep),
): Promise<Outcome> {
  const trial = new Trial(one, 2);
  const model = await modelFor(trial.provider, provider);
  const same = <T>(value: T) => value;
  const ended = new AbortController();
  async function route(_: unknown, init?: RequestInit): Promise<Response> {
    const {
      messages,
      id: _id,
      trigger: _trigger,
      messageId: _messageId,
      ...body
    } = JSON.parse(init?.body as string) as Record<string, unknown>;
    const wrappers = { model: () => model, tools: same };
    const side = { ...wrappers, hidden: wrappers, messages: messages as UIMessage[], body };
    const result = await trial.answer(side, () => ({}), realSleep).catch(() => undefined);
    if (result === undefined) return new Response('Internal Server Error', { status: 500 });
    const chunks =
      'stream' in result
        ? toUIMessageStream({ stream: result.stream as ReadableStream<TextStreamPart<ToolSet>> })
        : result;
    const { body: bytes, headers } = createUIMessageStreamResponse({ stream: chunks });
    return new Response(bytes?.pipeThrough(new TransformStream(), { signal: init?.signal ?? ended.signal }), {
      headers,
    });
  }
  const transport = new DefaultChatTransport({ api: 'http://127.0.0.1/chat', fetch: route });
  const outcome = await trial.use((init) => new Chat({ ...init, transport }), realSleep, false);
  expect(outcome.messages.map(outline), 'the plain SDK').toEqual(one.shows);
  return outcome;
}

export function host(
  trial: Trial,
  cluster: ClusterManager,
  store: StateStoreFactory,
  model: Model,
  sleep: Sleep,
) {
  const Support = chat('support', (turn) => {
    const retry = { exhausted: 'throw' } as const;
    const side = {
      messages: turn.messages,
      body: turn.body ?? {},
      model: (options) => turn.model(model, options),
      tools: turn.tools,
      hidden: {
        model: (name) => durableModel(turn.run, model, { name, retry }),
        tools: (tools) => durableTools(turn.run, tools),
      },
    } satisfies Partial<Server>;
    return trial.answer(side, (call) => stepOf(call).key, sleep);
  });
  const web = gateway({ authenticate: ({ token = '' }) => ({ subject: token }) });
  return web.expose(Support, Support.host(cluster, undefined, { store, stateLoss: 'accepted' }).perUser);
}

export const tabsOf =
  (client: () => Client): Page['open'] =>
  (init) =>
    connectChat(Chat<UIMessage>, client().ref<ReturnType<typeof chat>>('support', 'one'), init);

/** The SDK signs approvals on a thread pool, for which simulated time doesn't wait. */
function signSynchronously(): void {
  const hmac = (key: unknown, data: unknown) =>
    createHmac('sha256', key as Uint8Array)
      .update(data as Uint8Array)
      .digest();
  const { subtle } = crypto;
  const spies = [
    vi.spyOn(subtle, 'importKey').mockImplementation(async (_, key) => key as never),
    vi.spyOn(subtle, 'digest').mockImplementation(async (_, data) => hmac('', data) as never),
    vi.spyOn(subtle, 'sign').mockImplementation(async (_, key, data) => hmac(key, data) as never),
    vi
      .spyOn(subtle, 'verify')
      .mockImplementation(async (_, key, signature, data) => hmac(key, data).equals(signature as Uint8Array)),
  ];
  onTestFinished(() => spies.forEach((spy) => spy.mockRestore()));
}

/** Runs a case in simulated time. With `crash`, the node crashes after that write of an earlier run, and restarts. */
export async function withChat(
  one: Case,
  provider: ProviderName,
  crash?: { index: number; writes: readonly string[] },
): Promise<{ outcome: Outcome; writes: readonly string[] }> {
  const [trial, injector] = [new Trial(one, 40), new CrashInjector(crash && { when: 'after', ...crash })];
  signSynchronously();
  let [restarting, outcome] = [Promise.resolve(), undefined as Outcome | undefined];
  await testCluster(
    {
      standalone: true,
      expectedErrors: [/a step failed/, /an answer failed/],
      host(cluster, store) {
        const sleep: Sleep = (ms, signal) => sleepOn(cluster, ms, signal);
        const interceptor = injector.interceptorOf(cluster.system.runtime as SimulatedRuntime);
        const crashing: StateStoreFactory = (context) => interceptRequests(store(context), interceptor);
        return host(trial, cluster, crashing, trial.provider.model(provider, sleep), sleep);
      },
      gateway: (web) => web,
    },
    async (test) => {
      const open = tabsOf(() => testClient(test, { token: 'ada' }));
      const kill = () => void (restarting = test.crash());
      outcome = await injector.during(kill, () => trial.use(open, test.sleep, true));
      await restarting;
    },
  );
  return { outcome: outcome as Outcome, writes: injector.writes };
}

export function expectSame({ differs }: Case, plain: Outcome, durable: Outcome): void {
  const differences = differs?.(plain, durable) ?? {};
  for (const [name, value] of Object.entries(differences))
    expect(value, `the listed difference in ${name}`).not.toEqual(plain[name as keyof Outcome]);
  expect(durable).toEqual({ ...plain, ...differences });
}
