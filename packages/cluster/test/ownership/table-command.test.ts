// Tests how the shard table handles log entries that are invalid or were written by other releases.

import { describe, expect, test } from 'vitest';
import type { Host } from '../../src/clustering/ownership/host.ts';
import { ShardTable } from '../../src/clustering/ownership/shard-table.ts';
import { encode, encodeValueEntry } from '../../src/clustering/ownership/table-command.ts';
import { releaseVersion } from '../../src/clustering/remoting/versions.ts';

const host = { nodeId: 'a', incarnation: 1, origin: 'tcp://a:1', metadata: {}, appVersion: '', knows: 1 };
const kinds = [{ name: 'cart', shards: 4, where: {} }];
const enter = { do: 'enter', host, kinds };

/** Returns a table with one host, registered at index 1, that owns the first shard in epoch 1. */
function tableWith(changes: Partial<Host> = {}): ShardTable {
  const table = new ShardTable(() => {});
  table.apply(encode({ ...enter, host: { ...host, ...changes } }), { index: 1, term: 1 });
  table.apply(encode({ do: 'assign', term: 1, moves: [['cart', 0, 0, 1]] }), { index: 2, term: 1 });
  expect(table.shards('cart')[0]).toMatchObject({ epoch: 1, owner: 1 });
  return table;
}

async function contentOf(table: ShardTable): Promise<string> {
  let text = '';
  for await (const chunk of table.snapshot()) text += Buffer.from(chunk).toString();
  return text;
}

const at = { index: 3, term: 1 };
const surpass = { do: 'surpass', since: 2, kind: 'cart', shard: 0, epoch: 1, seen: 900 };

test.each([
  ['invalid JSON', Buffer.from('{')],
  ['null', encode(null)],
  ['a JSON array', encode([])],
  ['an unknown command', encode({ do: 'paint', host: 1 })],
  ['a host without a node id', encode({ ...enter, host: { ...host, nodeId: undefined } })],
  [
    'an entity type with too many shards',
    encode({ ...enter, kinds: [{ ...kinds[0], name: 'x', shards: 1e9 }] }),
  ],
  ['a move without a target', encode({ do: 'assign', term: 1, moves: [['cart', 1, 0]] })],
  ['a release whose shards are not an array', encode({ do: 'release', host: 1, shards: 'cart' })],
  ['a lock without a ticket', encode({ do: 'lock', name: 'nightly', host: 1 })],
  ['an eviction without a host', encode({ do: 'evict', term: 1 })],
  ['a value before values are enabled', encodeValueEntry(Buffer.from('blue'))],
])('the shard table ignores a log entry with %s', async (_, entry) => {
  const table = tableWith();
  const before = await contentOf(table);
  expect(table.apply(entry, at)).toEqual(encode(null));
  expect(await contentOf(table)).toBe(before);
});

describe('a command of a later version', () => {
  const later = encode({ do: 'leave', host: 1, since: releaseVersion + 1 });

  test('a command from a newer release is ignored while a registered node is too old to support it', async () => {
    const table = tableWith({ knows: 1 });
    const before = await contentOf(table);
    expect(table.apply(later, at)).toEqual(encode(null));
    expect(await contentOf(table)).toBe(before);
  });

  test('applying a command from a newer library release throws if no host is registered in the shard table', () => {
    expect(() => new ShardTable(() => {}).apply(later, at)).toThrow(/Upgrade this node/);
  });

  test.each([
    { member: 'ada', since: 2019 },
    { member: 'ada', since: releaseVersion + 1 },
    { do: 'laundry', since: 2019 },
  ])('the application value %j in an old log is not mistaken for a command from a newer release', (value) => {
    expect(new ShardTable(() => {}).apply(encode(value), at)).toEqual(encode(null));
  });

  test('a node throws ACTOR_PROTOCOL_MISMATCH if it is too old for a command that all registered nodes support', () => {
    const mismatch = expect.objectContaining({ code: 'ACTOR_PROTOCOL_MISMATCH' }) as Error;
    expect(() => tableWith({ knows: releaseVersion + 1 }).apply(later, at)).toThrow(mismatch);
  });
});

test.each([
  ['a version 1 command marked as version 2', { do: 'leave', host: 1, since: 2 }],
  ['a version 2 command without its version mark', { ...surpass, since: undefined }],
  ['a surpass with an epoch that is too large', { ...surpass, seen: Number.MAX_SAFE_INTEGER }],
])('the shard table ignores %s', async (_, entry) => {
  const table = tableWith({ knows: 2 });
  const before = await contentOf(table);
  expect(table.apply(encode(entry), at)).toEqual(encode(null));
  expect(await contentOf(table)).toBe(before);
});

describe('the value that the application stores with propose()', () => {
  const enable = encode({ do: 'enable-value', since: 5 });

  test('the command that enables application values is rejected while a host runs an earlier release', async () => {
    const table = tableWith({ knows: 4 });
    const before = await contentOf(table);
    expect(table.apply(enable, at)).toEqual(encode({ outdated: ['a'] }));
    expect(await contentOf(table)).toBe(before);
  });

  test.each([0, 4])(
    'a snapshot preserves the value that the application proposed, and the cluster’s version %i',
    async (version) => {
      const table = tableWith({ knows: 5 });
      if (version > 0) table.apply(encode({ do: 'upgrade', since: 4 }), at);
      for (const entry of [enable, encodeValueEntry(Uint8Array.of(0, 255)), enable]) table.apply(entry, at);
      const copy = new ShardTable(() => {});
      await copy.restore(table.snapshot());
      expect([[...copy.query()], copy.version]).toEqual([[0, 255], version]);
      expect(JSON.parse(await contentOf(table))).toMatchObject({ since: 5 });
    },
  );
});

test('restore() reads a snapshot of the current version and rejects one of a later version', async () => {
  const table = tableWith();
  const text = await contentOf(table);
  const restored = new ShardTable(() => {});
  const from = async function* (content: string) {
    yield Buffer.from(content);
  };
  await restored.restore(from(text));
  expect(await contentOf(restored)).toBe(text);
  const later = restored.restore(from(JSON.stringify({ ...JSON.parse(text), since: releaseVersion + 1 })));
  await expect(later).rejects.toMatchObject({ code: 'ACTOR_PROTOCOL_MISMATCH' });
});

describe('a new cluster', () => {
  const termStart = { do: 'assign', term: 1, moves: [] };

  test.each([
    ['a leader of this release', { ...termStart, knows: 9 }, true],
    ['a host of this release', { ...enter, host: { ...host, knows: 9 } }, true],
    ['a leader that states no version', termStart, false],
    ['a host of the previous release', { ...enter, host: { ...host, knows: 8 } }, false],
    ['a committed version', { do: 'upgrade', since: 8 }, false],
  ])(
    'after %s, the table and its snapshot agree on whether the cluster is new',
    async (_, command, isNew) => {
      const [table, copy] = [new ShardTable(() => {}), new ShardTable(() => {})];
      table.apply(encode(command), at);
      await copy.restore(table.snapshot());
      expect([table.isNew, copy.isNew]).toEqual([isNew, isNew]);
    },
  );
});
