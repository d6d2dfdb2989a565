// An application in which every kind of handler, step, tool and route fails. Each failure has the code `failed-in-SITE`.
import { inspect } from 'node:util';
import { chat } from '@actor/ai';
import { mcpHandler } from '@actor/ai/mcp';
import { ClusterManager, defineApp } from '@actor/cluster';
import * as core from '@actor/core';
import { gateway } from '@actor/gateway';
import { tracing } from '@actor/otel';
import { serve } from '@actor/serve';
import { postgresBackend } from '@actor/serve/postgres';
import { raftBackend } from '@actor/serve/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { FinalError, runProtocol, workflow, workflows } from '@actor/workflow';
import { convertToModelMessages, stepCountIs, streamText, tool } from 'ai';
import { MockLanguageModelV4 } from 'ai/test';
import { z } from 'zod';
import { fail, failure } from './failure.mjs';
import { worker } from './worker.mjs';

const { actor, ask, durable, message, protocol, refusals, refuse, stream, tell, topic, userView, view } =
  core;
const everything = (value) =>
  inspect(value, { depth: null, customInspect: false, maxArrayLength: null, maxStringLength: null });
const places = { spans: [], events: [], remote: [] };

const failing = (site) => (ctx, payload) => fail(site, ctx.state, ctx.headers, payload);

const transport = memory({ fabric: memoryFabric() });
const backend = process.env.DATABASE_URL ? postgresBackend({ transport }) : await raftBackend();

const text = z.string();
const Account = protocol('account', {
  open: ask(text, z.void()),
  sync: ask(text, z.void()),
  async: ask(text, z.void()),
  object: ask(text, z.void()),
  refuses: ask(text, z.void(), refusals({ no: z.void() })),
  nested: ask(text, z.void()),
  unstorable: ask(text, z.void()),
  later: ask(text, z.void()),
  duplicate: ask(text, z.void()),
  told: tell(text),
  reminded: tell(text),
  sent: tell(text),
  lines: stream(text, text),
  broken: view(undefined, text),
  mine: userView(undefined, text),
  opened: view(undefined, z.boolean()),
});
const account = durable(Account, {
  state: () => ({ secret: '' }),
  views: { broken: failing('view'), mine: failing('user-view'), opened: ({ state }) => state.secret !== '' },
  on: {
    open: ({ state }) => void (state.secret = 'MARK_STATE'),
    sync: failing('handler'),
    async: async (ctx, payload) => failing('async-handler')(ctx, await Promise.resolve(payload)),
    object(ctx, payload) {
      // oxlint-disable-next-line typescript/only-throw-error -- some clients throw plain objects
      throw { message: 'MARK_MESSAGE', code: 'failed-in-thrown-object', state: ctx.state.secret, payload };
    },
    refuses() {
      throw refuse(Account, 'no');
    },
    nested: async (ctx, payload) => ctx.entities(Start).get('MARK_ID').ask.ping(payload),
    unstorable: ({ state }, payload) => void (state.secret = { payload, callback() {} }),
    later(ctx, payload) {
      ctx.log.warn({ results: [{ reason: failure('own-log-line', payload) }] }, 'a call failed');
      ctx.remind('soon', { afterMs: 0 }, message('reminded', payload));
      ctx.outbox(Account, 'MARK_ID').tell.sent(payload);
      ctx.afterCommit(() => fail('after-commit', payload));
    },
    // The error of a violated constraint quotes the row.
    duplicate: (ctx, payload) =>
      backend.db?.onCommit(ctx, (sql) => sql.query('insert into public.name values ($1), ($1)', [payload])),
    told: failing('tell'),
    reminded: failing('reminder'),
    sent: failing('outbox-message'),
    async *lines(ctx, payload) {
      yield 'first';
      fail('stream', ctx.state, payload);
    },
  },
});

