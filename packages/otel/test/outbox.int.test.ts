import { ClusterManager } from '@actor/cluster';
import {
  ask,
  durable,
  memoryStateStore,
  protocol,
  refuse,
  silentLogger,
  tell,
  type Undelivered,
} from '@actor/core';
import { memory, memoryFabric } from '@actor/transport-memory';
import { context, SpanKind } from '@opentelemetry/api';
import { AsyncLocalStorageContextManager } from '@opentelemetry/context-async-hooks';
import {
  BasicTracerProvider,
  InMemorySpanExporter,
  SimpleSpanProcessor,
} from '@opentelemetry/sdk-trace-base';
import { expect, onTestFinished, test } from 'vitest';
import { tracing } from '../src/index.ts';

const Account = protocol('account', {
  transfer: ask(),
  credit: tell<number, { closed: void }>(),
  refund: tell<Undelivered<number, { closed: void }>>(),
});

test('an outbox message and its onFailure message continue the trace of their sender', async () => {
  context.setGlobalContextManager(new AsyncLocalStorageContextManager().enable());
  onTestFinished(() => context.disable());
  const exporter = new InMemorySpanExporter();
  const tracerProvider = new BasicTracerProvider({ spanProcessors: [new SimpleSpanProcessor(exporter)] });
  const cluster = new ClusterManager({
    clusterName: 'bank',
    nodeName: 'a',
    transport: memory({ fabric: memoryFabric() }),
    logger: silentLogger,
    interceptors: [tracing({ tracerProvider })],
  });
  let onRefund = (): void => {};
  const refunded = new Promise<void>((resolve) => (onRefund = resolve));
  const account = durable(Account, {
    state: () => ({}),
    on: {
      transfer: (ctx) => ctx.outbox(Account, 'bob').tell.credit(1, { onFailure: 'refund' }),
      credit: () => {
        throw refuse(Account, 'closed');
      },
      refund: () => onRefund(),
    },
  });
  const accounts = cluster.entities(account, { store: memoryStateStore(), stateLoss: 'accepted' });
  await cluster.start();
  await accounts.get('ada').ask.transfer();
  await refunded;
  await cluster.stop();

  const spans = exporter.getFinishedSpans();
  const labels = new Map(
    spans.map((span) => [span.spanContext().spanId, `${SpanKind[span.kind]} ${span.name}`]),
  );
  const parents = spans.map((span) => [
    labels.get(span.spanContext().spanId),
    labels.get(span.parentSpanContext?.spanId ?? ''),
  ]);
  expect(Object.fromEntries(parents)).toEqual({
    'CLIENT account/transfer': undefined,
    'SERVER account/transfer': 'CLIENT account/transfer',
    'PRODUCER account/credit': 'SERVER account/transfer',
    'CONSUMER account/credit': 'PRODUCER account/credit',
    'CONSUMER account/refund': 'PRODUCER account/credit',
  });
  expect(new Set(spans.map((span) => span.spanContext().traceId)).size).toBe(1);
});
