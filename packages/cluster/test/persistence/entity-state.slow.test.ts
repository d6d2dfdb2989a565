import { expect, test } from 'vitest';
import { type Fence } from '@actor/core/plugin';
import { RandomStream } from '@actor/core/testkit';
import { applyChange, RememberedIds } from '../../src/entity-engine/entities/remembered-ids.ts';
import { newStore, owners, settle, statesIn, flakyStore } from './state-helpers.ts';

test.each([1, 2, 3, 4, 5])(
  'with concurrent saves and events on a slow, failing store, the next owner loads every acknowledged write (seed %i)',
  async (seed) => {
    const random = new RandomStream(seed);
    const next = owners(flakyStore(seed));
    const acknowledged = new Set<string>();
    const sent = new Set<string>();
    for (let round = 0; round < 10; round += 1) {
      const kept = await settle(next());
      expect(new Set(kept.state).size).toBe(kept.state.length);
      expect([...acknowledged].filter((what) => !kept.state.includes(what))).toEqual([]);
      expect(kept.state.filter((what) => !sent.has(what))).toEqual([]);
      const calls = Array.from({ length: random.below(250) }, async (_, number) => {
        if (random.below(5) === 0) return kept.save();
        const what = `${round}.${number}`;
        sent.add(what);
        await kept.record(what);
        acknowledged.add(what);
      });
      await settle(Promise.allSettled(calls));
    }
    expect(acknowledged.size).toBeGreaterThan(100);
  },
);

test('a change to a long list of remembered entities writes about as many bytes as a change to a short one', async () => {
  const store = newStore();
  let writtenBytes = 0;
  for (const call of ['save', 'append'] as const) {
    const write = store[call].bind(store);
    store[call] = (key: string, bytes: Uint8Array, fence: Fence) => {
      writtenBytes += bytes.length;
      return write(key, bytes, fence);
    };
  }
  const list = new RememberedIds(
    await statesIn(store, { apply: applyChange }, undefined, true).load('shard', 1),
  );
  const ids = Array.from({ length: 20_000 }, (_, number) => `user-${number}`);
  await Promise.all(ids.map((id) => list.add(id)));
  expect(writtenBytes / ids.length).toBeLessThan(100);
});
