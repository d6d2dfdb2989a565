import { actor, ActorSystem, ask, durable, protocol, resume, silentLogger, tell } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { testCluster } from '../src/index.ts';

function fail(_: unknown, text: string): never {
  throw new Error(text);
}

test('a handler that keeps failing is logged with a count, whatever its errors say, and hides no other handler', async () => {
  const lines: { method: string; suppressed?: number }[] = [];
  const logger = {
    ...silentLogger,
    warn: (fields: never) => lines.push(fields),
    child: () => logger,
  } as never;
  const simulation = new Simulation({ seed: 1 });
  const Room = protocol('room', { tick: tell<string>(), rare: tell<string>() });
  const room = new ActorSystem({ runtime: simulation.runtime('a'), logger }).spawn(
    actor(Room, { supervise: resume(), on: { tick: fail, rare: fail } }),
  );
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
