import { silentLogger } from '@actor/core';
import { expect, test } from 'vitest';
import { applyChange, RememberedIds } from '../../src/entity-engine/entities/remembered-ids.ts';
import { RememberedEntities } from '../../src/entity-engine/entities/remembered-entities.ts';
import { newStore, runtime, settle, simulation, statesIn } from '../persistence/state-helpers.ts';
import { ownedShards } from '../shards/owned-shards.ts';

/** The remembered entities of one shard, whose stored list can be made unreadable. */
class Shard {
  readonly states = statesIn(newStore(), { apply: applyChange });
  readonly activated: string[] = [];
  isReadable = true;

  createRemembered(): RememberedEntities {
    const shards = ownedShards();
    return new RememberedEntities({
      runtime,
      logger: silentLogger,
      shards,
      select: (number) => shards.acquireIfStaying(number),
      load: async () => {
        if (!this.isReadable) throw new Error('ECONNREFUSED');
        return new RememberedIds(await this.states.load('shard', 1));
      },
      activate: async (id) => void this.activated.push(id),
    });
  }
}

test('a failed read of the list of entities to reactivate does not prevent later additions to the list', async () => {
  const shard = new Shard();
  shard.isReadable = false;
  const first = shard.createRemembered();
  first.handleOwnerChange(0);
  await expect(settle(first.remember('early', 0))).rejects.toThrow('ECONNREFUSED');
  shard.isReadable = true;
  await settle(first.remember('late', 0));
  shard.createRemembered().handleOwnerChange(0);
  await simulation.advance(1);
  expect(shard.activated).toEqual(['late']);
});

test('entities are reactivated as soon as the stored list of their ids becomes readable', async () => {
  const shard = new Shard();
  await settle(shard.createRemembered().remember('x', 0));
  shard.isReadable = false;
  const next = shard.createRemembered();
  next.handleOwnerChange(0);
  await simulation.advance(10_000);
  expect(shard.activated).toEqual([]);
  shard.isReadable = true;
  await simulation.advance(5_000);
  expect(shard.activated).toEqual(['x']);
  next.restartLater(0);
  await simulation.advance(5_000);
  expect(shard.activated).toEqual(['x', 'x']);
});
