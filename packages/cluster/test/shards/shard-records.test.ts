import { ActorError } from '@actor/core';
import { expect, test } from 'vitest';
import { ShardRecords, type ShardRecordsOptions } from '../../src/entity-engine/shards/shard-records.ts';
import { runtime, settle, simulation } from '../persistence/state-helpers.ts';
import { LogRecorder } from '../world.ts';
import { ownedShards } from './owned-shards.ts';

function createRecords(options: Partial<ShardRecordsOptions<string>>): ShardRecords<string> {
  const shards = ownedShards();
  return new ShardRecords({
    runtime,
    logger: new LogRecorder().logger,
    shards,
    select: (number) => shards.getIfOwned(number),
    load: async ({ number }) => `record ${number}`,
    onLoaded: () => {},
    failureMessage: 'failed to load',
    ...options,
  });
}

test('a failed load is logged even if an invalid config has caused it', async () => {
  const log = new LogRecorder();
  const cause = new ActorError('ACTOR_CONFIG_INVALID', 'The schema is missing.');
  const records = createRecords({
    logger: log.logger,
    load: () => Promise.reject(new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'No store.', { cause })),
  });
  records.handleOwnerChange(0);
  await simulation.advance(1);
  records.stop();
  expect(log.lines).toMatchObject([{ level: 'warn', message: 'failed to load' }]);
});

test('only the loads in the background wait until the node may use the data', async () => {
  let accept = (): void => {};
  const acceptance = new Promise<void>((resolve) => (accept = resolve));
  const records = createRecords({ untilAccepted: () => acceptance });
  for (const number of [0, 1]) records.handleOwnerChange(number);
  await settle(Promise.resolve(records.loadNow(1)?.loading));
  await simulation.advance(10_000);
  expect([records.get(0), records.get(1)]).toEqual([undefined, 'record 1']);
  accept();
  await simulation.advance(1);
  expect(records.get(0)).toBe('record 0');
});
