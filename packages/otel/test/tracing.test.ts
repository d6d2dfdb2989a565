import {
  actor,
  ActorSystem,
  ask,
  type Interceptor,
  protocol,
  refuse,
  reliable,
  stream,
  tell,
} from '@actor/core';
import { context, diag, DiagLogLevel, propagation, SpanKind, SpanStatusCode } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import {
  BasicTracerProvider,
  InMemorySpanExporter,
  SimpleSpanProcessor,
} from '@opentelemetry/sdk-trace-base';
import { afterAll, afterEach, beforeAll, expect, test } from 'vitest';
import { tracing } from '../src/index.ts';

const exporter = new InMemorySpanExporter();
const tracerProvider = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
beforeAll(() => void context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable()));
afterAll(() => context.disable());
afterEach(() => exporter.reset());

const Shop = protocol('shop', {
  order: ask<string, string>(),
  note: tell<string>(),
  count: stream<number, number>(),
  refuse: ask<void, void, { closed: void }>(),
  fail: ask<void, void>(),
  later: tell<void>(),
});
const tracer = tracerProvider.getTracer('test');
const database = (): void => tracer.startSpan('query').end();
const shop = actor(Shop, {
  on: {
    async order(ctx, what) {
      await Promise.resolve();
      database();
      ctx.self.tell.note(what);
      return what;
    },
    note() {},
    async *count(_ctx, to) {
      for (let value = 1; value <= to; value += 1) {
        database();
        yield value;
      }
    },
    refuse() {
      throw refuse(Shop, 'closed');
    },
    fail() {
      throw new RangeError('no');
    },
    later: (ctx) => void ctx.after(1, () => void ctx.self.tell.note('later')),
  },
});

async function withTracedSystem(body: (system: ActorSystem) => unknown): Promise<void> {
  const system = new ActorSystem({ interceptors: [tracing({ tracerProvider })] });
  await body(system);
  await system.stop();
}

/** Returns the finished spans as a tree, keyed by span kind and name. */
function spanTree(parent?: string): Record<string, unknown> {
  const children = exporter.getFinishedSpans().filter((span) => span.parentSpanContext?.spanId === parent);
  return Object.fromEntries(
    children.map((span) => [`${SpanKind[span.kind]} ${span.name}`, spanTree(span.spanContext().spanId)]),
  );
}

test("a handler's span is a child of the send, and the parent of its calls and sends, even after an await", async () => {
  await withTracedSystem((system) => system.spawn(shop).ask.order('pen'));
  expect(spanTree()).toEqual({
    'CLIENT shop/order': {
      'SERVER shop/order': {
        'INTERNAL query': {},
        'PRODUCER shop/note': { 'CONSUMER shop/note': {} },
      },
    },
  });
  expect(exporter.getFinishedSpans().find(({ kind }) => kind === SpanKind.SERVER)?.attributes).toMatchObject({
    'rpc.system.name': 'actor',
    'rpc.method': 'shop/order',
  });
});

test('a stream handler keeps its context between values, and its spans end with the stream', async () => {
  await withTracedSystem(async (system) => {
    const values: number[] = [];
    for await (const value of system.spawn(shop).stream.count(9)) {
      values.push(value);
      if (value === 2) break;
    }
    expect(values).toEqual([1, 2]);
  });
  expect(spanTree()).toEqual({ 'CLIENT shop/count': { 'SERVER shop/count': { 'INTERNAL query': {} } } });
});

test('an error marks the client and server spans as failed, but a refusal (an error that the protocol declares) marks neither', async () => {
  await withTracedSystem(async (system) => {
    const ref = system.spawn(shop);
    await ref.ask.fail().catch(() => {});
    await ref.ask.refuse().catch(() => {});
  });
  const spans = exporter
    .getFinishedSpans()
    .map(({ kind, name, status, attributes }) => [
      `${SpanKind[kind]} ${name}`,
      status.code === SpanStatusCode.ERROR,
      attributes['error.type'],
    ]);
  expect(spans).toEqual([
    ['SERVER shop/fail', true, 'RangeError'],
    ['CLIENT shop/fail', true, 'ACTOR_REMOTE'],
    ['SERVER shop/refuse', false, undefined],
    ['CLIENT shop/refuse', false, undefined],
  ]);
});

test('a message sent from a timer is traced under the message whose handler set the timer', async () => {
  await withTracedSystem(async (system) => {
    const noted = new Promise<void>((resolve) => {
      const ref = system.spawn(actor(Shop, { on: { ...shop.definition.on, note: () => resolve() } }));
      ref.tell.later();
    });
    await noted;
  });
  expect(spanTree()).toEqual({
    'PRODUCER shop/later': { 'CONSUMER shop/later': {}, 'PRODUCER shop/note': { 'CONSUMER shop/note': {} } },
  });
});

test('an undeliverable message gets a failed span', async () => {
  await withTracedSystem(async (system) => {
    system.ref(Shop, 'nobody').tell.note('x');
    await system
      .ref(Shop, 'nobody')
      .ask.order('x')
      .catch(() => {});
    await reliable(system.spawn(shop)).tell.note('x');
  });
  const errors = exporter
    .getFinishedSpans()
    .map(({ kind, attributes }) => [SpanKind[kind], attributes['error.type']]);
  expect(errors).toEqual([
    ['PRODUCER', 'no-route'],
    ['CLIENT', 'ACTOR_NO_ROUTE'],
    ['CONSUMER', undefined],
    ['PRODUCER', undefined],
  ]);
});

