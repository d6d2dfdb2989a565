// Patches in whole clusters: the replicas are equal after replays, snapshots and the restore of a backup.
import { ask, durable, protocol, type StateMachine } from '@actor/core';
import { type ConsensusFactory } from '@actor/core/plugin';
import { fileStorage, raft, restoreBackup } from '@actor/raft';
import { simulatedReplica } from '@actor/storage-lmdb';
import { afterEach, beforeEach, describe, expect, test } from 'vitest';
import { replicatedState } from '../../src/index.ts';
import { encodeQuery, hashKey } from '../../src/entity-engine/replicated-store/state-codec.ts';
import { World } from '../world.ts';

const seatCount = 1_000;
const Show = protocol('show', { sell: ask<void, number>() });
const show = durable(Show, {
  state: () => ({ seats: Array<string>(seatCount).fill('free') }),
  on: {
    sell({ state }) {
      const seat = state.seats.indexOf('free');
      state.seats[seat] = 'sold';
      return seat;
    },
  },
});
const storage = fileStorage({ dir: 'data', segmentBytes: 262_144 });
/** The log is compacted after about ten changes of the show. */
const shortLog = raft({ storage, snapshotAfterBytes: 50_000, keepEntries: 5 });

describe.each(['in memory', 'on disk'])('with replicas %s', (where) => {
  let world: World;
  let soldCount: number;
  /** Each node's machine, and the sizes of the entries that it has applied since its start. */
  const replicas = new Map<string, { readonly machine: StateMachine; readonly sizes: number[] }>();
  beforeEach(() => ([world, soldCount] = [new World(), 0]));
  afterEach(() => world.stop());

  const store = replicatedState(where === 'on disk' ? { storage: simulatedReplica({ dir: 'states' }) } : {});
  const consensus: ConsensusFactory = (context) => {
    const plugin = shortLog(context);
    const replicate = plugin.replicate.bind(plugin);
    plugin.replicate = (name, machine) => {
      const [apply, sizes] = [machine.apply.bind(machine), [] as number[]];
      machine.apply = (entry, at) => (sizes.push(entry.length), apply(entry, at));
      replicas.set(context.nodeId, { machine, sizes });
      return replicate(name, machine);
    };
    return plugin;
  };

  async function start(names: string, joinAddresses?: readonly string[]): Promise<void> {
    const nodes = [...names].map((name) =>
      world.make(name, { ...world.withRaft(name), consensus, ...(joinAddresses && { joinAddresses }) }),
    );
    for (const node of nodes) node.entities(show, { shards: 1, store });
    await world.simulation.settle(Promise.all(nodes.map((node) => node.start())));
  }

  async function sell(count: number): Promise<void> {
    for (const end = soldCount + count; soldCount < end; soldCount += 1) {
      const selling = world.node('a').entities(Show).get('1').ask.sell(undefined, { timeoutMs: 60_000 });
      expect(await world.simulation.settle(selling)).toBe(soldCount);
    }
  }

  async function expectEqualReplicas(): Promise<void> {
    await world.simulation.advance(3_000);
    const query = encodeQuery({ kind: 'state', key: hashKey('show/1') });
    const [first, ...others] = [...'abc'].map((name) =>
      Buffer.from(replicas.get(name)?.machine.query(query) ?? []).toString('latin1'),
    );
    expect(first?.split('sold')).toHaveLength(soldCount + 1);
    expect(others).toEqual([first, first]);
  }

  test('the log holds patches, and a node that was down replays few of them', async () => {
    await start('abc');
    await sell(20);
    expect(Math.max(...(replicas.get('b')?.sizes.slice(-10) ?? []))).toBeLessThan(300);
    await expectEqualReplicas();
    world.crash('c');
    await world.simulation.advance(20_000);
    await sell(70);
    await start('c');
    await expectEqualReplicas();
    expect(replicas.get('c')?.sizes.length).toBeLessThan(30);
  });

  test('a restart of all nodes replays few patches, and loses none', async () => {
    await start('abc');
    await sell(45);
    for (const name of 'abc') world.crash(name);
    await start('abc');
    await sell(2);
    await expectEqualReplicas();
    for (const { sizes } of replicas.values()) expect(sizes.length).toBeLessThan(30);
  });

  test('a backup has the patched value, and the restored cluster goes on patching', async () => {
    await start('a', []);
    await sell(15);
    await world.simulation.settle(world.node('a').backup('backup'));
    world.crash('a');
    const [old, runtime] = [world.disks.get('a'), world.simulation.runtime('tool')];
    world.disks.delete('a');
    world.withRaft('a');
    const [from, files] = [old?.of(runtime), world.disks.get('a')?.of(runtime)];
    if (from === undefined || files === undefined) throw new Error('the node has no disk');
    const restore = async (): Promise<void> => {
      const source = await from.open('backup', 'read');
      const bytes = new Uint8Array(await source.size());
      await source.read(bytes, 0);
      await (await files.open('backup', 'write')).write(bytes, 0);
      await restoreBackup({ storage, runtime, files, file: 'backup' });
    };
    await world.simulation.settle(restore());
    await start('a', []);
    await world.simulation.settle(world.node('a').resume());
    await sell(3);
    expect(replicas.get('a')?.sizes.at(-1)).toBeLessThan(300);
  });
});
