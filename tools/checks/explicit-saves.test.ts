// The linter keeps imports of explicit saves out of the current form. This checks what it cannot see: which
// classes of cell and state an actor gets at run time.
import { afterEach, expect, test, vi } from 'vitest';
import { OwnWritesState } from '../../packages/cluster/src/entity-engine/own-writes/own-writes-state.ts';
import { World } from '../../packages/cluster/test/world.ts';
import { Cell } from '../../packages/core/src/cell/cell.ts';
import { ExplicitSaveCell } from '../../packages/core/src/explicit-saves/explicit-save-cell.ts';
import { actor, ask, durable, entity, memoryStateStore, protocol } from '../../packages/core/src/index.ts';

afterEach(() => void vi.restoreAllMocks());

test('entity() runs on explicit saves, and plain actors and durable() do not', async () => {
  const loads = vi.spyOn(OwnWritesState, 'load');
  const spawns = [vi.spyOn(Cell.prototype, 'spawn'), vi.spyOn(Cell.prototype, 'spawnEntity')];
  const uses = () => ({
    states: loads.mock.calls.length,
    cells: spawns.flatMap(({ mock }) => mock.results).filter(({ value }) => value instanceof ExplicitSaveCell)
      .length,
  });
  const world = new World();
  const cluster = await world.start('a', { joinAddresses: [] });
  const named = (name: string) => protocol(name, { ping: ask<void, void>() });
  const definition = { state: () => ({}), on: { ping() {} } };
  const options = { store: memoryStateStore(), stateLoss: 'accepted' } as const;

  const plain = cluster.system.spawn(actor(named('plain'), definition));
  const current = cluster.entities(durable(named('current'), definition), options).get('1');
  await world.simulation.settle(Promise.all([plain.ask.ping(), current.ask.ping()]));
  expect(uses()).toEqual({ states: 0, cells: 0 });

  const explicit = cluster.entities(entity(named('explicit'), definition), options).get('1');
  await world.simulation.settle(explicit.ask.ping());
  expect(uses()).toEqual({ states: 1, cells: 1 });
  await world.stop();
});
