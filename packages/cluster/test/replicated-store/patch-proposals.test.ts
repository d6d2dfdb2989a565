// What `replicatedState()` proposes for a save, over a group that applies each entry at once.
import { ActorError, type ConsensusGroup, type StateMachine } from '@actor/core';
import { defaultTiming } from '@actor/core/plugin';
import type { SaveWriteOptions } from '@actor/core/plugin';
import { SimulatedFiles, Simulation } from '@actor/core/testkit';
import { simulatedReplica } from '@actor/storage-lmdb';
import { describe, expect, test } from 'vitest';
import { replicatedState } from '../../src/index.ts';

const key = 'show/1';
const valueOf = (sold: number, length = 5_000): Buffer =>
  Buffer.alloc(length, 'free,').fill('sold,', 0, 5 * sold);

describe.each(['in memory', 'on disk'])('a replica %s', (where) => {
  /** Starts a store that holds `valueOf(0)`. */
  async function open(totalMaxBytes = 1_000_000) {
    const simulation = new Simulation({ seed: 1 });
    const runtime = simulation.runtime('a');
    const settings = { lostReplies: 0, proposalMaxBytes: 8_000 as number | undefined };
    const sizes: number[] = [];
    const machines: StateMachine[] = [];
    async function replicate(_: string, machine: StateMachine): Promise<ConsensusGroup> {
      await machine.storage?.open();
      machines.push(machine);
      const group: Pick<ConsensusGroup, 'propose' | 'read' | 'proposalMaxBytes'> = {
        get proposalMaxBytes() {
          return settings.proposalMaxBytes;
        },
        read: async ({ query = new Uint8Array() } = {}) => machine.query(query),
        async propose(entry) {
          const at = { index: sizes.push(entry.length), term: 1 };
          const result = machine.apply(entry, at);
          if (settings.lostReplies-- > 0)
            throw new ActorError('ACTOR_LEADERSHIP_LOST', 'x', { outcome: 'unknown' });
          return { kind: 'committed', ...at, result };
        },
      };
      return group as ConsensusGroup;
    }
    const storage = where === 'on disk' ? simulatedReplica({ dir: 'states' }) : undefined;
    const store = replicatedState({ storage, totalMaxBytes })({
      ...{ runtime, replicate, timing: defaultTiming, clusterName: 'test', nodeId: 'a' },
      files: new SimulatedFiles({ simulation, node: 'a' }).of(runtime),
    });
    await simulation.settle(store.start());
    await store.load(key, 1);
    await store.save(key, valueOf(0), { epoch: 1, version: 1 });

    /** Saves the value, checks that it is stored, and describes the entries that this took. */
    async function save(value: Buffer, base = valueOf(0), options?: SaveWriteOptions): Promise<string> {
      const { version } = (await store.read(key)).fence;
      const copy = Buffer.from(value);
      sizes.length = 0;
      const replaces = { value: base, by: copy };
      const saving = store.save(key, copy, { epoch: 1, version: version + 1 }, { replaces, ...options });
      copy.fill(0);
      await simulation.settle(saving);
      const stored = await store.read(key);
      expect([stored.fence.version, value.equals(stored.value as Uint8Array)]).toEqual([version + 1, true]);
      return sizes.map((bytes) => (bytes < value.length / 2 ? 'patch' : 'whole')).join();
    }
    return { store, settings, save, machine: machines.at(-1) };
  }

  test('takes a small change of a large value as a patch, and counts the work', async () => {
    const { save, machine } = await open();
    expect([await save(valueOf(1)), await save(valueOf(2), valueOf(1))]).toEqual(['patch', 'patch']);
    expect(machine?.expandedBytes).toBe(10_000);
  });

  test('takes a patch that replaces events, and its messages exactly once although it is proposed again', async () => {
    const { store, settings, save } = await open();
    await store.append(key, Buffer.from('event'), { epoch: 1, version: 2 });
    const send = [{ id: 'm', receiver: 'till/1', sender: key, sentMs: 1, content: Buffer.from('{}') }];
    settings.lostReplies = 1;
    const value = Buffer.concat([Buffer.from('new'), valueOf(0)]);
    expect(await save(value, valueOf(0), { changes: { send, consume: [], items: [] } })).toBe(
      'patch,patch,whole',
    );
    expect([await store.queue.count('till/1'), (await store.read(key)).events]).toEqual([1, []]);
  });

  test('accepts a repeated patch that also fits its own result', async () => {
    const { settings, save } = await open();
    settings.lostReplies = 1;
    expect(await save(valueOf(0))).toBe('patch,patch');
  });

  test('gets the whole value if the patch was made for another one, or the key has none', async () => {
    const { store, save } = await open();
    expect(await save(valueOf(10), valueOf(9))).toBe('patch,whole');
    await store.delete(key, { epoch: 1, version: 3 });
    expect(await save(valueOf(11), valueOf(10))).toBe('patch,whole');
  });

  test('rejects the patch of a former owner, and one that overfills the store', async () => {
    const { store, save } = await open(6_000);
    await expect(save(valueOf(0, 7_000))).rejects.toMatchObject({
      code: 'ACTOR_STORAGE_FULL',
      outcome: 'none',
    });
    await store.load(key, 2);
    await expect(save(valueOf(1))).rejects.toMatchObject({ code: 'ACTOR_LEASE_LOST', outcome: 'none' });
    expect((await store.read(key)).fence.version).toBe(1);
  });

  test.each([
    ['from a consensus that does not count their work', { proposalMaxBytes: undefined }],
    ['for a value that could not be proposed whole', { proposalMaxBytes: 5_000 }],
  ])('gets no patch %s', async (_, changes) => {
    const { settings, save } = await open();
    Object.assign(settings, changes);
    expect(await save(valueOf(1))).toBe('whole');
  });

  test('gets no patch for a small value, or for one that a wrapper has changed', async () => {
    const { save } = await open();
    expect(await save(valueOf(1), valueOf(0), { replaces: { value: valueOf(0), by: valueOf(1) } })).toBe(
      'whole',
    );
    expect(await save(valueOf(1, 2_000), valueOf(1))).toBe('whole');
  });
});