const Start = protocol('start', { ping: ask(text, z.void()) });
const start = durable(Start, { state: () => ({}), onStart: () => fail('on-start'), on: { ping() {} } });
const Ledger = protocol('ledger', { add: ask(text, z.void()) });
const ledger = durable(Ledger, {
  state: () => ({}),
  apply: (_, event) => fail('apply', event),
  on: { add: (ctx, payload) => ctx.record({ payload }) },
});
const Listed = protocol('listed', { set: ask(text, z.void()) });
const listed = durable(Listed, {
  state: () => ({ name: '' }),
  on: { set: ({ state }, payload) => void (state.name = payload) },
});
const Plain = protocol('plain', { crash: ask(text), wait: tell(text) });
const plain = actor(Plain, {
  state: () => ({ secret: 'MARK_STATE' }),
  onStop: () => fail('on-stop'),
  on: { crash: failing('plain-actor'), wait: (ctx, payload) => ctx.after(0, () => fail('timer', payload)) },
});

const Order = protocol('order', { run: ask(text, text) });
const once = { retry: { max: 0, exhausted: 'throw' } };
const order = workflow(Order, async (run, input) => {
  const undo = (result) => fail('undo', result);
  const result = await run.step('load', () => 'MARK_RESULT', { undo, retry: { max: 0 } });
  await run.entities(Account).get('MARK_ID').ask.open(input);
  await run.entities(Account).get('MARK_ID').read.opened();
  const steps = {
    caught: () => fail('step', input, result),
    unhandled: () => void Promise.reject(failure('unhandled-rejection', input)),
    // This error must not end the process.
    timer: () => new Promise((resolve) => setTimeout(() => (resolve(), fail('timer-of-a-step', input)))),
    final() {
      throw new FinalError('Declined.', { cause: failure('cause-of-final-error', input) });
    },
  };
  for (const [name, body] of Object.entries(steps)) await run.step(name, body, once).catch(() => {});
  await run
    .entities(Account)
    .get('MARK_ID')
    .ask.sync(input, once)
    .catch(() => {});
  if (run.id.endsWith('/cancels')) throw run.cancel('to run the undo');
  fail('workflow-function', input, result);
});

const usage = { inputTokens: { total: 1 }, outputTokens: { total: 1 } };
const model = new MockLanguageModelV4({
  async doStream({ prompt }) {
    if (prompt.at(-1).role === 'tool') fail('model', prompt);
    const parts = ['look', 'raw'].map((name) => ({
      type: 'tool-call',
      toolCallId: name,
      toolName: name,
      input: '{}',
    }));
    const finish = { type: 'finish', usage, finishReason: { unified: 'tool-calls', raw: 'tool-calls' } };
    return { stream: ReadableStream.from([...parts, finish]) };
  },
});
const failingTool = (site) => tool({ inputSchema: z.object({}), execute: () => fail(site) });
const Support = chat('support', async (turn) => {
  const result = streamText({
    model: turn.model(model, { retry: { max: 0 } }),
    tools: {
      ...turn.tools({ look: failingTool('tool') }, { retry: { max: 0 } }),
      raw: failingTool('raw-tool'),
    },
    messages: await convertToModelMessages(turn.messages),
    stopWhen: stepCountIs(2),
  });
  return turn.chatId.endsWith('/own-stream') ? result.toUIMessageStream() : result;
});

const app = defineApp((cluster) => ({
  cluster,
  accounts: cluster.entities(account),
  starts: cluster.entities(start),
  ledgers: cluster.entities(ledger),
  listed: cluster.entities(listed, {
    index: { fields: ({ name }) => ({ name: name && fail('index', name) }) },
  }),
  orders: workflows(cluster, order, { onStuck: (run) => fail('on-stuck', run) }),
  chats: Support.host(cluster),
}));

const web = gateway({
  authenticate({ token }) {
    if (token.startsWith('broken')) fail('authenticate', token);
    return { subject: token.split(':')[0] };
  },
});
function expose({ accounts, starts, ledgers, listed, orders, chats }) {
  const ownerOnly =
    (entities) =>
    ({ user, key }) =>
      key === 'broken' ? fail('to', user) : key.split('/')[0] === user.subject && entities.get(key);
  for (const [Protocol, entities] of [
    [Account, accounts],
    [Start, starts],
    [Ledger, ledgers],
    [Listed, listed],
  ])
    web.expose(Protocol, { messages: Object.keys(Protocol.messages), to: ownerOnly(entities) });
  web.expose(runProtocol(Order), { messages: ['start', 'status', 'run'], to: ownerOnly(orders) });
  web.expose(Support, chats.perUser);
  return web.expose(topic('news', text), { allow: ({ user }) => fail('allow', user) });
}

