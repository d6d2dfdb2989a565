// Opens logs that earlier releases wrote. `tools/release/stored-data.mjs` creates the fixtures. New ones may be
// added, but existing ones are never regenerated.
import { readdirSync, readFileSync } from 'node:fs';
import { brotliDecompressSync } from 'node:zlib';
import { silentLogger } from '@actor/core';
import { type FileSystem } from '@actor/core/plugin';
import { expect, test } from 'vitest';
import { fileStorage } from '../src/index.ts';
import { bytes, World } from './driver/world.ts';

interface Released {
  /** The log's content as the release itself reported it, with data as latin1. */
  readonly groups: readonly {
    readonly group: number;
    readonly entries: readonly { readonly index: number; readonly data: string }[];
  }[];
  /** The content of each file as latin1, by path. */
  readonly files: Readonly<Record<string, string>>;
}

const directory = new URL('released/', import.meta.url);
const names = readdirSync(directory).filter((name) => name.endsWith('.br'));
const load = (name: string): Released =>
  JSON.parse(brotliDecompressSync(readFileSync(new URL(name, directory))).toString()) as Released;
const latin1 = (data: Uint8Array): string => Buffer.from(data).toString('latin1');

async function unpack(files: FileSystem, released: Released): Promise<void> {
  await files.makeDirectory('log/snapshots');
  for (const [path, content] of Object.entries(released.files)) {
    const file = await files.open(path, 'create');
    await file.write(Buffer.from(content, 'latin1'), 0);
    await file.close();
  }
}

test.each(names)(
  'the log %s, written by a published package version, is read back completely',
  async (name) => {
    const released = load(name);
    const world = new World('a');
    const runtime = world.simulation.runtime('reader');
    const files = world.disk('a').of(runtime);
    await world.settle(unpack(files, released));
    const log = fileStorage({ dir: 'log' })({ runtime, files, logger: silentLogger, clusterName: 'test' });
    await world.settle(log.start());
    expect(log.damage()).toEqual([]);
    expect(log.groups()).toEqual(released.groups.map(({ group }) => group));
    for (const { group, entries, ...expectedState } of released.groups) {
      const { snapshot, ...state } = log.state(group);
      const mark = snapshot && { ...snapshot, data: latin1(snapshot.data) };
      expect({ ...state, snapshot: mark }).toEqual({ snapshot: undefined, ...expectedState });
      const [from, to] = [state.base.index + 1, state.last.index];
      const read = entries.length === 0 ? [] : await world.settle(log.read(group, from, to, Infinity));
      expect(read.map((entry) => ({ ...entry, data: latin1(entry.data) }))).toEqual(entries);
    }
  },
);

test.each(names)(
  'a node starts from the log %s, written by a published package version, with all acknowledged entries',
  async (name) => {
    const world = new World('a', { storage: fileStorage({ dir: 'log', segmentBytes: 16_384 }) });
    await world.settle(unpack(world.disk('a').of(world.simulation.runtime('tool')), load(name)));
    const lines = Array.from({ length: 150 }, (_, n) => `line ${n} `.padEnd(400, String(n)));
    for (const life of [1, 2]) {
      await world.start('a');
      await world.leader();
      expect(await world.read('a')).toBe(lines.join(' '));
      const line = `life ${life}`;
      await world.settle(world.node('a').raft.propose(bytes(line)));
      lines.push(line);
      await world.stop('a');
    }
  },
);
