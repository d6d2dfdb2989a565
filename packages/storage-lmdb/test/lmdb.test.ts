import type { FileSystem } from '@actor/core/plugin';
import { SimulatedFiles, Simulation } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';

import { lmdbStorage, type LmdbStorage } from '../src/index.ts';

const dir = 'data/log';

/**
 * A simulated file system that the LMDB library can't see, so these tests cover only the checks made before
 * the file is opened.
 */
class Machine {
  readonly #simulation = new Simulation({ seed: 1 });
  readonly disk = new SimulatedFiles({ simulation: this.#simulation, node: 'machine' });
  readonly #runtime = this.#simulation.runtime('life');
  readonly files: FileSystem = this.disk.of(this.#runtime);

  make(): LmdbStorage {
    return lmdbStorage({ dir })({ runtime: this.#runtime, files: this.files, clusterName: 'test' });
  }

  settle<T>(promise: PromiseLike<T>): Promise<T> {
    return this.#simulation.settle(promise);
  }

  async put(name: string): Promise<void> {
    await this.settle(this.files.makeDirectory(dir));
    const file = await this.settle(this.files.open(`${dir}/${name}`, 'create'));
    await this.settle(file.close());
  }
}

describe('a log directory', () => {
  test('a read-only log directory is rejected with the underlying error', async () => {
    const machine = new Machine();
    await machine.settle(machine.files.makeDirectory(dir));
    machine.disk.faults.setReadOnly(true);
    await expect(machine.settle(machine.make().start())).rejects.toMatchObject({
      code: 'ACTOR_STORAGE_IO',
      cause: { code: 'EROFS' },
    });
  });

  test('a log directory that another process has locked is rejected', async () => {
    const machine = new Machine();
    await machine.settle(machine.files.makeDirectory(dir));
    await machine.settle(machine.files.lock(dir));
    await expect(machine.settle(machine.make().start())).rejects.toMatchObject({
      code: 'ACTOR_STORAGE_LOCKED',
    });
  });

  test('a log directory with unrelated files is rejected and left unchanged', async () => {
    const machine = new Machine();
    await machine.put('photos.zip');
    await expect(machine.settle(machine.make().start())).rejects.toMatchObject({
      code: 'ACTOR_STORAGE_FOREIGN',
    });
    expect(await machine.settle(machine.files.list(dir))).toEqual(['photos.zip']);
  });

  test('a log directory whose log file is missing is rejected, and no new file is created', async () => {
    const machine = new Machine();
    await machine.settle(machine.files.makeDirectory(`${dir}/snapshots`));
    await expect(machine.settle(machine.make().start())).rejects.toMatchObject({
      code: 'ACTOR_STORAGE_CORRUPT',
    });
    expect(await machine.settle(machine.files.list(dir))).toEqual(['snapshots']);
  });
});

test.each([
  [{ dir: '' }, 'dir'],
  [{ dir: 'd', groupsMax: 1.5 }, 'groupsMax'],
])('lmdbStorage rejects the invalid options %j immediately', (options, path) => {
  expect(() => lmdbStorage(options)).toThrow(
    expect.objectContaining({ details: expect.objectContaining({ path }) }),
  );
});
