// A chat on a simulated cluster, with tabs that use the SDK's chat class, the client and a gateway.
import { connect } from '@actor/client';
import { type ClusterManager, defineApp } from '@actor/cluster';
import { live, type StateStoreFactory } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { sleepOn, type TestCluster, testCluster, type TestClusterOptions } from '@actor/testkit';
import { type AppWorkflowsOptions, FinalError } from '@actor/workflow';
import {
  AbstractChat,
  type ChatInit,
  type ChatState,
  convertToModelMessages,
  type LanguageModel,
  stepCountIs,
  streamText,
  tool,
  type UIMessage,
} from 'ai';
import { expect, vi } from 'vitest';
import { z } from 'zod';
import { Internet, SimulatedGateway } from '../../gateway/test/internet.ts';
import { connectChat } from '../src/client/index.ts';
import { type Answer, chat, type Chats, stepOf, type Turn } from '../src/index.ts';
import { Script } from './scripted-model.ts';

/** Returns the texts of a message, and the states of its tool calls. */
export const outline = (message: UIMessage | undefined) =>
  (message?.parts ?? []).flatMap((part) =>
    'text' in part ? part.text : 'toolCallId' in part ? part.state : [],
  );

class Tab extends AbstractChat<UIMessage> {
  /** Every state of an answer that a stream has shown. */
  readonly frames: string[][] = [];

  constructor(init: ChatInit<UIMessage>) {
    const state: ChatState<UIMessage> = {
      status: 'ready',
      error: undefined,
      messages: [],
      pushMessage: (message) => void (state.messages = [...state.messages, structuredClone(message)]),
      popMessage: () => void state.messages.pop(),
      replaceMessage: (index, message) => {
        state.messages = state.messages.with(index, structuredClone(message));
        this.frames.push(outline(message));
      },
      snapshot: (value) => structuredClone(value),
    };
    super({ ...init, state });
  }

  get outlines(): string[][] {
    return this.messages.map(outline);
  }
}

export function supportApp(hosting?: AppWorkflowsOptions) {
  const script = new Script();
  /** The tool call of each idempotency key. */
  const payments = new Map<string, string>();
  const code = {
    modelStepName: 'model',
    afterPayment(_attempt: number) {},
    /** Replaces the whole answer. */
    answer: undefined as ((turn: Turn, model: LanguageModel) => Promise<Answer> | Answer) | undefined,
    toAnswer: (result: { stream: ReadableStream }): Answer => result,
  };
  const inputSchema = z.object({ index: z.int() });
  const Support = chat(
    'support',
    async (turn, sleep: (ms: number, signal?: AbortSignal) => Promise<void>) => {
      if (turn.body !== undefined)
        throw new FinalError(`${turn.run.startedBy} sent ${JSON.stringify(turn.body)}`);
      const model = script.model((signal) => sleep(script.pauseMs, signal));
      if (code.answer) return code.answer(turn, model);
      const pay = tool({
        inputSchema,
        async execute({ index }, call) {
          payments.set(stepOf(call).key, call.toolCallId);
          await sleep(500 + 2_000 * index);
          code.afterPayment(stepOf(call).attempt);
          return 'paid';
        },
      });
      const [wait, link, locate, dump] = [
        tool({
          inputSchema,
          execute: (_, { abortSignal }) =>
            sleep(60_000, abortSignal).then(() => abortSignal?.throwIfAborted()),
        }),
        tool({ inputSchema, execute: () => ({ url: new URL('https://shop.test') }) }),
        tool({ inputSchema, outputSchema: z.string() }),
        tool({ inputSchema, execute: () => 'x'.repeat(400_000) }),
      ];
      const result = streamText({
        model: turn.model(model, { name: code.modelStepName }),
        tools: turn.tools({ pay, refund: pay, wait, link, locate, track: locate, dump }),
        toolApproval: { refund: 'user-approval', track: 'user-approval' },
        messages: await convertToModelMessages(turn.messages),
        stopWhen: stepCountIs(5),
        onError() {},
      });
      return code.toAnswer(result);
    },
    { keepMs: 86_400_000 },
  );
  const nodes: ClusterManager[] = [];
  const app = defineApp((cluster) => {
    nodes.push(cluster);
    return Support.host(cluster, (ms, signal) => sleepOn(cluster, ms, signal), hosting);
  });
  return { script, code, payments, Support, app, nodes };
}

export async function inWorld(
  { hosting, ...options }: Partial<TestClusterOptions<Chats>> & { hosting?: AppWorkflowsOptions },
  body: (world: ReturnType<typeof supportApp> & ReturnType<typeof controlsOf>) => Promise<void>,
): Promise<void> {
  const support = supportApp(hosting);
  // The tabs need a runtime that outlives the nodes, and `testCluster` doesn't expose its simulation.
  const spy = vi.spyOn(Simulation.prototype, 'runtime');
  let internet: Internet;
  async function host(cluster: ClusterManager, store: StateStoreFactory): Promise<Chats> {
    internet ??= new Internet(spy.mock.contexts[0] as Simulation);
    spy.mockRestore();
    internet.reset();
    const chats = support.app(cluster, store);
    const web = new SimulatedGateway(cluster.inspect().nodeId, {
      authenticate: ({ token = '' }) => ({ subject: token }),
    });
    web.exposures.add(support.Support, chats.perUser);
    internet.gateways.set(web.nodeId, web);
    await cluster.open(web);
    return chats;
  }
  await testCluster({ ...options, host }, (test) =>
    body({ ...support, ...controlsOf(test, internet, host) }),
  );
}

function controlsOf(
  cluster: TestCluster<Chats>,
  internet: Internet,
  host: TestClusterOptions<Chats>['host'],
) {
  const runtime = internet.simulation.runtime('browser');
  const ref = (token = 'ada', key = 'one') =>
    connect({
      url: 'http://shop.test/actors',
      token,
      runtime,
      onError: (error) => expect(error).toMatchObject({ code: 'ACTOR_NO_ROUTE' }),
      WebSocket: internet.socketClass(runtime),
    }).ref<ReturnType<typeof supportApp>['Support']>('support', key);
  async function until(isReached: () => unknown): Promise<void> {
    for (const endMs = cluster.now() + 120_000; !(await isReached()); await cluster.sleep(50))
      expect(cluster.now(), String(isReached)).toBeLessThan(endMs);
  }
  return {
    cluster,
    internet,
    ref,
    until,
    random: () => runtime.random(),
    deploy: (options?: Parameters<typeof cluster.deploy>[1]) => cluster.deploy(host, options),
    open: (init: ChatInit<UIMessage> = {}, to = ref()) => connectChat(Tab, to, init),
    stored: () => live(cluster.app.get('ada/one')).transcript().get({ timeoutMs: 60_000 }),
  };
}
