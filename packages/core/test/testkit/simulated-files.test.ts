import { describe, expect, test } from 'vitest';

import type { FileSystem } from '../../src/plugin/index.ts';
import { SimulatedFiles, Simulation, type SimulatedRuntime } from '../../src/testkit/index.ts';
import { filesContract } from '../files-contract.ts';

const text = (value: string): Uint8Array => new TextEncoder().encode(value);

interface Machine {
  readonly simulation: Simulation;
  readonly disk: SimulatedFiles;
  readonly runtime: SimulatedRuntime;
  readonly files: FileSystem;
}
function createMachine(seed = 1): Machine {
  const simulation = new Simulation({ seed });
  const disk = new SimulatedFiles({ simulation, node: 'a' });
  const runtime = simulation.runtime('a');
  return { simulation, disk, runtime, files: disk.of(runtime) };
}
async function content(files: FileSystem, path: string): Promise<string> {
  const file = await files.open(path, 'read');
  const into = new Uint8Array(await file.size());
  await file.read(into, 0);
  return new TextDecoder().decode(into);
}
async function write(files: FileSystem, path: string, value: string, sync: boolean): Promise<void> {
  const file = await files.open(path, 'write');
  await file.write(text(value), 0);
  if (sync) await file.datasync();
  await file.close();
}

