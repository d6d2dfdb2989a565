// Fuzzes the shard table's log commands and snapshots.
import type { LogPlace } from '@actor/core';
import { ShardTable } from '../../../../packages/cluster/src/clustering/ownership/shard-table.ts';
import {
  encode,
  type TableCommand,
} from '../../../../packages/cluster/src/clustering/ownership/table-command.ts';
import { chunksOf, concatChunks, assertThat, allDecoders } from '../reading.ts';
import type { FuzzTarget } from '../target.ts';

const host = {
  nodeId: 'a',
  incarnation: 5,
  origin: 'tcp://a:1',
  metadata: { zone: 'a' },
  appVersion: '1',
  knows: 1,
  stateVersions: { cart: 2 },
};
const kinds = [
  { name: 'cart', shards: 4, where: {} },
  { name: 'order', shards: 2, where: { zone: 'a' }, group: 'states' },
];
const commands: readonly TableCommand[] = [
  { do: 'enter', host, kinds },
  { do: 'enter', host: { ...host, nodeId: 'b' }, kinds, replaces: 9 },
  {
    do: 'assign',
    term: 1,
    moves: [
      ['cart', 1, 0, 1],
      ['cart', 2, 0, 2],
    ],
  },
  { do: 'assign', term: 1, moves: [['cart', 1, 1, 2]] },
  { do: 'lock', name: 'door', host: 1, ticket: 1 },
  { do: 'lock', name: 'door', host: 2, ticket: 1 },
  { do: 'release', host: 1, shards: [['cart', 1, 1]] },
  { do: 'unlock', name: 'door', host: 1, ticket: 1 },
  { do: 'evict', term: 1, host: 2 },
  { do: 'leave', host: 1 },
];

/** Returns a table with the first `count` commands applied, so that the input has state to change. */
function tableAfter(count: number): ShardTable {
  const table = new ShardTable(() => {});
  for (const [at, command] of commands.slice(0, count).entries())
    table.apply(encode(command), logPosition(at + 1));
  return table;
}
const logPosition = (index: number): LogPlace => ({ index, term: 1 });

/** Checks that a node restored from a snapshot gets an identical table. */
async function assertSnapshotRoundTrip(table: ShardTable): Promise<void> {
  const before = await concatChunks(table.snapshot());
  const copy = new ShardTable(() => {});
  await copy.restore(chunksOf(before));
  assertThat(
    before.equals(await concatChunks(copy.snapshot())),
    'A shard table restored from a snapshot differs from the original.',
  );
}

export const shards: FuzzTarget = {
  seeds: [...commands.map(encode), await concatChunks(tableAfter(6).snapshot())],
  read: allDecoders(
    async (input) => {
      const table = tableAfter(6);
      table.apply(input, logPosition(20));
      table.apply(encode(commands[6]), logPosition(21));
      await assertSnapshotRoundTrip(table);
    },
    async (input) => {
      const table = new ShardTable(() => {});
      await table.restore(chunksOf(input));
      for (const [at, command] of commands.entries()) table.apply(encode(command), logPosition(at + 100));
      await assertSnapshotRoundTrip(table);
    },
  ),
};
