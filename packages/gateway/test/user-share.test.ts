import { reliable } from '@actor/client';
import { actor, protocol, stream } from '@actor/core';
import { describe, expect, test } from 'vitest';
import { z } from 'zod';
import { numbers, reading, World } from './world.ts';

describe('open streams', () => {
  test('block neither asks nor reliable tells', async () => {
    const world = await World.of('a', { openCallsMax: 2 });
    const { lobby } = world.client();
    for (const _ of numbers(3)) reading(lobby.stream.lines({ after: 0 }));
    const calls = [lobby.ask.say('asked'), reliable(lobby).tell.post('told', { timeoutMs: 1_000 })];
    expect(await world.settle(Promise.all(calls))).toEqual([1, undefined]);
  });

  test('that are rejected do not use up the rate of asks', async () => {
    const world = await World.of('a', { openCallsMax: 2, callsPerSecond: 5 });
    const { lobby } = world.client();
    for (const _ of numbers(50)) reading(lobby.stream.lines({ after: 0 }));
    expect(await world.settle(lobby.ask.say('hi', { timeoutMs: 500 }))).toBe(1);
  });

  test("of one user take half of an actor's, over all gateways, and free their share when they end", async () => {
    const world = await World.of('ab');
    const Clock = protocol('clock', { ticks: stream(undefined, z.number()) });
    const clock = actor(Clock, { streamsMax: 4, on: { ticks: (ctx) => ctx.every(100) } });
    const { address } = world.node('a').system.spawn(clock);
    for (const [name, { exposures }] of world.internet.gateways)
      exposures.add(Clock, { messages: ['ticks'], to: () => world.node(name).ref(Clock, address) });
    const open = async (token: string, gateway: string) => {
      world.internet.only = gateway;
      const ticks = world.client({ token }).client.ref<typeof Clock>('clock').stream.ticks();
      const read = reading(ticks);
      await world.pass(300);
      return { ticks, result: read.values.length > 0 ? 'open' : (read.error as { code: string }).code };
    };
    const streams = [
      await open('eve', 'a'),
      await open('eve', 'b'),
      await open('eve', 'b'),
      await open('ada', 'b'),
    ];
    expect(streams.map(({ result }) => result)).toEqual(['open', 'open', 'ACTOR_STREAMS_FULL', 'open']);
    expect(world.log).toEqual([expect.stringContaining('subjectStreamsMax')]);
    await streams[0]?.ticks.return?.();
    expect((await open('eve', 'a')).result).toBe('open');
  });
});

describe('subjectMaxBytes', () => {
  const options = { openCallsMax: 1, sessionMaxBytes: 65_536, subjectMaxBytes: 400_000 };
  const large = 'x'.repeat(60_000);

  test("counts waiting calls of all of a user's sessions, and rejects those beyond it in their order", async () => {
    const world = await World.of('a', options);
    const sendBehindSlowAsk = async (token: string) => {
      const { lobby } = world.client({ token });
      void lobby.ask.wait(1_000);
      const said = [0, 1].map(() =>
        lobby.ask.say(large).then(
          () => 'ran',
          (error: unknown) => error,
        ),
      );
      await world.pass(100);
      return said;
    };
    const [first, second] = [await sendBehindSlowAsk('eve'), await sendBehindSlowAsk('eve')];
    const other = await sendBehindSlowAsk('ada');
    const rejected = { code: 'ACTOR_SEND_QUEUE_FULL', outcome: 'none', retryable: true };
    const results = await world.settle(Promise.all([...first, ...second, ...other]));
    expect(results).toMatchObject(['ran', 'ran', 'ran', rejected, 'ran', 'ran']);
    expect(world.texts).toHaveLength(5);
    expect(await world.settle(Promise.all(await sendBehindSlowAsk('eve')))).toEqual(['ran', 'ran']);
  });

  test('counts asks until they are answered', async () => {
    const world = await World.of('a', { ...options, openCallsMax: 32 });
    const eve = await world.raw();
    const slow = (id: number) => ({ ask: id, to: 'room', m: 'wait', p: 1_000, padding: large });
    for (const id of [1, 2, 3, 4]) await eve.say(slow(id));
    expect(eve.frames('error')).toMatchObject([{ error: 4, code: 'ACTOR_SEND_QUEUE_FULL' }]);
    await world.pass(3_000);
    await eve.say(slow(5));
    expect(eve.frames('error')).toHaveLength(1);
  });

  test('is freed when a session ends with calls waiting', async () => {
    const world = await World.of('a', options);
    for (const _ of numbers(4)) {
      const eve = await world.raw();
      await eve.say(...[1, 2].map((id) => ({ ask: id, to: 'room', m: 'wait', p: 10_000, padding: large })));
      eve.wire.socket.close(1_000);
      await world.pass(100);
    }
    expect(world.log.filter((line) => line.includes('subjectMaxBytes'))).toEqual([]);
  });
});
