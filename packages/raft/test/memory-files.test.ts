import { systemRuntime } from '@actor/core';
import { type FileHandle } from '@actor/core/plugin';
import { expect, test, vi } from 'vitest';
import { memoryFiles } from '../src/snapshot/memory-files.ts';

const mebibyte = 1_048_576;
const content = (fill: number): Buffer => Buffer.alloc(mebibyte, fill);

async function read(file: FileHandle): Promise<Buffer> {
  const into = Buffer.alloc(await file.size());
  await file.read(into, 0);
  return into;
}

test('in-memory files do not count as V8 external memory', async () => {
  const file = await memoryFiles(systemRuntime()).open('a', 'create');
  const part = content(1);
  const before = process.memoryUsage().external;
  for (let at = 0; at < 64; at += 1) await file.write(part, at * mebibyte);
  expect(process.memoryUsage().external - before).toBeLessThan(8 * mebibyte);
  expect(await file.size()).toBe(64 * mebibyte);
});

test('a new in-memory file reuses the blocks of a deleted file once it has no readers', async () => {
  using buffers = vi.spyOn(globalThis, 'SharedArrayBuffer');
  const files = memoryFiles(systemRuntime());
  const write = async (fill: number): Promise<void> => {
    const draft = await files.open('draft', 'create');
    await draft.write(content(fill), 0);
    await draft.close();
    await files.rename('draft', 'last');
  };
  await write(1);
  const reader = await files.open('last', 'read');
  await write(2);
  await write(3);
  expect((await read(reader)).equals(content(1))).toBe(true);
  await reader.close();
  const { length } = buffers.mock.calls;
  for (let fill = 4; fill < 20; fill += 1) await write(fill);
  expect((await read(await files.open('last', 'read'))).equals(content(19))).toBe(true);
  expect(length).toBeGreaterThan(0);
  expect(buffers).toHaveBeenCalledTimes(length);
});

test('unwritten parts of an in-memory file read as zeros, even in reused blocks', async () => {
  const files = memoryFiles(systemRuntime());
  const [stays, goes] = [await files.open('stays', 'create'), await files.open('goes', 'create')];
  for (const file of [stays, goes]) await file.write(content(1), 0);
  await goes.close();
  await files.unlink('goes');
  const next = await files.open('next', 'create');
  await next.write(Uint8Array.of(5), 9);
  expect(await read(next)).toEqual(Buffer.of(0, 0, 0, 0, 0, 0, 0, 0, 0, 5));
});