const fabric = memoryFabric();
const span = new Proxy(
  { spanContext: () => ({ traceId: '1'.repeat(32), spanId: '1'.repeat(16), traceFlags: 1 }) },
  { get: (own, name) => own[name] ?? ((...parts) => (places.spans.push(parts), span)) },
);
const tracer = { startSpan: (name, options) => (places.spans.push([name, options]), span) };
/** Prints everything that it gets, at every level. */
function ownLogger(bindings) {
  const log = (...line) => console.log(everything([bindings, line]));
  const child = (more) => ownLogger({ ...bindings, ...more });
  return { trace: log, debug: log, info: log, warn: log, error: log, child };
}
const logging = process.env.LOGGER === 'own' ? { logger: ownLogger({}) } : { logLevel: 'trace' };
const interceptor = {
  send(one, next) {
    if (one.payload === 'stop') fail('interceptor', one);
    return next({ ...one.headers, tenant: 'MARK_HEADER' });
  },
};

/** Calls a plain actor from a node of its own, which has no store. */
async function callFromAnotherNode() {
  const nodes = ['near', 'far'].map(
    (nodeName) =>
      new ClusterManager({ clusterName: 'pair', nodeName, transport: memory({ fabric }), ...logging }),
  );
  await Promise.all(nodes.map((node) => node.start()));
  await nodes[0].join(nodes[1].address);
  const { address } = nodes[1].registerActor(plain, { name: 'MARK_ID' });
  const error = await nodes[0].system
    .ref(Plain, address)
    .ask.crash('MARK_PAYLOAD')
    .catch((caught) => caught);
  places.remote.push(error);
  for (const node of nodes) await node.stop();
}

async function failPlainActors(system) {
  const ref = core.withHeaders(system.spawn(plain), { tenant: 'MARK_HEADER' });
  // An application that prints an error of a call prints its cause too.
  await ref.ask.crash('MARK_PAYLOAD').catch(console.error);
  ref.tell.wait('MARK_PAYLOAD');
  await ref.ask.crash('stop').catch(console.error);
  const workers = core.withHeaders(system.spawn(core.pool(worker, { threads: 1, policy: 'random' })), {
    tenant: 'MARK_HEADER',
  });
  for (const name of ['crash', 'exit'])
    await workers.ask[name]('MARK_PAYLOAD', { timeoutMs: 60_000 }).catch(console.error);
}

function routes({ cluster, accounts, orders }) {
  const mcp = mcpHandler(web);
  const handlers = {
    '/mcp': mcp,
    '/throws': (request) => fail('route', request.headers),
    '/calls': () =>
      core.withHeaders(accounts.get('MARK_ID'), { tenant: 'MARK_HEADER' }).ask.sync('MARK_PAYLOAD'),
    '/stuck': () => orders.get('ada/stuck').result(),
    async '/actors-without-a-store'(_, response) {
      await Promise.all([cluster.system, new core.ActorSystem()].map(failPlainActors));
      await callFromAnotherNode();
      response.end();
    },
    async '/places'(_, response) {
      const events = [places.events, cluster.system.failures()];
      const history = await orders.get('ada/stuck').history();
      const exported = [await cluster.exportPage({})];
      while (exported.at(-1).cursor)
        exported.push(await cluster.exportPage({ cursor: exported.at(-1).cursor }));
      const all = Object.entries({ ...places, events, history, exported });
      response.end(JSON.stringify(Object.fromEntries(all.map(([name, value]) => [name, everything(value)]))));
    },
    '/crash'(_, response) {
      response.end();
      void Promise.reject(failure('uncaught-error'));
    },
  };
  return (request, response) => handlers[request.url](request, response);
}

const { cluster } = await serve(app, {
  name: 'secrets',
  backend,
  config: {
    ...logging,
    interceptors: [tracing({ tracerProvider: { getTracer: () => tracer } }), interceptor],
  },
  routes,
  gateway: expose,
});
for await (const event of cluster.system.events()) places.events.push(event);
