import { type ActorRef, live } from '@actor/core';
import { type Method, ViewReader } from '@actor/core/internal';
import { expect, onTestFinished, test, vi } from 'vitest';
import { List, ListSystem, record } from './list.ts';

const readerOf = (list: ActorRef) => new ViewReader(list, List.methods.get('items') as Method, undefined);

test('every request for a view is counted as processed', async () => {
  const t = new ListSystem();
  const list = t.spawn();
  const watch = record(live(list).items());
  await t.value(live(list).items().get());
  await t.value(readerOf(list).position());
  watch.unsubscribe();
  await t.advance();
  expect(t.system.stats()).toMatchObject({ sent: 3, processed: 3 });
});

test('a watch that is cancelled while an interceptor delays it causes no unhandled rejection', async () => {
  const onRejection = vi.fn();
  process.on('unhandledRejection', onRejection);
  onTestFinished(() => void process.off('unhandledRejection', onRejection));
  const t = new ListSystem();
  const list = t.spawn({ interceptors: [{ handle: (_, next) => t.sleep(100).then(next) }] });
  await t.advance();
  const controller = new AbortController();
  void readerOf(list).watch(controller.signal, { onValue() {}, onStale() {} });
  controller.abort();
  await t.advance(200);
  await new Promise(setImmediate);
  expect(onRejection).not.toHaveBeenCalled();
});
