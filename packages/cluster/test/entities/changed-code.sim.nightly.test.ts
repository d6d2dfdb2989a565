// Nodes crash at random moments, and restart with random code. No handler meets a state of another shape, and the
// index ends with the values of the code that remains.

import { ask, durable, protocol } from '@actor/core';
import { RandomStream } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { replicatedState } from '../../src/index.ts';
import { database, findAll } from '../queries/shop.ts';
import { World } from '../world.ts';

const Counter = protocol('counter', { add: ask<void, number>() });
const ids = [...'0123456789'];
const seeds = Array.from({ length: Number(process.env['RUNS'] ?? 2) }, (_, at) => at + 1);

test.each(seeds)('code meets only its own shape, and the index follows it (seed %i)', async (seed) => {
  const [world, random] = [new World(seed), new RandomStream(seed)];
  const { simulation } = world;
  const store = seed % 2 === 0 ? replicatedState() : database().factory;
  const [used, strangers] = [new Set<string>(), [] as unknown[]];
  const start = (name: string, field: string, factor: number) => {
    const counter = durable(Counter, {
      state: (): Record<string, number> => ({ [field]: 0 }),
      on: {
        add({ state }) {
          if (state[field] === undefined) strangers.push({ field, state: { ...state } });
          return (state[field] = (state[field] ?? 0) + 1);
        },
      },
    });
    const fields = (state: Record<string, number>) => ({ value: factor * (state[field] ?? 0) });
    const node = world.make(name, world.withRaft(name));
    const counters = node.entities(counter, { store, shards: 6, index: { fields, lists: [['value']] } });
    void node.start().catch(() => {});
    return counters;
  };
  const startAny = (name: string) => start(name, random.pick(['euros', 'cents']), 1 + random.below(3));

  const nodes = new Map([...'abc'].map((name) => [name, startAny(name)]));
  for (let round = 0; round < 12; round += 1) {
    for (const counters of nodes.values())
      void counters
        .get(random.pick(ids))
        .ask.add()
        .catch(() => {});
    await simulation.advance(random.pick([5, 50, 3_000, 15_000]));
    if (round < 2) continue;
    const name = random.pick([...'abc']);
    world.crash(name);
    nodes.set(name, startAny(name));
  }

  for (const field of ['euros', 'cents']) {
    for (const name of 'abc') world.crash(name);
    const [counters = expect.unreachable()] = [...'abc'].map((name) => start(name, field, 10));
    await simulation.advance(60_000);
    if (!world.node('a').health().ready) continue;
    used.add(field);
    const found = await simulation.settle(findAll(counters));
    for (const { id, value } of found)
      expect(value).toBe(10 * ((await simulation.settle(counters.get(id).ask.add())) - 1));
    await simulation.settle(counters.get('last').ask.add());
  }
  expect([used.size, strangers]).toEqual([1, []]);
  await world.stop();
});
