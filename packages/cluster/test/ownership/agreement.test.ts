import type { AgreedSettings } from '@actor/core';
import { beforeEach, expect, test } from 'vitest';
import { longestLeaseMs } from '../../src/clustering/ownership/agreement.ts';
import { ShardTable } from '../../src/clustering/ownership/shard-table.ts';
import { decode, encode, type TableCommand } from '../../src/clustering/ownership/table-command.ts';

let table: ShardTable;
let index: number;
beforeEach(() => {
  table = new ShardTable(() => {});
  index = 0;
});

const apply = <T>(command: TableCommand): T =>
  decode(table.apply(encode(command), { index: (index += 1), term: 1 }));
const enter = (nodeId: string, knows = 3): { host: number } =>
  apply({
    do: 'enter',
    host: { nodeId, incarnation: 1, origin: '', metadata: {}, appVersion: '', knows },
    kinds: [],
  });
const amend = (settings: AgreedSettings): { version: number } =>
  apply({ do: 'amend', since: 3, settings, leaseMs: 2_000 });
const adopt = (host: number, version: number): unknown => apply({ do: 'adopt', since: 3, host, version });
const longestMs = (): number => longestLeaseMs(table.agreement, 2_000);

test('a shortened lease duration takes effect only once every node has adopted it', () => {
  const [a, b] = [enter('a').host, enter('b').host];
  const longer = amend({ leaseMs: 9_000 }).version;
  expect(longestMs()).toBe(9_000);
  amend({ leaseMs: 700 });
  const { version } = amend({ leaseMs: 500 });
  adopt(a, version);
  adopt(b, longer);
  expect(longestMs()).toBe(9_000);
  apply({ do: 'leave', host: b });
  expect(longestMs()).toBe(500);
});

test('a registering host receives the current version of the cluster-wide settings', () => {
  const { version } = amend({ leaseMs: 500 });
  expect(enter('a')).toEqual({ host: 2, version });
});

test('cluster-wide settings cannot be changed while a node runs an older release', async () => {
  enter('a');
  enter('old', 2);
  expect(amend({ leaseMs: 500 })).toEqual({ outdated: ['old'] });
  for await (const bytes of table.snapshot()) expect(decode(bytes)).toMatchObject({ since: 1 });
  expect(longestMs()).toBe(2_000);
});

test('a snapshot preserves a settings change that some hosts have not adopted yet', async () => {
  enter('a');
  amend({ leaseMs: 500 });
  const copy = new ShardTable(() => {});
  await copy.restore(table.snapshot());
  expect(copy.agreement).toEqual({
    version: 2,
    settings: { leaseMs: 500 },
    behind: [1],
    formerLeaseMs: 2_000,
  });
});

test('the shard table rejects an upgrade until the node that runs an old release has left', async () => {
  const versions = async (): Promise<unknown> => {
    const restored = new ShardTable(() => {});
    await restored.restore(table.snapshot());
    for await (const bytes of table.snapshot())
      return [table.version, restored.version, decode<{ since: number }>(bytes).since];
    return undefined;
  };
  enter('a', 4);
  expect(await versions()).toEqual([0, 0, 1]);
  const { host } = enter('old', 1);
  expect(apply({ do: 'upgrade', since: 4 })).toEqual({ outdated: ['old'] });
  apply({ do: 'leave', host });
  expect(await versions()).toEqual([0, 0, 1]);
  apply({ do: 'upgrade', since: 4 });
  amend({ leaseMs: 500 });
  expect(await versions()).toEqual([4, 4, 4]);
  enter('a', 8);
  apply({ do: 'upgrade', since: 8 });
  expect(apply({ do: 'upgrade', since: 9 })).toEqual({ outdated: ['a'] });
  expect(await versions()).toEqual([8, 8, 8]);
  enter('a', 9);
  apply({ do: 'upgrade', since: 9 });
  expect(await versions()).toEqual([9, 9, 9]);
});
