import { expect, test, vi } from 'vitest';
import { Deletions, type DeletionsOptions } from '../../src/entity-engine/entities/deletions.ts';
import { ShardSet } from '../../src/entity-engine/shards/shard-set.ts';

test('deleting an entity does not scan the data of other shards', () => {
  const owner = { nodeId: 'a', origin: '', epoch: 1, isHere: true, isLeaving: false };
  const shards = new ShardSet('kind', { isHeld: true, ownerOf: () => owner });
  const typeStore = { loadDeletedKeys: () => new Promise(() => {}) };
  const deletions = new Deletions({ typeStore } as unknown as DeletionsOptions);
  const load = (number: number): void =>
    void deletions.delete({ id: 'x', shard: shards.acquire(number, 1) }, ['key'], async () => {});
  load(0);
  const readNumber = vi.fn<() => number>(() => 0);
  Object.defineProperty(shards.acquire(0, 1), 'number', { get: readNumber });
  load(1);
  expect(readNumber).not.toHaveBeenCalled();
});
