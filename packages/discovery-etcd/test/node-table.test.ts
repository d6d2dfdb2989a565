import { expect, test } from 'vitest';
import type { EtcdEntry, EtcdEvent } from '../src/index.ts';
import { NodeTable } from '../src/node-table.ts';
import { encodeNode } from '../src/node-value.ts';

const prefix = '/actor/shop/nodes/';

function make(limits: { readonly nodesMax?: number; readonly valueMaxBytes?: number } = {}) {
  const ignored: string[] = [];
  const note = (key: string, why: string) => void ignored.push(`${key}: ${why}`);
  const table = new NodeTable({ prefix, nodesMax: 100, valueMaxBytes: 1_000, ...limits, ignored: note });
  return { table, ignored, ids: () => table.nodes().map(({ nodeId }) => nodeId) };
}

const entry = (nodeId: string, port = 1): EtcdEntry => ({
  key: prefix + nodeId,
  value: encodeNode({ nodeId, address: { host: 'h', port } }),
});
const putEvent = (revision: number, each: EtcdEntry, isNew = true): EtcdEvent => {
  return { kind: 'put', revision, isNew, ...each };
};
const deleteEvent = (revision: number, nodeId: string): EtcdEvent => {
  return { kind: 'delete', revision, isNew: false, key: prefix + nodeId, value: '' };
};

test('a listing replaces the node table, and events update it', () => {
  const { table, ids } = make();
  expect(table.reset({ revision: 5, count: 1, entries: [entry('a')] })).toBe(true);
  expect(table.apply([putEvent(6, entry('b')), deleteEvent(7, 'a')])).toBe(true);
  expect(ids()).toEqual(['b']);
  expect([table.revision, table.keyCount]).toEqual([7, 1]);
  expect(table.reset({ revision: 9, count: 1, entries: [entry('c')] })).toBe(true);
  expect(ids()).toEqual(['c']);
});

test('the first listing counts as a change even if empty, but an identical second one does not', () => {
  const { table } = make();
  expect(table.reset({ revision: 1, count: 0, entries: [] })).toBe(true);
  expect(table.reset({ revision: 2, count: 0, entries: [] })).toBe(false);
});

test('the node table ignores a watch event whose revision it has already seen', () => {
  const { table, ids } = make();
  table.reset({ revision: 5, count: 1, entries: [entry('a')] });
  expect(table.apply([deleteEvent(4, 'a'), putEvent(5, entry('z'))])).toBe(false);
  expect(ids()).toEqual(['a']);
  expect([table.revision, table.keyCount]).toEqual([5, 1]);
});

test('rewriting an identical value does not count as a change', () => {
  const { table } = make();
  table.reset({ revision: 5, count: 1, entries: [entry('a')] });
  expect(table.apply([putEvent(6, entry('a'), false)])).toBe(false);
  expect(table.apply([putEvent(7, entry('a', 2), false)])).toBe(true);
  expect(table.keyCount).toBe(1);
});

test('an invalid entry is counted and reported, but not listed as a node', () => {
  const { table, ids, ignored } = make();
  table.reset({ revision: 5, count: 2, entries: [entry('a'), { key: `${prefix}b`, value: 'hello' }] });
  expect(ids()).toEqual(['a']);
  expect(table.keyCount).toBe(2);
  expect(ignored).toEqual([`${prefix}b: the entry is not a JSON object`]);
  expect(table.apply([deleteEvent(6, 'b')])).toBe(false);
  expect(table.keyCount).toBe(1);
});

test('a node whose value becomes invalid is removed from the table', () => {
  const { table, ids } = make();
  table.reset({ revision: 5, count: 1, entries: [entry('a')] });
  expect(table.apply([putEvent(6, { key: `${prefix}a`, value: '{}' }, false)])).toBe(true);
  expect(ids()).toEqual([]);
});

test('an entry whose key does not match its nodeId is ignored', () => {
  const { table, ids, ignored } = make();
  table.reset({ revision: 5, count: 1, entries: [{ key: `${prefix}b`, value: entry('a').value }] });
  expect(ids()).toEqual([]);
  expect(ignored).toEqual([`${prefix}b: the entry's key does not match its nodeId`]);
});

test('an entry whose nodeId is a lone surrogate is ignored without an error', () => {
  const { table, ids } = make();
  const value = '{"version":1,"nodeId":"\\ud800","address":"h:1"}';
  table.reset({ revision: 5, count: 2, entries: [{ key: `${prefix}x`, value }, entry('a')] });
  expect(ids()).toEqual(['a']);
});

test('an entry over valueMaxBytes is ignored', () => {
  const { table, ids, ignored } = make({ valueMaxBytes: 20 });
  table.reset({ revision: 5, count: 1, entries: [entry('a')] });
  expect(ids()).toEqual([]);
  expect(ignored).toHaveLength(1);
});

test('nodes beyond nodesMax are ignored, both in listings and in events', () => {
  const { table, ids, ignored } = make({ nodesMax: 2 });
  table.reset({ revision: 5, count: 3, entries: [entry('a'), entry('b')] });
  expect(ignored).toEqual([`${prefix}: there are too many nodes`]);
  table.apply([putEvent(6, entry('c'))]);
  expect(ids()).toEqual(['a', 'b']);
  expect(table.keyCount).toBe(4);
  table.apply([deleteEvent(7, 'a'), putEvent(8, entry('c', 2), false)]);
  expect(ids()).toEqual(['b', 'c']);
});
