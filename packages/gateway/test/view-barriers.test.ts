// Tests that a watch starts with a fresh value, and that a client reads its own writes.
import { reliable } from '@actor/client';
import { ViewReader } from '@actor/core/internal';
import { afterEach, describe, expect, test, vi } from 'vitest';
import { listWorld, record } from './list-world.ts';
import type { Room } from './room.ts';
import { numbers } from './world.ts';

afterEach(() => void vi.restoreAllMocks());

/** Starts a page that watches the list. The owner has just sent a value, so it delays the next one. */
async function watchingPage(nodes = 'ab') {
  const setup = await listWorld(nodes);
  const { world, add } = setup;
  world.internet.delayMs = 1;
  const { ref, views } = setup.page();
  const texts = record(views.texts());
  await world.pass(200);
  await add('first');
  await world.pass(5);
  /** Returns the view's state at the moment when the call settles. */
  const stateAfter = (call: Promise<unknown>) =>
    world.settle(
      call.then(
        () => texts.last,
        () => texts.last,
      ),
    );
  return { ...setup, ref, views, texts, stateAfter };
}

const showing = (...texts: string[]) => ({ status: 'live', value: ['first', ...texts] });

/** Delays the next request for the owner's position. */
function delayPositions(pause: () => Promise<void>) {
  vi.spyOn(ViewReader.prototype, 'position').mockImplementationOnce(async function (this: ViewReader) {
    await pause();
    return this.position();
  });
}

test('the first value of a watch includes a write that the shared stream has not delivered yet', async () => {
  const { world, page, add } = await watchingPage();
  await add('pen');
  const late = record(page({ token: 'bob' }).views.texts());
  await world.pass(200);
  expect(late.states.slice(1)).toEqual([showing('pen')]);
});

test('the first live value after a reconnect includes a write that the shared stream has not delivered yet', async () => {
  const { world, add, texts } = await watchingPage();
  const lost = world.wire;
  lost.cut();
  await world.simulation.runUntil(() => world.internet.wires.at(-1) !== lost);
  world.wire.stall();
  await world.pass(200);
  const seenCount = texts.states.length;
  await add('pen');
  await world.pass(5);
  await add('ink');
  world.wire.flow();
  await world.pass(200);
  expect(texts.states.slice(seenCount).filter(({ status }) => status === 'live')).toEqual([
    showing('pen', 'ink'),
  ]);
});

describe('a view shows the effect of', () => {
  test('an ask when it resolves', async () => {
    const { ref, stateAfter, texts } = await watchingPage();
    for (const count of [1, 2, 3])
      expect(await stateAfter(ref.ask.add(String(count - 1)))).toEqual(showing(...numbers(count)));
    expect(texts.statuses).not.toContain('stale');
  });

  test('a reliable tell when it resolves', async () => {
    const { ref, stateAfter } = await watchingPage();
    expect(await stateAfter(reliable(ref).tell.post('pen'))).toEqual(showing('pen'));
  });

  test('an ask that fails after it has written', async () => {
    const { ref, stateAfter } = await watchingPage();
    expect(await stateAfter(ref.ask.addAndRefuse('pen'))).toEqual(showing('pen'));
  });

  test.each(['b', 'c'])('an ask whose reply is resent after a reconnect to node %s', async (node) => {
    const { world, ref, stateAfter } = await watchingPage('acb');
    const added = ref.ask.add('pen');
    await world.pass(1);
    world.internet.only = node;
    world.wire.cut();
    // The resent patch precedes the reply. The gateway's confirmation for the new connection follows it.
    expect(await stateAfter(added)).toEqual({ ...showing('pen'), status: 'stale' });
    expect(world.service('c').inspect()['relayed']).toBe(Number(node === 'c'));
    expect(await stateAfter(ref.ask.add('ink'))).toEqual(showing('pen', 'ink'));
  });

  test('an ask of a client that is behind on acknowledgements', async () => {
    const { world, ref, add, stateAfter } = await watchingPage();
    world.internet.delayMs = 300;
    const large = 'x'.repeat(70_000);
    const added = ref.ask.add('pen');
    await add(large);
    expect(await stateAfter(added)).toEqual(showing(large, 'pen'));
  });
});

test('a reliable tell that is repeated in a new session never leaves the view live without its effect', async () => {
  const { world, ref, texts, stateAfter } = await watchingPage();
  world.internet.only = 'a';
  const posted = reliable(ref).tell.post('pen');
  world.crash('b');
  expect([showing('pen'), { ...showing(), status: 'stale' }]).toContainEqual(await stateAfter(posted));
  await world.pass(1_000);
  expect(texts.last).toEqual(showing('pen'));
});

test('concurrent asks share requests for the position, and their replies stay in order', async () => {
  const { world, ref } = await watchingPage();
  const positions = vi.spyOn(ViewReader.prototype, 'position');
  const order: string[] = [];
  await world.settle(Promise.all(numbers(20).map((text) => ref.ask.add(text).then(() => order.push(text)))));
  expect(order).toEqual(numbers(20));
  expect(positions.mock.calls.length).toBeLessThan(10);
});

test('an ask is not delayed by the views of another actor', async () => {
  const { world, page } = await listWorld();
  const { client, views } = page();
  record(views.texts());
  await world.pass(200);
  const positions = vi.spyOn(ViewReader.prototype, 'position');
  await world.settle(client.ref<typeof Room>('room').ask.me());
  expect(positions).not.toHaveBeenCalled();
});

describe('if the owner is slow to confirm', () => {
  test.each([
    [5_000, 1_000],
    [400, 200],
  ])(
    'an ask with a timeout of %i ms resolves after %i ms, and the view is stale until it has caught up',
    async (timeoutMs, holdMs) => {
      const { world, ref, texts, stateAfter } = await watchingPage();
      delayPositions(() => world.controls.pause(2_000));
      const startMs = world.simulation.nowMs;
      expect(await stateAfter(ref.ask.add('pen', { timeoutMs }))).toMatchObject({ status: 'stale' });
      expect(world.simulation.nowMs - startMs).toBeCloseTo(holdMs, -2);
      await world.pass(500);
      expect(texts.last.status).toBe('stale');
      await world.pass(2_000);
      expect(texts.last).toEqual(showing('pen'));
    },
  );

  test('cancelling the watch releases the reply', async () => {
    const { world, ref, texts } = await watchingPage();
    delayPositions(() => world.controls.pause(2_000));
    const [startMs, added] = [world.simulation.nowMs, ref.ask.add('pen')];
    await world.pass(100);
    texts.unsubscribe();
    await world.settle(added);
    expect(world.simulation.nowMs - startMs).toBeLessThan(200);
  });
});

test.each([
  ['names another series of values', () => Promise.resolve({ life: 'other', seq: 1 })],
  ['fails', () => Promise.reject(new Error('lost'))],
  ['is never reached', () => new Promise<never>(() => {})],
])('the stream is replaced if the position %s', async (_, position) => {
  const { world, ref, texts, stateAfter } = await watchingPage();
  const opened = vi.spyOn(ViewReader.prototype, 'watch');
  vi.spyOn(ViewReader.prototype, 'position').mockImplementationOnce(position);
  expect(await stateAfter(ref.ask.add('pen'))).toMatchObject({ status: 'stale' });
  await world.pass(5_000);
  expect(opened).toHaveBeenCalledTimes(1);
  expect(texts.last).toEqual(showing('pen'));
});
