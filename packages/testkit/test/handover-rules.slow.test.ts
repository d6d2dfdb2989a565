// Tests when the next instance takes a handover, and that an unused one expires.
import { defineApp } from '@actor/cluster';
import { ask, durable, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { testCluster } from '../src/index.ts';

class Ball {
  x = 0;
}
const Room = protocol('room', {
  set: ask<unknown>(),
  addBall: ask(),
  addBallLater: ask(),
  read: ask<void, unknown>(),
});

function hostOf(initial: unknown, { handsOver = true, onStart = (_: unknown): void => {} } = {}) {
  const room = durable(Room, {
    local: () => ({ world: initial }),
    handover: handsOver ? ['world'] : undefined,
    onStart: ({ local }) => onStart(local.world),
    on: {
      set: ({ local }, world) => void (local.world = world),
      addBall: ({ local }) => void (local.world = { balls: new Map([['a', new Ball()]]) }),
      addBallLater: async ({ local }) => void (local.world = await Promise.resolve([new Ball()])),
      read: ({ local }) => local.world,
    },
  });
  return defineApp((cluster) => cluster.entities(room).get('r'));
}

test.each([
  ['a new list', false, { x: 0 }, { x: 1 }, { x: 0, bots: [] }],
  ['a new number', false, { x: 0 }, { x: 1 }, { x: 0, speed: 1 }],
  ['a new field that is null', false, { x: 0 }, { x: 1 }, { x: 0, winner: null }],
  ['a list that became a Map', false, [], [1], new Map()],
  ['a new field in an element', false, [{ x: 0 }], [{ x: 1 }], [{ x: 0, y: 0 }]],
  ['a removed field', true, { x: 0, to: null, y: 0 }, { x: 1, to: 'ada', y: 1 }, { x: 0, to: null }],
  ['the same shape, which a handler has left', true, { lobby: [] }, { round: 1 }, { lobby: [] }],
])('after a deploy with %s, the handover is taken: %s', async (_, isTaken, before, value, after) => {
  await testCluster({ host: hostOf(before), standalone: true }, async (sim) => {
    await sim.app.ask.set(value);
    await sim.deploy(hostOf(after));
    expect(await sim.app.ask.read()).toEqual(isTaken ? value : after);
  });
});

test('an onStart that fails on a handover does not get it again', async () => {
  const onStart = (world: unknown): void => {
    if (world !== null) throw new Error('unknown world');
  };
  await testCluster(
    { host: hostOf(null), standalone: true, expectedErrors: [/unknown world/] },
    async (sim) => {
      await sim.app.ask.set('old');
      await sim.deploy(hostOf(null, { onStart }));
      await sim.app.ask.read().catch(() => {});
      await sim.sleep(5_000);
      expect(await sim.app.ask.read()).toBeNull();
    },
  );
});

test.each([
  [true, null],
  [false, 'old'],
])(
  'a handover outlasts a rollback unless an instance has run, even without a change (%s)',
  async (runs, world) => {
    await testCluster({ host: hostOf(null), standalone: true }, async (sim) => {
      await sim.app.ask.set('old');
      await sim.deploy(hostOf(null, { handsOver: false }));
      if (runs) await sim.app.ask.read();
      await sim.deploy(hostOf(null));
      expect(await sim.app.ask.read()).toBe(world);
    });
  },
);

test.each([
  ['local.world', new Ball(), 'read'],
  ['local.world.balls[]', null, 'addBall'],
  ['local.world[]', null, 'addBallLater'],
] as const)('a class instance at %s fails a test without a deploy', async (path, initial, call) => {
  const run = testCluster({ host: hostOf(initial), standalone: true }, (sim) => sim.app.ask[call]());
  await expect(run).rejects.toThrow(`${path} is an instance of a class`);
});

test('a class instance is not handed over', async () => {
  await testCluster(
    { host: hostOf(null), standalone: true, expectedErrors: [/instance of a class/] },
    async (sim) => {
      await sim.app.ask.addBall();
      await sim.deploy(hostOf(null));
      expect(await sim.app.ask.read()).toBeNull();
    },
  );
});

test('an unused handover is removed, but not by the expiry of the one before it', async () => {
  const [host, world] = [hostOf(null), 'x'.repeat(100_000)];
  await testCluster({ host, standalone: true }, async (sim) => {
    await sim.app.ask.set(world);
    for (let deploys = 0; deploys < 4; deploys += 1) {
      await sim.deploy(host);
      await sim.sleep(240_000);
      expect(await sim.app.ask.read()).toHaveLength(world.length);
    }
    await sim.deploy(host);
    await sim.sleep(900_000);
    expect(sim.storedBytes()).toBeLessThan(10_000);
  });
});

test('an export omits a handover, because its copy would never expire', async () => {
  const app = hostOf(null);
  const host = (...args: Parameters<typeof app>) => ({ room: app(...args), cluster: args[0] });
  await testCluster({ host, standalone: true }, async (sim) => {
    await sim.app.room.ask.set('old');
    await sim.deploy(host);
    const { lines } = await sim.app.cluster.exportPage({ type: 'room', id: 'r' });
    expect(lines).toEqual([expect.stringContaining('"record":"entity"')]);
  });
});
