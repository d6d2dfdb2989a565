import { ActorError, memoryStateStore, systemRuntime } from '@actor/core';
import { expect, test } from 'vitest';
import { type Commit, enqueueCommit } from '../../src/entity-engine/persistence/commit.ts';
import { FencedWriter } from '../../src/entity-engine/persistence/fenced-writer.ts';
import { StoreAdapter } from '../../src/entity-engine/persistence/store-adapter.ts';

function setUp() {
  const events: string[] = [];
  const writer = new FencedWriter(
    {
      store: new StoreAdapter(memoryStateStore()(), systemRuntime()),
      key: 'k/1',
      runtime: systemRuntime(),
    },
    { epoch: 1, version: 0 },
    { onLost: () => void events.push('lost'), reclaimEmptyKey: async () => false },
  );
  const commit: Commit = {
    changes: undefined,
    receipts: [],
    token: 'token',
    onStored: () => events.push('stored'),
    onFailed: () => events.push('failed'),
  };
  const writeNext = () => writer.enqueue(() => writer.write(async () => void events.push('next write')));
  return { events, writer, commit, writeNext };
}

const full = new ActorError('ACTOR_STORAGE_FULL', 'The store is full.', { outcome: 'none' });
const throwFull = (): never => {
  throw full;
};

test.each([
  ['is rejected by the store', () => () => Promise.reject(full)],
  ["can't be encoded", throwFull],
])(
  'if a write with messages %s, the next write does not store the state without them',
  async (_, prepare) => {
    const { events, writer, commit, writeNext } = setUp();
    const results = await Promise.allSettled([enqueueCommit(writer, commit, prepare), writeNext()]);
    expect(results).toMatchObject([{ reason: full }, { reason: { code: 'ACTOR_LEASE_LOST' } }]);
    expect(events).toEqual(['lost', 'failed']);
  },
);

test('a commit is reported as stored before its caller or the next write continues', async () => {
  const { events, writer, commit, writeNext } = setUp();
  const written = enqueueCommit(writer, commit, () => () => Promise.resolve());
  await Promise.all([written.then(() => events.push('caller')), writeNext()]);
  expect(events).toEqual(['stored', 'caller', 'next write']);
});