test('an incoming traceparent is continued with its flags and state, and an invalid one is ignored', async () => {
  const [traceId, spanId] = ['0af7651916cd43dd8448eb211c80319c', 'b7ad6b7169203331'];
  const seen: unknown[] = [];
  const spy = {
    handle: (message: { readonly headers: unknown }, next: () => unknown) => (
      seen.push(message.headers),
      next()
    ),
  };
  const send = async (headers: Record<string, string>): Promise<void> => {
    const system = new ActorSystem({
      interceptors: [{ send: (_, next) => next(headers) }, tracing({ tracerProvider }), spy],
    });
    await system.spawn(shop).ask.order('pen');
    await system.stop();
  };
  await send({ traceparent: `00-${traceId}-${spanId}-01`, tracestate: 'vendor=1', tenant: 'a' });
  expect(exporter.getFinishedSpans().every((span) => span.spanContext().traceId === traceId)).toBe(true);
  expect(seen[0]).toEqual({
    traceparent: expect.stringMatching(`^00-${traceId}-(?!${spanId})[0-9a-f]{16}-01$`),
    tracestate: 'vendor=1',
    tenant: 'a',
  });
  exporter.reset();
  for (const traceparent of ['', 'x', `ff-${traceId}-${spanId}-01`, `00-${'0'.repeat(32)}-${spanId}-01`])
    await send({ traceparent });
  expect(exporter.getFinishedSpans().some((span) => span.spanContext().traceId === traceId)).toBe(false);
});

test('a handler that throws an unprintable value fails normally, and its span records the error', async () => {
  const { groups } = /(?<id>\d+)/.exec('42') ?? {};
  const unprintable = actor(Shop, {
    on: { ...shop.definition.on, fail: () => Promise.reject(groups as unknown as Error) },
  });
  await withTracedSystem(async (system) => {
    await expect(system.spawn(unprintable).ask.fail()).rejects.toMatchObject({
      code: 'ACTOR_REMOTE',
      cause: groups,
    });
  });
  const server = exporter.getFinishedSpans().find(({ kind }) => kind === SpanKind.SERVER);
  expect(server).toMatchObject({
    attributes: { 'error.type': '_OTHER' },
    status: { code: SpanStatusCode.ERROR },
  });
});

test("a stream's spans end only once if the consumer stops while the handler is waiting", async () => {
  const diagnostics: unknown[] = [];
  const recordDiagnostic = (...text: unknown[]): void => void diagnostics.push(text);
  const logger = { error: recordDiagnostic, warn: recordDiagnostic, info() {}, debug() {}, verbose() {} };
  diag.setLogger(logger, { logLevel: DiagLogLevel.WARN, suppressOverrideMessage: true });
  const waiting = actor(Shop, {
    on: {
      ...shop.definition.on,
      async *count(ctx) {
        yield 1;
        await new Promise((resolve) => ctx.signal.addEventListener('abort', resolve));
      },
    },
  });
  await withTracedSystem(async (system) => {
    for await (const value of system.spawn(waiting).stream.count(2)) {
      expect(value).toBe(1);
      // Let the handler start waiting for its second value.
      await new Promise((resolve) => void setImmediate(resolve));
      break;
    }
  });
  diag.disable();
  expect(diagnostics).toEqual([]);
  expect(exporter.getFinishedSpans()).toHaveLength(2);
});

test('baggage reaches the handler and the actors it calls, even without a span around the first send', async () => {
  const seen: unknown[] = [];
  const spy: Interceptor = {
    handle: (_, next) => {
      seen.push(Object.fromEntries(propagation.getActiveBaggage()?.getAllEntries() ?? []));
      return next();
    },
  };
  const baggageEntries = { tenant: { value: 'Åcme, Ltd; 50 %' }, region: { value: 'eu' } };
  const request = propagation.setBaggage(context.active(), propagation.createBaggage(baggageEntries));
  const system = new ActorSystem({ interceptors: [tracing({ tracerProvider }), spy] });
  const ref = system.spawn(shop);
  await context.with(request, () => ref.ask.order('pen'));
  await ref.ask.order('pen');
  await system.stop();
  expect(seen).toEqual([baggageEntries, baggageEntries, {}, {}]);
});

test("baggage entries that don't fit the header are dropped, and malformed entries are ignored", async () => {
  const headers: unknown[] = [];
  const spy: Interceptor = {
    handle: (message, next) => {
      headers.push(message.headers?.['baggage']);
      return next();
    },
  };
  const ask = async (...before: readonly Interceptor[]): Promise<void> => {
    const system = new ActorSystem({ interceptors: [...before, tracing({ tracerProvider }), spy] });
    await system.spawn(shop).ask.order('pen');
    await system.stop();
  };
  const entries = { a: { value: 'x' }, long: { value: 'x'.repeat(2_000) }, b: { value: 'y' } };
  const request = propagation.setBaggage(context.active(), propagation.createBaggage(entries));
  await context.with(request, () => ask());
  await ask({ send: (_, next) => next({ baggage: 'a=1;ttl=5, =2,b,%zz=1, c = 3 ' }) });
  expect([headers[0], headers[2]]).toEqual(['a=x,b=y', 'a=1;ttl=5,c=3']);
});

test('a caller has a context only inside a span or with baggage', () => {
  const hasContext = () => tracing({ tracerProvider }).hasContext?.();
  const baggage = propagation.createBaggage({ tenant: { value: 'acme' } });
  expect(hasContext()).toBe(false);
  expect(tracer.startActiveSpan('request', hasContext)).toBe(true);
  expect(context.with(propagation.setBaggage(context.active(), baggage), hasContext)).toBe(true);
});
