import { actor, ActorSystem, ask, durable, protocol, resume, silentLogger, tell } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { testCluster } from '../src/index.ts';

function fail(_: unknown, text: string): never {
  throw new Error(text);
}

function setUp() {
  const lines: { method: string; suppressed?: number }[] = [];
  const logger = {
    ...silentLogger,
    warn: (fields: never) => lines.push(fields),
    error: (fields: never) => lines.push(fields),
    child: () => logger,
  } as never;
  const simulation = new Simulation({ seed: 1 });
  const Room = protocol('room', { tick: tell<string>(), rare: tell<string>() });
  const system = new ActorSystem({ runtime: simulation.runtime('a'), logger });
  const room = system.spawn(actor(Room, { supervise: resume(), on: { tick: fail, rare: fail } }));
  return { lines, simulation, system, room };
}

test('a handler that keeps failing is logged with a count, whatever its errors say, and hides no other handler', async () => {
  const { lines, simulation, room } = setUp();
  for (let tick = 0; tick < 200; tick++) {
    room.tell.tick(`tick ${tick}`);
    await simulation.advance(50);
  }
  room.tell.rare('tick 0');
  await simulation.advance(50);
  expect(lines.map(({ method, suppressed = 0 }) => `${method} ${suppressed}`)).toEqual([
    'tick 0',
    'tick 19',
    'tick 39',
    'tick 79',
    'rare 0',
  ]);
});

test('testCluster sees an unexpected error right after an expected one of the same handler', async () => {
  const room = durable(protocol('room', { tick: ask<string>() }), { on: { tick: fail } });
  const run = testCluster(
    {
      host: (cluster, store) => cluster.entities(room, { store }),
      standalone: true,
      expectedErrors: [/planned/],
    },
    async ({ app }) => {
      for (const text of ['planned', 'a surprise'])
        await app
          .get('r')
          .ask.tick(text)
          .catch(() => {});
    },
  );
  await expect(run).rejects.toThrow(/a surprise/);
});

test.each(['a quiet second', 'a shutdown'])(
  'the count of the last failures is logged after %s',
  async (end) => {
    const { lines, simulation, system, room } = setUp();
    for (let tick = 0; tick < 5; tick++) room.tell.tick('bug');
    await simulation.advance(10);
    await (end === 'a shutdown' ? simulation.settle(system.stop()) : simulation.advance(1_000));
    expect(lines).toMatchObject([{ err: { message: 'bug' } }, { source: 'room.tick resume', suppressed: 4 }]);
  },
);

test('an onStop that fails in many actors is logged once, and then counted', async () => {
  const { lines, simulation, system } = setUp();
  const leaky = actor(protocol('leaky', {}), { on: {}, onStop: (ctx) => fail(ctx, 'bug') });
  for (let count = 0; count < 5; count++) system.spawn(leaky);
  await simulation.advance(10);
  await simulation.settle(system.stop());
  expect(lines).toMatchObject([{ err: { message: 'bug' } }, { suppressed: 4 }]);
});
