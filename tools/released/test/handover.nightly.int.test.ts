// Tests the handover of `ctx.local` between the latest release and the current code.

import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { current, type Packages, released } from './versions.int.ts';

test('a handover survives an upgrade and a rollback, unless the release has run the room without taking it', async () => {
  const simulation = new Simulation({ seed: 1 });
  const store = released.core.memoryStateStore()();
  store.stop = () => Promise.resolve();

  /** Starts a node, makes one move, and stops the node. Returns the number of moves that `local` has counted. */
  async function move(packages: Packages, handsOver = true): Promise<number> {
    const { ask, durable, protocol, silentLogger } = packages.core;
    const { memory, memoryFabric } = packages.transportMemory;
    const room = durable(protocol('room', { move: ask<void, number>() }), {
      state: () => ({ moves: 0 }),
      local: () => ({ moves: 0 }),
      handover: handsOver ? ['moves'] : undefined,
      on: { move: ({ state, local }) => ((state.moves += 1), (local.moves += 1)) },
    });
    const cluster = new packages.cluster.ClusterManager({
      clusterName: 'test',
      nodeName: 'a',
      logger: silentLogger,
      runtime: simulation.runtime('a'),
      transport: memory({ fabric: memoryFabric() }),
    });
    const rooms = cluster.entities(room, { store: () => store, stateLoss: 'accepted', shards: 1 });
    await simulation.settle(cluster.start());
    const moves = await simulation.settle(rooms.get('r').ask.move());
    await simulation.settle(cluster.stop());
    simulation.kill('a');
    return moves;
  }

  for (const [at, packages] of [released, current, released, current].entries())
    expect(await move(packages)).toBe(at + 1);
  await move(released, false);
  expect(await move(current)).toBe(1);
});
