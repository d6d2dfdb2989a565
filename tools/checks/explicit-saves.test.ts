// The linter keeps imports of explicit saves out of the current form. This checks what it cannot see: which
// classes of cell and state an actor gets at run time.
import { afterEach, expect, test, vi } from 'vitest';
import { OwnWritesState } from '../../packages/cluster/src/entity-engine/own-writes/own-writes-state.ts';
import { World } from '../../packages/cluster/test/world.ts';
import { Cell } from '../../packages/core/src/cell/cell.ts';
import { ExplicitSaveCell } from '../../packages/core/src/explicit-saves/explicit-save-cell.ts';
import { actor, ask, durable, entity, memoryStateStore, protocol } from '../../packages/core/src/index.ts';
import { limits, workflow } from '../../packages/workflow/src/index.ts';
import { Job, World as WorkflowWorld } from '../../packages/workflow/test/world.ts';

afterEach(() => void vi.restoreAllMocks());

/** Returns a function that counts the cells with explicit saves that have been created since this call. */
function watchCells(): () => number {
  const spawns = [vi.spyOn(Cell.prototype, 'spawn'), vi.spyOn(Cell.prototype, 'spawnEntity')];
  return () =>
    spawns.flatMap(({ mock }) => mock.results).filter(({ value }) => value instanceof ExplicitSaveCell)
      .length;
}

test('entity() runs on explicit saves, and plain actors and durable() do not', async () => {
  const loads = vi.spyOn(OwnWritesState, 'load');
  const countCells = watchCells();
  const uses = () => ({ states: loads.mock.calls.length, cells: countCells() });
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

test('a workflow with a limit, a pause and history pages does not run on explicit saves', async () => {
  const countCells = watchCells();
  const world = new WorkflowWorld();
  const limit = { name: 'bank', atOnce: 1 };
  const job = workflow(Job, async (run) => {
    for (let count = 0; count < 7; count += 1) await run.step('load', () => 'x'.repeat(90_000), { limit });
    await run.until('note');
  });
  const runs = await world.node('a', job);
  await world.settle(runs.get('1').start(''));
  await world.pass(1_000);
  await world.settle(limits(world.cluster('a')).get(limit.name).pause());
  expect(await world.stored('1')).toContain('pagedBytes');
  expect(countCells()).toBe(0);
});
