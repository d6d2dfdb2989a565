// The table of hosts and shards, where the log has what other versions wrote.

import { describe, expect, test } from 'vitest';
import type { Host } from '../../src/ownership/host.ts';
import { ShardTable } from '../../src/ownership/shard-table.ts';
import { encode, tableVersion, valueEntry } from '../../src/ownership/table-command.ts';

const host = { nodeId: 'a', incarnation: 1, origin: 'tcp://a:1', metadata: {}, appVersion: '', knows: 1 };
const kinds = [{ name: 'cart', shards: 4, where: {} }];
const enter = { do: 'enter', host, kinds };

/** A table with one host at index 1, which owns the first shard in epoch 1. */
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
  ['no JSON', Buffer.from('{')],
  ['nothing', encode(null)],
  ['a list', encode([])],
  ['a command of an unknown kind', encode({ do: 'paint', host: 1 })],
  ['a host without a name', encode({ ...enter, host: { ...host, nodeId: undefined } })],
  ['more shards than there may be', encode({ ...enter, kinds: [{ ...kinds[0], name: 'x', shards: 1e9 }] })],
  ['a move to nowhere', encode({ do: 'assign', term: 1, moves: [['cart', 1, 0]] })],
  ['a release of no list', encode({ do: 'release', host: 1, shards: 'cart' })],
  ['a lock without a ticket', encode({ do: 'lock', name: 'nightly', host: 1 })],
  ['an eviction of nobody', encode({ do: 'evict', term: 1 })],
  ['a value before values are enabled', valueEntry(Buffer.from('blue'))],
])('%s in the log does nothing, and stops nobody', async (_, entry) => {
  const table = tableWith();
  const before = await contentOf(table);
  expect(table.apply(entry, at)).toEqual(encode(null));
  expect(await contentOf(table)).toBe(before);
});

describe('a command of a later version', () => {
  const later = encode({ do: 'leave', host: 1, since: tableVersion + 1 });

  test('does nothing as long as there is a host that does not know it', async () => {
    const table = tableWith({ knows: 1 });
    const before = await contentOf(table);
    expect(table.apply(later, at)).toEqual(encode(null));
    expect(await contentOf(table)).toBe(before);
  });

  test('stops a node also while the table has no hosts', () => {
    expect(() => new ShardTable(() => {}).apply(later, at)).toThrow(/renew its program/);
  });

  test.each([
    { member: 'ada', since: 2019 },
    { member: 'ada', since: tableVersion + 1 },
    { do: 'laundry', since: 2019 },
  ])('is not confused with the value %j, which an earlier release has logged unwrapped', (value) => {
    expect(new ShardTable(() => {}).apply(encode(value), at)).toEqual(encode(null));
  });

  test('stops a node that was away while all hosts were renewed', () => {
    const mismatch = expect.objectContaining({ code: 'ACTOR_PROTOCOL_MISMATCH' }) as Error;
    expect(() => tableWith({ knows: tableVersion + 1 }).apply(later, at)).toThrow(mismatch);
  });
});

test.each([
  ['with the mark of the second version, one of the first', { do: 'leave', host: 1, since: 2 }],
  ['without that mark, one of the second', { ...surpass, since: undefined }],
  ['an epoch that leaves none above it', { ...surpass, seen: Number.MAX_SAFE_INTEGER }],
])('%s is no command', async (_, entry) => {
  const table = tableWith({ knows: 2 });
  const before = await contentOf(table);
  expect(table.apply(encode(entry), at)).toEqual(encode(null));
  expect(await contentOf(table)).toBe(before);
});

describe('the application’s value', () => {
  const enable = encode({ do: 'enable-value', since: 5 });

  test('is not enabled while a host runs an earlier release', async () => {
    const table = tableWith({ knows: 4 });
    const before = await contentOf(table);
    expect(table.apply(enable, at)).toEqual(encode({ outdated: ['a'] }));
    expect(await contentOf(table)).toBe(before);
  });

  test.each(['new', 'upgraded'])(
    'is in a snapshot that earlier releases refuse, and the era stays %s',
    async (era) => {
      const table = tableWith({ knows: 5 });
      if (era === 'upgraded') table.apply(encode({ do: 'upgrade', since: 4 }), at);
      for (const entry of [enable, valueEntry(Uint8Array.of(0, 255)), enable]) table.apply(entry, at);
      const copy = new ShardTable(() => {});
      await copy.restore(table.snapshot());
      expect([[...copy.query()], copy.era]).toEqual([[0, 255], era]);
      expect(JSON.parse(await contentOf(table))).toMatchObject({ since: 5 });
    },
  );
});

test('a snapshot of a later version is refused, one of this version is read', async () => {
  const table = tableWith();
  const text = await contentOf(table);
  const restored = new ShardTable(() => {});
  const from = async function* (content: string) {
    yield Buffer.from(content);
  };
  await restored.restore(from(text));
  expect(await contentOf(restored)).toBe(text);
  const later = restored.restore(from(JSON.stringify({ ...JSON.parse(text), since: tableVersion + 1 })));
  await expect(later).rejects.toMatchObject({ code: 'ACTOR_PROTOCOL_MISMATCH' });
});
