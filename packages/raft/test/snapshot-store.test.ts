import { Readable } from 'node:stream';
import { silentLogger, systemRuntime } from '@actor/core';
import { type FileHandle } from '@actor/core/plugin';
import { RandomStream, type SimulatedRuntime, Simulation } from '@actor/core/testkit';
import { beforeEach, describe, expect, test } from 'vitest';
import { memoryFiles } from '../src/snapshot/memory-files.ts';
import { SnapshotStore } from '../src/snapshot/store.ts';
import { bytesOf, dir, pieces, snapshotKey, SnapshotNode, state } from './snapshot-node.ts';

const full = { code: 'ACTOR_STORAGE_FULL' };
const io = { code: 'ACTOR_STORAGE_IO' };
const corrupt = { code: 'ACTOR_STORAGE_CORRUPT' };

async function started(seed = 1): Promise<SnapshotNode> {
  const node = new SnapshotNode(new Simulation({ seed }), 'a');
  await node.start();
  return node;
}

describe.each(['disk', 'memory'])('a snapshot store on %s', (kind) => {
  let simulation: Simulation;
  let runtime: SimulatedRuntime;
  let store: SnapshotStore;

  beforeEach(async () => {
    simulation = new Simulation();
    runtime = simulation.runtime('reader');
    const files =
      kind === 'memory' ? memoryFiles(runtime) : new SnapshotNode(simulation, 'a').disk.of(runtime);
    store = new SnapshotStore({ runtime, files, dir, logger: silentLogger }, { chunkBytes: 40_000 });
    await simulation.settle(store.start());
  });

  test.each([0, 1, 39_999, 40_000, 40_001, 200_000])(
    'a snapshot of %i bytes is read back unchanged',
    async (bytes) => {
      const file = await simulation.settle(store.write(snapshotKey(5), pieces(state('x', bytes), 9_999)));
      expect(file).toMatchObject({ group: 1, index: 5, term: 1, sizeBytes: bytes });
      expect(await simulation.settle(store.find(snapshotKey(5)))).toEqual(file);
      const found = await simulation.settle(bytesOf(store.read(snapshotKey(5))));
      expect(found.equals(state('x', bytes))).toBe(true);
    },
  );

  test('a second snapshot at the same log position replaces the first', async () => {
    const first = await simulation.settle(store.write(snapshotKey(5), pieces(state('x', 50_000))));
    const second = await simulation.settle(store.write(snapshotKey(5), pieces(state('y', 300))));
    expect(second.id).not.toBe(first.id);
    expect(await simulation.settle(bytesOf(store.read(snapshotKey(5))))).toEqual(state('y', 300));
  });

  test('the store yields to the event loop after every 64 KiB that it writes or reads', async () => {
    let turn = 0;
    const next = (): void => runtime.macrotask(() => ((turn += 1), next()));
    next();
    const perTurn = async function* (from: AsyncIterable<Uint8Array>, bytes: number[]) {
      for await (const piece of from) {
        bytes[turn] = (bytes[turn] ?? 0) + piece.length;
        yield piece;
      }
    };
    const written: number[] = [];
    await simulation.settle(
      store.write(snapshotKey(5), perTurn(pieces(state('x', 1_000_000), 500), written)),
    );
    const read: number[] = [];
    await simulation.settle(bytesOf(perTurn(store.read(snapshotKey(5)), read)));
    // One extra piece may be requested before the turn ends, so allow slightly more than 64 KiB.
    for (const bytes of [written, read]) expect(Math.max(...bytes.filter(Boolean))).toBeLessThan(66_100);
  });

  test('retain() deletes the older snapshots of one group and no others', async () => {
    for (const at of [snapshotKey(5), snapshotKey(9), snapshotKey(5, 2)])
      await simulation.settle(store.write(at, pieces(state('x', 300))));
    await simulation.settle(store.retain(1, 9));
    expect(await simulation.settle(store.find(snapshotKey(5)))).toBeUndefined();
    expect(await simulation.settle(store.find(snapshotKey(9)))).toBeDefined();
    expect(await simulation.settle(store.find(snapshotKey(5, 2)))).toBeDefined();
  });
});

describe('a failed snapshot write', () => {
  test('a snapshot write on a full disk leaves no file behind', async () => {
    const node = await started();
    await node.write(snapshotKey(5), state('x', 300));
    const before = await node.names();
    node.disk.faults.setFull(true);
    await expect(node.write(snapshotKey(9), state('x', 300))).rejects.toMatchObject(full);
    expect(await node.names()).toEqual(before);
    node.disk.faults.setFull(false);
    await node.write(snapshotKey(9), state('x', 300));
  });

  test('a snapshot write whose sync fails leaves no file behind', async () => {
    const node = await started();
    node.disk.faults.failSyncs();
    await expect(node.write(snapshotKey(9), state('x', 300))).rejects.toMatchObject(io);
    expect(await node.names()).toEqual([]);
  });

  test("a snapshot write rejects with the state machine's error and leaves no file behind", async () => {
    const node = await started();
    const fault = new Error('the machine has no state');
    async function* broken(): AsyncIterable<Uint8Array> {
      yield* pieces(state('x', 300));
      throw fault;
    }
    await expect(node.settle(node.store.write(snapshotKey(9), broken()))).rejects.toBe(fault);
    expect(await node.names()).toEqual([]);
  });
});

