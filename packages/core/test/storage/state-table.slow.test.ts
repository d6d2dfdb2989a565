import { describe, expect, test, vi } from 'vitest';
import {
  type Fence,
  type OwnedState,
  type StateLimits,
  StateTable,
  type StateWrite,
} from '../../src/plugin/index.ts';
import { RandomStream } from '../../src/testkit/index.ts';

const limits: StateLimits = { valueMaxBytes: 1_000, totalMaxBytes: 1_000_000 };
const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (data: Uint8Array): string => new TextDecoder().decode(data);

/** Formats each key as `owner epoch/version value event event`, in table order. */
const contentOf = (entries: Iterable<readonly [string, OwnedState]>): readonly string[] =>
  [...entries].map(([key, { owner, fence, value, events }]) => {
    const parts = [value ?? bytes('-'), ...events].map(text);
    return `${key}: ${owner} ${fence.epoch}/${fence.version} ${parts.join(' ')}`;
  });

const claim = (table: StateTable, key: string, epoch: number): boolean =>
  table.change(key, { kind: 'claim', epoch }, limits) === undefined;

const applyWrite = (table: StateTable, key: string, write: StateWrite, fence: Fence, within: StateLimits) =>
  table.change(key, { kind: 'write', write, fence }, within);

function save(table: StateTable, key: string, version: number, length: number): void {
  if (version === 1) claim(table, key, 1);
  const write = { kind: 'save', bytes: new Uint8Array(length) } as const;
  const roomy = { ...limits, totalMaxBytes: 1e9 };
  applyWrite(table, key, write, { epoch: 1, version }, roomy);
}

const buffersOf = (table: StateTable): ReadonlySet<ArrayBufferLike> =>
  new Set([...table.entries()].flatMap(([, { value }]) => value?.buffer ?? []));

/** Applies a random claim or write to the table. */
function change(table: StateTable, random: RandomStream, step: number): string | undefined {
  const key = `key ${random.below(50)}`;
  const epoch = Math.max(1, table.read(key).owner);
  if (random.chance(0.3)) return String(claim(table, key, epoch + random.below(3) - 1));
  const version = table.read(key).fence.version + (random.chance(0.9) ? 1 : random.below(3));
  const data = bytes(`${step}`.repeat(1 + random.below(20)));
  const kind = (['save', 'append', 'delete'] as const)[random.below(3)] ?? 'delete';
  return applyWrite(
    table,
    key,
    { kind, bytes: data },
    { epoch, version },
    { ...limits, totalMaxBytes: 5_000 },
  );
}