describe('simulated files', () => {
  test.each(filesContract)('$name', async ({ run }) => {
    const { simulation, files } = createMachine();
    await simulation.settle(run(files, ''));
  });

  test('file operations take virtual time, and a sync takes longer than a write', async () => {
    const { simulation, files } = createMachine();
    const file = await simulation.settle(files.open('f', 'write'));
    const start = simulation.nowMs;
    await simulation.settle(file.write(text('x'), 0));
    const written = simulation.nowMs - start;
    await simulation.settle(file.datasync());
    expect(written).toBeGreaterThan(0);
    expect(simulation.nowMs - start - written).toBeGreaterThan(written);
  });

  test('a file operation of a killed process never completes', async () => {
    const { simulation, files, runtime } = createMachine();
    let answered = false;
    files.open('f', 'write').then(
      () => (answered = true),
      () => (answered = true),
    );
    runtime.kill();
    await simulation.advance(1_000);
    expect(answered).toBe(false);
  });

  test('a write copies its bytes, even from a Buffer', async () => {
    const { simulation, disk, files } = createMachine();
    const bytes = Buffer.from('written');
    const file = await simulation.settle(files.open('f', 'write'));
    await simulation.settle(file.write(bytes, 0));
    bytes.fill('x');
    await simulation.settle(file.datasync());
    await simulation.settle(files.syncDirectory(''));
    disk.losePower();
    expect(await simulation.settle(content(files, 'f'))).toBe('written');
  });

  test('a durable write survives a power loss, and fails if its sync fails', async () => {
    const { simulation, disk, files } = createMachine();
    await simulation.settle(write(files, 'f', '', true));
    await simulation.settle(files.syncDirectory(''));
    const file = await simulation.settle(files.open('f', 'durable'));
    await simulation.settle(file.write(text('kept'), 0));
    disk.losePower({ survivalRate: 0 });
    expect(await simulation.settle(content(files, 'f'))).toBe('kept');
    disk.faults.failSyncs();
    await expect(simulation.settle(file.write(text('lost'), 0))).rejects.toMatchObject({ code: 'EIO' });
  });

  test('using a directory as a file, or a file as a directory, fails', async () => {
    const { simulation, files } = createMachine();
    await simulation.settle(files.makeDirectory('d'));
    await simulation.settle(write(files, 'f', 'x', false));
    const attempts: readonly (readonly [Promise<unknown>, string])[] = [
      [files.open('d', 'read'), 'EISDIR'],
      [files.open('', 'read'), 'EISDIR'],
      [files.unlink('d'), 'EISDIR'],
      [files.makeDirectory('f'), 'EEXIST'],
      [files.open('f/g', 'write'), 'ENOTDIR'],
    ];
    for (const [attempt, code] of attempts) {
      await expect(simulation.settle(attempt)).rejects.toMatchObject({ code });
    }
  });

  test('the page cache survives when only the process is killed', async () => {
    const { simulation, disk, files, runtime } = createMachine();
    await simulation.settle(write(files, 'f', 'not synced', false));
    runtime.kill();
    const next = disk.of(simulation.runtime('a'));
    expect(await simulation.settle(content(next, 'f'))).toBe('not synced');
  });

  test('a power loss discards unsynced data, new names and renames', async () => {
    const { simulation, disk, files } = createMachine();
    const setUp = async (): Promise<void> => {
      await write(files, 'synced', 'before', true);
      await write(files, 'replaced', 'old', true);
      await files.syncDirectory('');
      await write(files, 'new', 'its data is synced, its name is not', true);
      await write(files, 'other', 'new', true);
      await files.rename('other', 'replaced');
      await write(files, 'synced', 'after!', false);
    };
    await simulation.settle(setUp());
    disk.losePower({ survivalRate: 0 });
    expect(await simulation.settle(files.list(''))).toEqual(['replaced', 'synced']);
    expect(await simulation.settle(content(files, 'replaced'))).toBe('old');
    expect(await simulation.settle(content(files, 'synced'))).toBe('before');
  });

  test('a power loss keeps synced data and names', async () => {
    const { simulation, disk, files } = createMachine();
    const setUp = async (): Promise<void> => {
      await files.makeDirectory('d/e');
      for (const directory of ['', 'd']) await files.syncDirectory(directory);
      await write(files, 'd/e/f.tmp', 'kept', true);
      await files.rename('d/e/f.tmp', 'd/e/f');
      await files.syncDirectory('d/e');
    };
    await simulation.settle(setUp());
    disk.losePower({ survivalRate: 0 });
    expect(await simulation.settle(content(files, 'd/e/f'))).toBe('kept');
    expect(await simulation.settle(files.list('d/e'))).toEqual(['f']);
  });

  test('the seed decides which sectors of an unsynced write survive a power loss', async () => {
    const survivors = async (seed: number): Promise<string> => {
      const { simulation, disk, files } = createMachine(seed);
      const setUp = async (): Promise<void> => {
        const file = await files.open('f', 'write');
        await file.write(new Uint8Array(8 * 512), 0);
        await file.datasync();
        await files.syncDirectory('');
        await file.write(new Uint8Array(8 * 512).fill(1), 0);
      };
      await simulation.settle(setUp());
      disk.losePower();
      const data = await simulation.settle(content(files, 'f'));
      const sectors = Array.from({ length: 8 }, (_, i) => data.slice(i * 512, (i + 1) * 512));
      for (const sector of sectors) expect(new Set(sector).size).toBe(1);
      return sectors.map((sector) => (sector.startsWith('\0') ? '0' : '1')).join('');
    };
    const seen = new Set<string>();
    for (let seed = 1; seed <= 20; seed += 1) seen.add(await survivors(seed));
    expect(seen.size).toBeGreaterThan(10);
    expect(await survivors(1)).toBe(await survivors(1));
  });

  test('a disk image has everything written so far and is independent of the original', async () => {
    const { simulation, disk, files } = createMachine();
    await simulation.settle(files.makeDirectory('dir'));
    await simulation.settle(write(files, 'dir/f', 'before', false));
    const image = disk.image('b');
    await simulation.settle(write(files, 'dir/f', 'after!', true));
    image.losePower({ survivalRate: 0 });
    const copied = image.of(simulation.runtime('b'));
    expect(await simulation.settle(content(copied, 'dir/f'))).toBe('before');
    await simulation.settle(write(copied, 'dir/f', 'copied', true));
    expect(await simulation.settle(content(files, 'dir/f'))).toBe('after!');
  });
});
