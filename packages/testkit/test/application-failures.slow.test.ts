import { defineApp } from '@actor/cluster';
import { ActorError, ask, durable, live, message, protocol, tell, view } from '@actor/core';
import { afterEach, expect, test, vi } from 'vitest';
import { type TestCluster, testCluster, type TestClusterOptions, testCrashes } from '../src/index.ts';

class Point {
  move(): void {}
}

const Room = protocol('room', {
  start: ask(),
  tick: tell(),
  place: ask(),
  grow: ask(),
  timeOut: tell(),
  broken: view<void, number>(),
});
const room = durable(Room, {
  state: () => ({ best: null as unknown }),
  views: {
    broken() {
      throw new ActorError('ACTOR_FORBIDDEN', 'not for you');
    },
  },
  on: {
    start: (ctx) => void ctx.every(500, message('tick')),
    tick: ({ state }) => void (state.best = new Point()),
    place: ({ state }) => void (state.best = new Point()),
    grow: ({ state }) => void (state.best = new Uint8Array(1_100_000)),
    timeOut() {
      throw new ActorError('ACTOR_ASK_TIMEOUT', 'the peer is silent');
    },
  },
});
const host = defineApp({ edition: 2027 }, (cluster) => cluster.entities(room));
type Rooms = ReturnType<typeof host>;
type Body = (t: TestCluster<Rooms>) => unknown;
const run = (body: Body, options: Partial<TestClusterOptions<Rooms>> = {}) =>
  testCluster({ host, standalone: true, ...options }, body);
const spyOnWarnings = () => vi.spyOn(console, 'warn').mockImplementation(() => {});

afterEach(() => void vi.restoreAllMocks());

test('a timer whose handler fails with an ActorError fails the test, unless that is expected', async () => {
  const start: Body = (t) => t.app.get('r').ask.start();
  await expect(run(start)).rejects.toThrow(/error: room\/r: actor failed/);
  await run(start, { expectedErrors: [/actor failed/] });
});

test.each<[string, Body]>([
  ['an ask', (t) => expect(t.app.get('r').ask.place()).rejects.toThrow('place')],
  ['a write that is too large', (t) => expect(t.app.get('r').ask.grow()).rejects.toThrow('bytes')],
  ['a view', (t) => expect(live(t.app.get('r')).broken().get()).rejects.toThrow('not for you')],
  ['a tell with a retryable error', (t) => t.app.get('r').tell.timeOut()],
])('the failure of %s fails a strict test, and makes any other warn', async (_, body) => {
  const warn = spyOnWarnings();
  await expect(run(body, { strict: true })).rejects.toThrow(
    /The application had errors.*\n {2}error: room\/r/,
  );
  await run(body, { expectedErrors: [/room\/r/] });
  expect(warn).not.toHaveBeenCalled();
  await run(body);
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringMatching(/strict: true.*\n {2}room\/r/));
});

test('a restart excuses an interrupted call for a minute, and no other failure', async () => {
  const afterCrash = (waitMs: number, method: 'timeOut' | 'tick') =>
    run(
      async (t) => {
        await t.crash();
        await t.sleep(waitMs);
        t.app.get('r').tell[method]();
      },
      { strict: true },
    );
  await afterCrash(0, 'timeOut');
  await expect(afterCrash(61_000, 'timeOut')).rejects.toThrow(/error: .*the peer is silent/);
  await expect(afterCrash(0, 'tick')).rejects.toThrow(/error: room\/r/);
});

test('testCrashes warns once of a handler that fails', async () => {
  const warn = spyOnWarnings();
  const counter = durable(protocol('counter', { add: ask(), fail: tell() }), {
    state: () => ({ total: 0 }),
    on: { add: ({ state }) => void (state.total += 1), fail: () => void JSON.parse('') },
  });
  await testCrashes({
    host: (cluster, store) => cluster.entities(counter, { store }).get('c'),
    run: (ref) => (ref.tell.fail(), ref.ask.add()),
    invariant() {},
  });
  expect(warn).toHaveBeenCalledExactlyOnceWith(expect.stringContaining('counter/c: actor failed'));
});
