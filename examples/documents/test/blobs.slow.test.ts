// Tests the folder `blobs` with an entity that holds one file.
import { defineApp } from '@actor/cluster';
import { type ActorRef, ask, durable, protocol } from '@actor/core';
import { testCluster } from '@actor/testkit';
import { expect, test } from 'vitest';
import { blobMaxBytes, Parts } from '../src/blobs/blob.ts';
import * as blobs from '../src/blobs/index.ts';
import { uploadsMax, uploadTimeoutMs } from '../src/blobs/uploads.ts';
import { bytesOf } from './simulated-nodes.ts';

const { partBytes, writeBlob } = blobs;
const File = protocol('file', {
  replace: ask<blobs.BlobRef>(),
  read: ask<void, Uint8Array | null>(),
  countParts: ask<void, number>(),
  ...blobs.blobMessages,
});

const file = durable(File, {
  state: () => ({ content: null as blobs.BlobRef | null, blobs: blobs.blobState() }),
  on: {
    ...blobs.blobHandlers,
    replace(ctx, blob) {
      blobs.adoptBlob(ctx, blob);
      if (ctx.state.content) blobs.deleteBlob(ctx, ctx.state.content);
      ctx.state.content = blob;
    },
    read: async (ctx) => ctx.state.content && blobs.readBlob(ctx, ctx.state.content),
    async countParts(ctx) {
      for (let count = 0, after: string | undefined; ;) {
        const { items, hasMore } = await ctx.collection(Parts).range({ after });
        [count, after] = [count + items.length, items.at(-1)?.key];
        if (!hasMore) return count;
      }
    },
  },
});

const host = defineApp((cluster) => cluster.entities(file, { shards: 3 }));
const replace = async (ref: ActorRef<typeof File>, value: Uint8Array) =>
  ref.ask.replace(await writeBlob(ref, value));
const isEqual = (one: Uint8Array | null, other: Uint8Array) =>
  one !== null && Buffer.compare(one, other) === 0;

test('a value of any size is read back after a crash, and replacing it deletes its parts', () =>
  testCluster({ host }, async (cluster) => {
    const ref = () => cluster.app.get('a');
    await replace(ref(), bytesOf(5e6));
    await cluster.crash();
    expect(isEqual(await ref().ask.read(), bytesOf(5e6))).toBe(true);
    for (const size of [partBytes + 1, partBytes, 1, 0]) {
      await replace(ref(), bytesOf(size, 1));
      expect(isEqual(await ref().ask.read(), bytesOf(size, 1))).toBe(true);
      expect(await ref().ask.countParts()).toBe(Math.ceil(size / partBytes));
    }
  }));

test('a value is stored from chunks, wherever they end', () =>
  testCluster({ host, seeds: 1 }, async (cluster) => {
    const chunks = [1, 0, partBytes - 1, 2 * partBytes + 5, 7].map((size, at) => bytesOf(size, at + 1));
    const ref = cluster.app.get('a');
    await ref.ask.replace(await writeBlob(ref, chunks));
    expect(isEqual(await ref.ask.read(), Buffer.concat(chunks))).toBe(true);
  }));

test('a read from a store that replies at once takes one part in each turn of the event loop', async () => {
  let turn = 0;
  const turns: number[] = [];
  const runtime = { macrotask: (body: () => void) => void setImmediate(() => (turn++, body())) };
  const parts = { get: async () => (turns.push(turn), bytesOf(partBytes)) };
  await blobs.readBlob({ collection: () => parts as never }, { id: 'a', sizeBytes: 3 * partBytes }, runtime);
  expect(turns).toEqual([0, 1, 2]);
});

test('after a crash at any write, the entity has the whole old or new value, and soon no other part', async () => {
  const [older, newer] = [bytesOf(partBytes + 1, 1), bytesOf(2 * partBytes + 1, 2)];
  const sizes = new Set<number>();
  await testCluster({ host, standalone: true, crashes: true }, async (cluster) => {
    const ref = () => cluster.app.get('a');
    await cluster.withCrashes(() => replace(ref(), older).then(() => replace(ref(), newer)), {
      waitMs: uploadTimeoutMs + 60_000,
    });
    const value = await ref().ask.read();
    expect(value === null || isEqual(value, older) || isEqual(value, newer)).toBe(true);
    expect(await ref().ask.countParts()).toBe(Math.ceil((value?.length ?? 0) / partBytes));
    sizes.add(value?.length ?? 0);
  });
  expect(sizes).toEqual(new Set([0, older.length, newer.length]));
});

test('an upload that is never adopted is deleted without a further call, and can then not be adopted', () =>
  testCluster({ host, standalone: true, expectedErrors: [/has expired/] }, async (cluster) => {
    const blob = await writeBlob(cluster.app.get('a'), bytesOf(1e6));
    await cluster.crash();
    expect(cluster.storedBytes()).toBeGreaterThan(1e6);
    await cluster.skip(uploadTimeoutMs);
    expect(cluster.storedBytes()).toBeLessThan(10_000);
    await expect(cluster.app.get('a').ask.replace(blob)).rejects.toThrow('has expired');
  }));

test('an entity rejects an incomplete blob, a second adoption, a misplaced part, and uploads beyond its limits', () =>
  testCluster({ host, standalone: true, expectedErrors: [/blob|uploads/] }, async ({ app }) => {
    const { ask } = app.get('a');
    const started = await ask.blobStart(partBytes + 1);
    await expect(ask.replace(started)).rejects.toThrow('incomplete');
    await expect(ask.blobPart({ id: started.id, index: 1, bytes: bytesOf(1) })).rejects.toThrow(
      'out of order',
    );
    const blob = await writeBlob(app.get('a'), bytesOf(10));
    await ask.replace(blob);
    await expect(ask.replace(blob)).rejects.toThrow('was adopted');
    await expect(ask.blobStart(blobMaxBytes + 1)).rejects.toThrow('must have 0 to');
    for (let count = 1; count < uploadsMax; count++) await ask.blobStart(1);
    await expect(ask.blobStart(1)).rejects.toThrow('unfinished uploads');
  }));