describe('StateTable', () => {
  test('a snapshot of the state table is unaffected by later writes', () => {
    const table = new StateTable();
    const random = new RandomStream('stable');
    for (let step = 0; step < 500; step += 1) change(table, random, step);
    const before = contentOf(table.entries());
    const [first, second] = [table.entries()[Symbol.iterator](), table.entries()];
    const seen = [first.next()];
    for (let step = 0; step < 500; step += 1) {
      change(table, random, step);
      if (step % 10 === 0) seen.push(first.next());
    }
    const read = seen.flatMap(({ done, value }) => (done === true ? [] : [value]));
    expect(contentOf([...read, ...{ [Symbol.iterator]: () => first }])).toEqual(before);
    expect(contentOf(second)).toEqual(before);
    expect(contentOf(table.entries())).not.toEqual(before);
  });

  test('writes during a state table snapshot do not copy any Map', () => {
    const table = new StateTable();
    for (let at = 0; at < 2_000; at += 1) claim(table, `key ${at}`, 1);
    const entries = table.entries();
    using maps = vi.spyOn(globalThis, 'Map');
    for (let at = 0; at < 2_000; at += 1) claim(table, `key ${at}`, 2);
    expect(maps.mock.calls).toHaveLength(0);
    expect([...entries].every(([, { owner }]) => owner === 1)).toBe(true);
  });

  test('the state table packs small states into shared buffers, for both write and put', () => {
    const [written, copied] = [new StateTable(), new StateTable()];
    for (let at = 0; at < 10_000; at += 1) save(written, `key ${at}`, 1, 100);
    for (const [key, state] of written.entries()) copied.put(key, state);
    for (const table of [written, copied]) {
      expect([...table.entries()]).toHaveLength(10_000);
      expect(buffersOf(table).size).toBeLessThan(1_000);
    }
  });

  test('the state table frees replaced states, even if they share a block with a live one', () => {
    const table = new StateTable();
    for (let version = 1; version <= 60; version += 1)
      for (let at = 0; at < 1_000; at += 1) {
        save(table, `busy ${at}`, version, 1_000);
        if (at % 16 === 0) save(table, `lasting ${version} ${at}`, 1, 1_000);
      }
    const states = [...table.entries()];
    expect(states).toHaveLength(1_000 + 60 * 63);
    const sizeBytes = [...buffersOf(table)].reduce((sum, { byteLength }) => sum + byteLength, 0);
    // In total, 64 MB were written.
    expect(sizeBytes).toBeLessThan(2 * 1_000 * states.length + 256 * 2 * 16_384);
  });

  test('a state table that is restored from a snapshot behaves like the original', () => {
    const one = new StateTable();
    const random = new RandomStream('copy');
    for (let step = 0; step < 500; step += 1) change(one, random, step);
    const other = new StateTable();
    for (const [key, state] of one.entries()) other.put(key, state);
    const [left, right] = [new RandomStream('after'), new RandomStream('after')];
    const answers = new Set<string | undefined>();
    for (let step = 0; step < 2_000; step += 1) {
      const answer = change(one, left, step);
      expect(change(other, right, step)).toBe(answer);
      answers.add(answer);
    }
    expect(answers).toEqual(new Set([undefined, 'true', 'false', 'outdated', 'full']));
    expect(contentOf(other.entries())).toEqual(contentOf(one.entries()));
  });

  test('the state table evicts the oldest keys without data at its limit, and never a key that has data', () => {
    const table = new StateTable();
    claim(table, 'held', 1);
    applyWrite(table, 'held', { kind: 'save', bytes: bytes('x') }, { epoch: 1, version: 1 }, limits);
    const count = 12_000;
    const key = (at: number): string => `${'long '.repeat(800)}${at}`;
    for (let at = 0; at < count; at += 1) claim(table, key(at), 1);
    const known = [...table.entries()].length;
    expect(known).toBeGreaterThan(3_000);
    expect(known).toBeLessThan(9_000);
    expect([table.read('held').owner, table.read(key(0)).owner, table.read(key(count - 1)).owner]).toEqual([
      1, 0, 1,
    ]);
    const write = { kind: 'save', bytes: bytes('late') } as const;
    expect(applyWrite(table, key(0), write, { epoch: 1, version: 1 }, limits)).toBe('outdated');
  });

  test('the state table does not evict a very long key between its claim and its first write', () => {
    const table = new StateTable();
    const key = 'x'.repeat(100_000);
    claim(table, key, 1);
    expect(applyWrite(table, key, { kind: 'delete' }, { epoch: 1, version: 1 }, limits)).toBeUndefined();
  });

  test('the state table accepts an event after rejecting one because it was full', () => {
    const table = new StateTable();
    claim(table, 'k', 1);
    const append = (event: string, version: number, totalMaxBytes: number): unknown =>
      applyWrite(
        table,
        'k',
        { kind: 'append', bytes: bytes(event) },
        { epoch: 1, version },
        { ...limits, totalMaxBytes },
      );
    expect([append('one', 1, 100), append('two', 2, 100), append('three', 2, 1_000)]).toEqual([
      undefined,
      'full',
      undefined,
    ]);
    expect(table.read('k').events.map(text)).toEqual(['one', 'three']);
  });
});