describe('a corrupted snapshot', () => {
  test('reading a snapshot fails if any byte is corrupt or the file is truncated or missing', async () => {
    const node = await started();
    await node.write(snapshotKey(5), state('x', 250));
    const [name] = await node.names();
    const path = `${dir}/${name}`;
    const sizeBytes = 512 + 3 * 4 + 250;
    for (let at = 0; at < sizeBytes; at += at < 72 || at > 508 ? 1 : 40) {
      node.disk.faults.rot(path, at, 4);
      await expect(node.read(snapshotKey(5)), `byte ${at}`).rejects.toMatchObject(corrupt);
      node.disk.faults.rot(path, at, 4);
    }
    expect(await node.read(snapshotKey(5))).toEqual(state('x', 250));
    node.disk.faults.cut(path, sizeBytes - 1);
    await expect(node.read(snapshotKey(5))).rejects.toMatchObject(corrupt);
    node.disk.faults.lose(path);
    await expect(node.read(snapshotKey(5))).rejects.toMatchObject(corrupt);
  });
});

describe('a power failure during a snapshot write', () => {
  test('after a power failure at any moment, either the old or the new snapshot is intact', async () => {
    const found = new Set<string>();
    for (let seed = 1; seed <= 150; seed += 1) {
      const node = await started(seed);
      const random = new RandomStream(seed);
      await node.write(snapshotKey(5), state('old', 1_000));
      const write = { isDone: false };
      void node.store.write(snapshotKey(5), pieces(state('new', 700))).then(() => (write.isDone = true));
      await node.advance(random.next() * 5);
      await node.restart(random.pick([0, 0.5, 1]));
      const text = (await node.read(snapshotKey(5))).toString();
      const which = text === state('new', 700).toString() ? 'new' : 'old';
      if (which === 'old') expect(text).toBe(state('old', 1_000).toString());
      if (write.isDone) expect(which, `seed ${seed}`).toBe('new');
      expect(await node.names()).toHaveLength(1);
      found.add(`${which} ${write.isDone}`);
    }
    expect([...found].toSorted()).toEqual(['new false', 'new true', 'old false']);
  });
});

describe('a superseded snapshot', () => {
  test('a superseded snapshot is kept while it is being read, and deleted once it is idle', async () => {
    const node = await started();
    const { id } = await node.write(snapshotKey(5), state('x', 300));
    await node.write(snapshotKey(9), state('x', 300));
    await node.settle(node.store.find(snapshotKey(5)));
    await node.settle(node.store.retain(1, 9));
    for (let times = 0; times < 10; times += 1) {
      await node.advance(40_000);
      expect(await node.settle(node.store.chunk(snapshotKey(5), id, 0))).toBeDefined();
    }
    await node.advance(130_000);
    expect(await node.names()).toHaveLength(1);
  });

  test.each(['after', 'while'])(
    'a snapshot store deletes no more files once it is stopped %s it runs a cleanup',
    async (when) => {
      const node = await started();
      await node.write(snapshotKey(5), state('x', 300));
      await node.settle(node.store.find(snapshotKey(5)));
      const swept = node.store.retain(1, 9);
      if (when === 'after') await node.settle(swept);
      node.store.stop();
      await node.settle(swept);
      await node.advance(500_000);
      expect(await node.names()).toHaveLength(1);
    },
  );
});

test('the snapshot store closes every file that it opens, even after an error', async () => {
  const simulation = new Simulation();
  const files = memoryFiles(systemRuntime());
  const open = new Set<FileHandle>();
  const counted: typeof files = {
    ...files,
    open: async (path, mode) => {
      const handle = await files.open(path, mode);
      open.add(handle);
      return Object.assign(handle, { close: async () => void open.delete(handle) });
    },
  };
  const runtime = simulation.runtime('a');
  const store = new SnapshotStore({ runtime, files: counted, dir, logger: silentLogger });
  await store.start();
  await store.write(snapshotKey(5), pieces(state('x', 300)));
  expect(await bytesOf(store.read(snapshotKey(5)))).toEqual(state('x', 300));
  const broken = Readable.from([1]).map(() => Promise.reject(new Error('no state')));
  await expect(store.write(snapshotKey(9), broken)).rejects.toThrow('no state');
  expect(open.size).toBe(0);
});

test('the snapshot store leaves unrelated files in its directory alone', async () => {
  const node = await started();
  const file = await node.settle(node.disk.of(node.runtime).open(`${dir}/notes.tmp`, 'create'));
  await node.settle(file.close());
  await node.restart();
  await node.settle(node.store.retain(1, 100));
  expect(await node.names()).toEqual(['notes.tmp']);
});
