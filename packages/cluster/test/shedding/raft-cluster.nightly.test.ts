// Overload on three Raft nodes, where most asks are remote.

import { ask, durable, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import {
  advanceClockDuringWork,
  type Load,
  runPhases,
  tally,
} from '../../../testkit/test/overload-phases.ts';
import { replicatedState } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';
import { slowStore } from './slow-store.ts';

const Counter = protocol('counter', { add: ask<string>() });
const timeoutMs = 5_000;

async function start({ handlerMs = 0, storeMs = 0 }) {
  const world = new World();
  const log = new LogRecorder();
  const handled: string[] = [];
  const nodes = [...'abc'].map((name) => {
    const cluster = world.make(name, { ...world.withRaft(name), logger: log.logger });
    const { runtime } = world.seat(name);
    advanceClockDuringWork(world.simulation, runtime);
    const counter = durable(Counter, {
      state: () => ({ count: 0 }),
      on: {
        add({ state }, id) {
          runtime.work(handlerMs);
          handled.push(id);
          state.count += 1;
        },
      },
    });
    const store = slowStore(runtime, () => storeMs, 1, replicatedState());
    return { cluster, runtime, counters: cluster.entities(counter, { store, shards: 6 }) };
  });
  await world.simulation.settle(Promise.all(nodes.map(({ cluster }) => cluster.start())));
  await world.simulation.advance(5_000);
  const addOn = (node: number, entityId: string, id: string): Promise<unknown> => {
    const { runtime, counters } = nodes[node]!;
    return new Promise((resolve) => runtime.input(0, () => resolve(counters.get(entityId).ask.add(id))));
  };
  return { world, log, handled, addOn };
}

test('an entity answers at its capacity under three times that load, and no node loses its lease', async () => {
  const { world, log, addOn } = await start({ handlerMs: 50 });
  const call: Load['call'] = (id, at) => addOn(at % 3, 'gala', id);
  const trouble = { perSecond: 60, call, forMs: 20_000 };
  const results = await world.simulation.settle(
    runPhases(world.simulation, { timeoutMs, normal: { perSecond: 10, call }, trouble }),
    { withinMs: 600_000 },
  );
  expect(tally(results.slice(600))['ok']).toBeGreaterThan(160);
  expect(
    log
      .at('warn')
      .concat(log.at('error'))
      .filter((line) => line.includes('lease')),
  ).toEqual([]);
});

test('asks that are held back from a slow store run at most once if their node leaves', async () => {
  const { world, handled, addOn } = await start({ storeMs: 100 });
  const call: Load['call'] = (id, at) => {
    if (id === '300') void world.node('c').stop({ leave: true });
    return addOn(at % 2, `${at % 200}`, id);
  };
  const trouble = { perSecond: 100, call, forMs: 8_000 };
  const results = await world.simulation.settle(
    runPhases(world.simulation, { timeoutMs, normal: { perSecond: 4, call }, trouble }),
    { withinMs: 600_000 },
  );
  expect(world.node('c').status()).toBe('stopped');
  expect(new Set(handled).size).toBe(handled.length);
  const isWrong = (result: string, at: number): boolean =>
    handled.includes(`${at}`) ? result.endsWith('none') : result === 'ok';
  expect(results.filter(isWrong)).toEqual([]);
});
