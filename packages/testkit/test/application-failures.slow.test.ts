import { defineApp } from '@actor/cluster';
import { ActorError, ask, durable, live, message, protocol, tell, view } from '@actor/core';
import { expect, test } from 'vitest';
import { type TestCluster, testCluster, type TestClusterOptions } from '../src/index.ts';

class Point {
  move(): void {}
}

const Room = protocol('room', {
  start: ask(),
  tick: tell(),
  place: ask(),
  grow: ask(),
  timeOut: tell(),
  plan: ask(),
  hang: tell(),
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
    plan: (ctx) => ctx.remind('hang', { afterMs: 1_000 }, message('hang')),
    hang: () => new Promise<void>(() => {}),
    timeOut() {
      throw new ActorError('ACTOR_ASK_TIMEOUT', 'the peer is silent');
    },
  },
});
const host = defineApp((cluster) => cluster.entities(room));
type Rooms = ReturnType<typeof host>;
type Body = (t: TestCluster<Rooms>) => unknown;
const run = (body: Body, options: Partial<TestClusterOptions<Rooms>> = {}) =>
  testCluster({ host, standalone: true, ...options }, body);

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
  [
    'a reminder whose handler hangs',
    (t) =>
      t.app
        .get('r')
        .ask.plan()
        .then(() => t.sleep(120_000)),
  ],
])('the failure of %s fails the test, unless it is expected', async (_, body) => {
  await expect(run(body)).rejects.toThrow(/list them in expectedErrors.*\n {2}error: room\/r/);
  await run(body, { expectedErrors: [/room\/r/] });
});

test('strict: true is accepted, and strict: false names its upgrade step', async () => {
  await run(() => {}, { strict: true });
  await expect(run(() => {}, { strict: false as never })).rejects.toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
    message: expect.stringContaining('"List the errors that a test expects" in UPGRADING.md'),
  });
});

test('a restart excuses an interrupted call for a minute, and no other failure', async () => {
  const afterCrash = (waitMs: number, method: 'timeOut' | 'tick') =>
    run(async (t) => {
      await t.crash();
      await t.sleep(waitMs);
      t.app.get('r').tell[method]();
    });
  await afterCrash(0, 'timeOut');
  await expect(afterCrash(61_000, 'timeOut')).rejects.toThrow(/error: .*the peer is silent/);
  await expect(afterCrash(0, 'tick')).rejects.toThrow(/error: room\/r/);
});

test('a handler that fails also fails a test with crashes', async () => {
  const body: Body = (t) => t.withCrashes(() => t.app.get('r').ask.start());
  await expect(run(body, { crashes: true })).rejects.toThrow(/error: room\/r: actor failed/);
});
