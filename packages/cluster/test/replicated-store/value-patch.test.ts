import { crc32 } from 'node:zlib';
import { RandomStream } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { applyPatch, createPatch } from '../../src/entity-engine/replicated-store/value-patch.ts';

const random = new RandomStream(1);
const json = (value: unknown): Buffer => Buffer.from(JSON.stringify(value));
const noise = (length: number): Buffer => Buffer.alloc(length).map(() => random.below(256)) as Buffer;
const isEqual = (one: Uint8Array | undefined, other: Buffer): boolean =>
  one !== undefined && other.equals(one);

/** Returns the size of the patch, after checking that it restores the value. */
function patchBytes(base: Buffer, value: Buffer): number | undefined {
  const patch = createPatch(base, value);
  if (patch !== undefined) expect(isEqual(applyPatch(base, patch), value)).toBe(true);
  return patch?.length;
}

test('a patch restores its value after random edits, and no other value from a damaged base', () => {
  for (let round = 0; round < 200; round += 1) {
    const base =
      round % 2 ? noise(4_000 + random.below(999)) : json(Array(600 + random.below(99)).fill('free'));
    let value = base;
    for (let edits = random.below(9); edits > 0; edits -= 1) {
      const at = random.pick([0, value.length, random.below(value.length), random.below(value.length)]);
      const parts = [value.subarray(0, at), noise(random.below(40)), value.subarray(at + random.below(40))];
      value = Buffer.concat(parts);
    }
    expect(patchBytes(base, value)).toBeLessThan(1_200);
    const damaged = Buffer.from(base).fill('?', random.below(base.length));
    expect(isEqual(applyPatch(damaged, createPatch(base, value) as Uint8Array) ?? value, value)).toBe(true);
  }
});

test.each([0, 0.02, 0.5, 0.98])('a change among similar items is short (%d are sold)', (share) => {
  for (let round = 0; round < 20; round += 1) {
    const seats = Array.from({ length: 1_500 }, (): string => (random.chance(share) ? 'sold' : 'free'));
    const next = seats.with(random.below(1_500), 'held by ann');
    const [base, value] = [json({ count: 9, seats, at: 1 }), json({ count: 10, seats: next, at: 2 })];
    expect(patchBytes(base, value)).toBeLessThan(300);
  }
});

test('a patch has about the size of what was inserted', () => {
  const base = noise(50_000);
  const splice = (at: number, removed: number, added: number): Buffer =>
    Buffer.concat([base.subarray(0, at), noise(added), base.subarray(at + removed)]);
  expect(patchBytes(base, base)).toBe(16);
  expect(patchBytes(base, splice(10_000, 20_000, 0))).toBe(28);
  expect(patchBytes(base, splice(10_000, 0, 5_000))).toBeLessThanOrEqual(5_028);
  expect(patchBytes(base, splice(50_000, 0, 100))).toBe(128);
});

test('a value gets no patch if it is mostly new, has changed all over, or has more than doubled', () => {
  const base = noise(100_000);
  expect(patchBytes(base, Buffer.concat([base.subarray(0, 4_000), noise(5_000)]))).toBeUndefined();
  expect(patchBytes(base, base.map((byte, at) => byte + Number(at % 300 === 0)) as Buffer)).toBeUndefined();
  expect(patchBytes(Buffer.alloc(3_000), Buffer.alloc(6_001))).toBeUndefined();
});

test('a patch is rejected if it is cut off, reads beyond its base, or would more than double it', () => {
  const base = Buffer.from('abcd');
  const patchOf = (value: string, ...numbers: number[]): Buffer =>
    Buffer.from(Uint32Array.of(crc32(value), ...numbers).buffer).swap32();
  const twice = patchOf('abcdabcd', 0, 0, 4, 0, 0, 4);
  expect(applyPatch(base, twice)).toEqual(Buffer.from('abcdabcd'));
  for (let end = 0; end < twice.length; end += 1)
    expect(applyPatch(base, twice.subarray(0, end))).toBeUndefined();
  expect(applyPatch(base, patchOf('bcd\0', 0, 1, 4))).toBeUndefined();
  expect(applyPatch(base, patchOf('abcdabcda', 0, 0, 4, 0, 0, 4, 0, 0, 1))).toBeUndefined();
});
