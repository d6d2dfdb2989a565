import { expect, test } from 'vitest';
import { memoryStateStore } from '../../src/index.ts';
import { SnapshotMap } from '../../src/storage/memory/snapshot-map.ts';
import type { WriteChanges } from '../../src/storage/write-changes.ts';
import { RandomStream } from '../../src/testkit/index.ts';
import {
  fullItemRange,
  createWriteChanges,
  itemChange,
  largestPageOptions,
  newMessage,
} from '../../src/testkit/suites/state-changes-harness.ts';

const full = { code: 'ACTOR_STORAGE_FULL' };
const large = 'x'.repeat(3_000);

async function open() {
  const store = memoryStateStore({ totalMaxBytes: 5_000 })();
  await store.start();
  const save = async (part: Partial<WriteChanges>): Promise<void> => {
    const { version } = (await store.load('k/1', 1)).fence;
    await store.save(
      'k/1',
      Uint8Array.of(version),
      { epoch: 1, version: version + 1 },
      { changes: createWriteChanges(part) },
    );
  };
  return { store, save, used: () => store.capacity()[0]?.used };
}

test('messages and items count towards totalMaxBytes until they are removed', async () => {
  const { store, save, used } = await open();
  await save({});
  const empty = used();
  await save({ send: [newMessage('a', { content: Buffer.from(large) })] });
  await expect(save({ items: [itemChange('a', large)] })).rejects.toMatchObject(full);
  const consume = await store.queue.read('k/1', largestPageOptions);
  const twoItems = [itemChange('a', large), itemChange('b', large)];
  await expect(save({ consume: [...consume, ...consume], items: twoItems })).rejects.toMatchObject(full);
  await save({ consume, items: [itemChange('a', large)] });
  await expect(save({ send: [newMessage('b', { content: Buffer.from(large) })] })).rejects.toMatchObject(
    full,
  );
  await store.items.clear(fullItemRange, 1);
  expect(used()).toBe(empty);
});

test('a full store still accepts internal messages, and writes that do not increase its size', async () => {
  const { store, save, used } = await open();
  await save({ send: [newMessage('a')], items: [itemChange('a', large)] });
  await save({ send: [newMessage('b', { receiver: '$list', content: Buffer.from(large) })] });
  expect(used()).toBeGreaterThan(5_000);
  await expect(save({ send: [newMessage('c')] })).rejects.toMatchObject(full);
  await save({ send: [newMessage('c')], consume: await store.queue.read('k/1', largestPageOptions) });
  await save({ items: [itemChange('a'), itemChange('b', large)] });
  await save({ send: [newMessage('d', { receiver: '$list' })] });
  expect(await store.queue.count('$list')).toBe(2);
});

test('a SnapshotMap holds the same entries as a Map after random inserts and deletes, and its snapshots never change', () => {
  const random = new RandomStream(1);
  const [map, model] = [new SnapshotMap<{ key: string; step: number }>(), new Map<string, number>()];
  const randomKey = (): string => `${random.below(2_000)}`;
  const sorted = () => [...model.keys()].sort().map((key) => `${key}=${model.get(key)}`);
  const format = ({ key, step }: { key: string; step: number }): string => `${key}=${step}`;
  const snapshots: (readonly [Iterable<string>, string[]])[] = [];
  for (let step = 0; step < 16_000; step += 1) {
    const key = randomKey();
    if (random.chance(step < 5_000 ? 0.9 : 0.02)) {
      map.set({ key, step });
      model.set(key, step);
    } else {
      map.delete(key);
      model.delete(key);
    }
    if (step % 500 !== 0) continue;
    snapshots.push([map.snapshot(format), sorted()]);
    const [from = '', to = ''] = [randomKey(), randomKey()].sort();
    const keys = [...model.keys()].filter((one) => one >= from && one < to).sort();
    const read = (isDescending: boolean) =>
      Array.from(map.range(from, to, isDescending), (entry) => entry.key);
    expect([read(false), read(true), map.count(from, to)]).toEqual([keys, keys.toReversed(), keys.length]);
  }
  for (const [snapshot, expected] of snapshots) expect([...snapshot]).toEqual(expected);
});
