// Tests what a lost connection does to streams, and to the calls that a client makes meanwhile.
import { expect, test } from 'vitest';
import { collectStream, numbers, World } from './world.ts';

test('only a stream with resume ends with its connection, and both continue after the reconnect', async () => {
  const world = await World.of();
  const { lobby } = world.client();
  const reads = [
    collectStream(lobby.stream.lines({ after: 0 }, { resume: (last) => ({ after: last?.id ?? 0 }) })),
    collectStream(lobby.stream.lines({ after: 0 })),
  ];
  await world.settle(lobby.ask.say('one'));
  await world.pass(100);
  world.internet.only = 'none';
  world.wire.cut();
  await world.pass(100);
  expect(world.controls.signals.map(({ aborted }) => aborted)).toEqual([true, false]);
  world.internet.only = undefined;
  await world.settle(lobby.ask.say('two'));
  await world.pass(5_000);
  for (const { values } of reads) expect(values.map(({ text }) => text)).toEqual(['one', 'two']);
});

test.each([15, 60])(
  'after %i s offline at 50 tells a second, an ask is answered at once, and no tell is lost',
  async (seconds) => {
    const world = await World.of();
    const { client, lobby } = world.client();
    await world.settle(lobby.ask.me());
    world.internet.only = 'none';
    world.wire.cut();
    await world.pass(100);
    let accepted = 0;
    for (let step = 0; client.status !== 'open'; step++) {
      if (step === seconds * 50) world.internet.only = undefined;
      if (lobby.tell.post(String(accepted)) === 'accepted') accepted += 1;
      await world.pass(20);
    }
    await world.settle(lobby.ask.me(undefined, { timeoutMs: 1_000 }));
    expect(accepted).toBeGreaterThanOrEqual(750);
    expect(world.texts).toEqual(numbers(accepted));
  },
);

test('a user who claims a backlog on each connection gets one allowance in all', async () => {
  const world = await World.of('a', { callsPerSecond: 1 });
  for (let session = 0; session < 3; session++) {
    const { say } = await world.raw({ hello: 1, token: 'eve', backlog: 100 });
    await say(...numbers(100).map((p) => ({ tell: null, to: 'room', key: 'lobby', m: 'post', p })));
  }
  // The second and third sessions also use their own first token.
  expect(world.texts).toHaveLength(120 + 2);
});
