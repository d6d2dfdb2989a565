// `replicatedState({ storage })` in whole clusters: restarts, capacity, and nodes that disagree about the option.
import { ask, durable, protocol, type StateStoreFactory } from '@actor/core';
import { simulatedReplica } from '@actor/storage-lmdb';
import { afterEach, beforeEach, expect, test, vi } from 'vitest';
import { simulatedTime } from '../../../testkit/test/simulated-time.ts';
import { replicatedState } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => {
  vi.restoreAllMocks();
  return world.stop();
});

const Note = protocol('note', { write: ask<string, void>(), read: ask<void, string>() });
const note = durable(Note, {
  state: () => ({ text: '' }),
  on: {
    write(ctx, text) {
      ctx.state.text = text;
    },
    read: (ctx) => ctx.state.text,
  },
});

const storage = simulatedReplica({ dir: 'states', pendingMaxBytes: 1_000 });
const [onDisk, inMemory] = [replicatedState({ storage }), replicatedState()];
const { settle } = simulatedTime(() => world.simulation);
const noteOn = (name: string) => world.node(name).entities(Note).get('1').ask;

/** Starts the nodes with their old disks. A node whose store is undefined registers no entity type. */
async function start(stores: Readonly<Record<string, StateStoreFactory | undefined>>): Promise<void> {
  const entries = Object.entries(stores);
  for (const [name] of entries) if (world.seats.has(name)) world.crash(name);
  const nodes = entries.map(([name, store]) => {
    const alone = entries.length === 1 && { joinAddresses: [] };
    const node = world.make(name, { ...world.withRaft(name), ...alone });
    if (store !== undefined) node.entities(note, { shards: 1, store });
    return node;
  });
  await settle(Promise.all(nodes.map((node) => node.start())));
}

function waitForProblem(name: string, text: string): Promise<unknown> {
  const isReported = (): boolean => JSON.stringify(world.node(name).health()).includes(text);
  return world.simulation.runUntil(isReported, { what: `${name} reports "${text}"`, withinMs: 60_000 });
}

test('states survive the crash of all nodes, and count towards totalMaxBytes', async () => {
  const store = replicatedState({ storage, totalMaxBytes: 10_000 });
  const text = 'x'.repeat(8_500);
  await start({ a: store, b: store, c: store });
  await settle(noteOn('a').write(text));
  await start({ a: store, b: store, c: store });
  expect(await settle(noteOn('b').read(undefined, { timeoutMs: 30_000 }))).toBe(text);
  await waitForProblem('c', String.raw`store.totalMaxBytes of \"entity-state\" is 8`);
});

test('adding the option to a store with data is an error, and loses nothing', async () => {
  await start({ a: inMemory });
  await settle(noteOn('a').write('kept'));
  await start({ a: onDisk });
  await waitForProblem('a', 'already holds data in memory');
  await expect(settle(noteOn('a').read())).rejects.toThrow('already holds data in memory');
  await start({ a: inMemory });
  expect(await settle(noteOn('a').read())).toBe('kept');
});

test('a node is not ready until it has read its replica', async () => {
  await start({ a: inMemory });
  await settle(noteOn('a').write('kept'));
  await start({ a: onDisk });
  for (let ms = 0; ms < 3_000; ms += 1) {
    expect(world.node('a').health().ready).toBe(false);
    await world.simulation.advance(1);
  }
});

test('removing the option is an error, and loses nothing', async () => {
  await start({ a: onDisk });
  await settle(noteOn('a').write('kept'));
  await start({ a: inMemory });
  await expect(settle(noteOn('a').read())).rejects.toThrow('The replicas of this store are on disk');
  await start({ a: onDisk });
  expect(await settle(noteOn('a').read())).toBe('kept');
});

test('a node without a replica warns, while the others use the store', async () => {
  await start({ a: onDisk, b: onDisk, c: undefined });
  await settle(noteOn('c').write('kept', { timeoutMs: 30_000 }));
  await waitForProblem('c', 'this node has no replica');
  expect(JSON.stringify(world.node('a').health())).not.toContain('no replica');
});

test('nodes without the option stop being ready when another node puts their empty store on disk', async () => {
  await start({ a: inMemory, b: inMemory, c: undefined });
  await world.simulation.runUntil(() => world.node('a').health().ready && world.node('b').health().ready);
  world.node('c').entities(note, { shards: 1, store: onDisk });
  await world.simulation.advance(1_000);
  for (const name of 'ab')
    expect(world.node(name).health().reasons.join()).toContain('The replicas of this store are on disk');
});
