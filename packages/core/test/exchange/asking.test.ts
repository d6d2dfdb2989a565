import { ActorError, ask, protocol, silentLogger, stream, tell } from '@actor/core';
import { Asking, type AskingLine, type OpenRequest, type Recipient } from '@actor/core/internal';
import { expect, test } from 'vitest';
import { OpenRequests } from '../../src/exchange/open-requests.ts';
import { failure, TestSystem } from '../test-system.ts';

const Box = protocol('box', { put: tell(), get: ask<void, string>(), list: stream<void, string>() });

/** Creates a ref whose messages go to a fake line that records its calls. */
function open(overrides: Partial<AskingLine<Recipient>> = {}, requestsMax?: number) {
  const world = new TestSystem();
  const requests: OpenRequest[] = [];
  const calls: string[] = [];
  const line: AskingLine<Recipient> = {
    hasRoom: true,
    queueFull: () => new ActorError('ACTOR_SEND_QUEUE_FULL', 'full'),
    message: (_to, _envelope, request) => void (request && requests.push(request)),
    credit: () => {},
    takeBack: ({ sink }) => sink.stage === 'queued',
    cancel: (_id, isExpired) => void calls.push(isExpired ? 'expire' : 'cancel'),
    ...overrides,
  };
  const asking = new Asking(line, {
    logger: silentLogger,
    requestsMax,
    discard: ({ method }, _recipient, reason) => void calls.push(`${method.name} ${reason}`),
  });
  const to: Recipient = {
    address: 'far://away/box',
    uid: undefined,
    watch() {},
    unwatch() {},
    send: (envelope) => asking.send(to, envelope),
  };
  world.system.attach({ origin: 'far://here', recipient: () => to });
  const request = (at: number): OpenRequest => requests[at] ?? expect.unreachable(`no request ${at}`);
  return { world, asking, request, calls, ref: world.system.ref(Box, to.address) };
}

test('a late reply to a finished request is not delivered to a newer request that reuses the same entry of the request table', async () => {
  const { world, asking, request, ref } = open();
  await world.error(ref.ask.get(undefined, { timeoutMs: 10 }));
  const next = ref.ask.get();
  asking.answer(request(0).id, true, () => 'late');
  asking.answer(request(1).id, true, () => 'mine');
  expect(await world.value(next)).toBe('mine');
});

test('a request id does not repeat after its slot in the request table has been reused 65,536 times', () => {
  const requests = new OpenRequests();
  const ids = new Set<number>();
  for (let count = 0; count <= 70_000; count += 1) {
    const request = requests.add(undefined as never, undefined as never, undefined as never);
    if (requests.get(request.id) === request && requests.remove(request)) ids.add(request.id);
  }
  expect(ids.size).toBe(70_001);
});

test('an expired request becomes a dead letter if it is still queued, and is cancelled on the peer if it was sent', async () => {
  const { world, request, calls, ref } = open();
  const asks = [10, 20].map((timeoutMs) => failure(ref.ask.get(undefined, { timeoutMs })));
  request(1).sink.stage = 'sent';
  await world.value(Promise.all(asks));
  expect(calls).toEqual(['get expired', 'expire']);
});

test('a request that is cancelled while it is being encoded is removed from the request table', async () => {
  const controller = new AbortController();
  const { world, calls, ref } = open({ message: () => controller.abort() }, 1);
  await world.error(ref.ask.get(undefined, { signal: controller.signal }));
  expect(await world.error(ref.ask.get())).toMatchObject({ code: 'ACTOR_ASK_TIMEOUT' });
  expect(calls).toEqual(['get cancelled', 'get expired']);
});

test('at the limit of open requests, asks are rejected but tells are accepted', async () => {
  const { world, calls, ref } = open({}, 1);
  void failure(ref.ask.get());
  expect(await world.error(ref.ask.get())).toMatchObject({ code: 'ACTOR_SEND_QUEUE_FULL' });
  expect(ref.tell.put()).toBe('accepted');
  expect(calls).toEqual(['get queue-full']);
});

test('a stream that receives the wrong kind of reply fails locally and is cancelled on the peer', async () => {
  const { world, asking, request, calls, ref } = open();
  const first = failure(ref.stream.list().next());
  asking.answer(request(0).id, true, () => 'one');
  expect(await world.value(first)).toMatchObject({ code: 'ACTOR_BAD_FRAME', outcome: 'unknown' });
  expect(calls).toEqual(['cancel']);
});

test('when the connection is lost, queued requests fail with the outcome "none" and sent ones with "unknown"', async () => {
  const { world, asking, request, ref } = open();
  const asks = [failure(ref.ask.get()), failure(ref.ask.get())];
  request(1).sink.stage = 'sent';
  asking.end((outcome) => new ActorError('ACTOR_LINK_LOST', 'lost', { outcome }));
  expect(await world.value(Promise.all(asks))).toMatchObject([{ outcome: 'none' }, { outcome: 'unknown' }]);
});
