import {
  ActorError,
  type ActorErrorCode,
  type ConsensusGroup,
  type Outcome,
  type Receipt,
} from '@actor/core';
import { defaultTiming } from '@actor/core/plugin';
import { rejection, Simulation } from '@actor/core/testkit';
import { assert, describe, expect, test, vi } from 'vitest';
import { replicatedState, type ReplicatedState } from '../../src/index.ts';
import {
  hashKey,
  encodeResult,
  encodeCommand,
  type CommandResult,
} from '../../src/entity-engine/replicated-store/state-codec.ts';
import { encodeIndexResult } from '../../src/entity-engine/replicated-store/index-codec.ts';
import { EntityStateMachine } from '../../src/entity-engine/replicated-store/state-machine.ts';
import { RaftNodes } from './raft-nodes.ts';

const bytes = (text: string): Uint8Array => new TextEncoder().encode(text);
const text = (data: Uint8Array | undefined): string => new TextDecoder().decode(data);

/** Starts three nodes with a replicated state store each. The leader's store is last. */
async function startThreeNodes(): Promise<{
  readonly nodes: RaftNodes;
  readonly stores: readonly ReplicatedState[];
}> {
  const nodes = await RaftNodes.running('abc');
  const stores = (await nodes.inOrder()).map((nodeId) => nodes.store(nodeId));
  await nodes.simulation.settle(Promise.all(stores.map((store) => store.start())));
  return { nodes, stores };
}

describe('a replicated state store on three nodes', () => {
  test.each([0, 1, 2])('no write is lost when node %i of three crashes during the writes', async (lost) => {
    const { nodes, stores } = await startThreeNodes();
    const { simulation } = nodes;
    const store = stores[lost === 0 ? 1 : 0];
    assert(store !== undefined);
    await simulation.settle(store.load('k', 1));
    const write = async (): Promise<void> => {
      for (let version = 1; version <= 200; version += 1)
        await store.append('k', bytes(`${version}`), { epoch: 1, version });
    };
    const written = write();
    await simulation.advance(5);
    const order = await nodes.inOrder();
    nodes.crash(order[lost] ?? '');
    await simulation.settle(written);
    const { fence, events } = await simulation.settle(store.load('k', 2));
    expect(fence).toEqual({ epoch: 1, version: 200 });
    expect(events.map(text)).toEqual(Array.from({ length: 200 }, (_, at) => `${at + 1}`));
  });

  test('replicated states survive replacing all three nodes one at a time', async () => {
    const { nodes, stores } = await startThreeNodes();
    const { simulation } = nodes;
    const [first] = stores;
    assert(first !== undefined);
    await simulation.settle(first.load('k', 1));
    await simulation.settle(first.save('k', bytes('kept'), { epoch: 1, version: 1 }));
    let last = first;
    for (const [lost = '', next = ''] of ['ad', 'be', 'cf']) {
      nodes.crash(lost);
      await simulation.settle(nodes.start(next));
      last = nodes.store(next);
      await simulation.settle(last.start());
      // Wait until the new node has replaced the lost one as a voter.
      await simulation.advance(15_000);
    }
    const { value } = await simulation.settle(last.load('k', 2));
    expect(text(value)).toBe('kept');
  });

  test('a write without a quorum rejects promptly with ACTOR_NO_QUORUM and an unknown outcome', async () => {
    const { nodes, stores } = await startThreeNodes();
    const { simulation } = nodes;
    const [store] = stores;
    assert(store !== undefined);
    await simulation.settle(store.load('k', 1));
    for (const nodeId of (await nodes.inOrder()).slice(1)) nodes.crash(nodeId);
    const beginMs = simulation.nowMs;
    const save = rejection(
      store.save('k', bytes('x'), { epoch: 1, version: 1 }),
      'a write without a majority',
    );
    expect(await simulation.settle(save)).toMatchObject({ code: 'ACTOR_NO_QUORUM', outcome: 'unknown' });
    expect(simulation.nowMs - beginMs).toBeLessThan(6_000);
  });

  test('a store whose first start was aborted can be started again', async () => {
    const nodes = await RaftNodes.running('abc');
    const [one, other] = (await nodes.inOrder()).map((nodeId) => nodes.store(nodeId));
    assert(one !== undefined && other !== undefined);
    const giveUp = new AbortController();
    const start = rejection(one.start({ signal: giveUp.signal }), 'the start');
    giveUp.abort(new RangeError('enough'));
    expect(await nodes.simulation.settle(start)).toEqual(new RangeError('enough'));
    await nodes.simulation.settle(Promise.all([one.start(), other.start()]));
    await nodes.simulation.settle(one.load('k', 1));
  });
});

/** Returns a started store on top of a fake consensus group. */
async function storeOver(
  simulation: Simulation,
  group: Pick<ConsensusGroup, 'propose' | 'read'>,
): Promise<ReplicatedState> {
  const context = { runtime: simulation.runtime('node'), timing: defaultTiming };
  const store = replicatedState()({ ...context, replicate: () => Promise.resolve(group as ConsensusGroup) });
  await simulation.settle(store.start());
  return store;
}

const committed = (result: Uint8Array): Receipt => ({ kind: 'committed', index: 1, term: 1, result });

/** The scripted result of one proposal. */
type ScriptedResult = CommandResult | readonly [ActorErrorCode, Outcome];

/**
 * Runs a save whose proposals get these results in turn. Returns `taken`, or the error's code and outcome.
 */
async function outcomeOf(...results: readonly ScriptedResult[]): Promise<string> {
  const simulation = new Simulation({ seed: 1 });
  const entries: Uint8Array[] = [];
  const store = await storeOver(simulation, {
    propose: async (entry, { timeoutMs } = {}) => {
      const result = results[entries.length] ?? 'unknown';
      entries.push(entry);
      // An attempt gets all the time that is left, because the consensus reports a lost proposal or leader.
      expect(timeoutMs).toBeCloseTo(5_000 - simulation.nowMs, -1);
      if (typeof result !== 'string') throw new ActorError(result[0], 'x', { outcome: result[1] });
      return committed(encodeResult(result));
    },
    read: vi
      .fn<ConsensusGroup['read']>()
      .mockResolvedValueOnce(encodeIndexResult({ isQueueEnabled: true }))
      .mockRejectedValue(new Error('unexpected read')),
  });
  const saved = store.save('k', bytes('x'), { epoch: 1, version: 1 }).then(
    () => 'taken',
    ({ code, outcome }: ActorError) => `${code} ${outcome}`,
  );
  const outcome = await simulation.settle(saved);
  expect(entries).toHaveLength(results.length);
  for (const entry of entries) expect(entry).toEqual(entries[0]);
  return outcome;
}

describe('a write', () => {
  const inDoubt = ['ACTOR_LEADERSHIP_LOST', 'unknown'] as const;

  test('a write with an unknown outcome is retried with the same log entry', async () => {
    expect(await outcomeOf(inDoubt, inDoubt, 'taken')).toBe('taken');
  });

  test('a write that was definitely not applied fails without a retry', async () => {
    expect(await outcomeOf(['ACTOR_PROPOSAL_DROPPED', 'none'])).toBe('ACTOR_PROPOSAL_DROPPED none');
    expect(await outcomeOf('outdated')).toBe('ACTOR_LEASE_LOST none');
    expect(await outcomeOf('full')).toBe('ACTOR_STORAGE_FULL none');
    expect(await outcomeOf('unknown')).toBe('ACTOR_PROTOCOL_MISMATCH none');
  });

  test('a failed write reports an unknown outcome if an earlier attempt may have been applied', async () => {
    expect(await outcomeOf(inDoubt, 'outdated')).toBe('ACTOR_LEASE_LOST unknown');
    expect(await outcomeOf(inDoubt, ['ACTOR_FRAME_TOO_LARGE', 'none'])).toBe('ACTOR_STORAGE_FULL unknown');
  });
});

test('a load rejects with ACTOR_LEASE_LOST when a newer owner claims the key during it', async () => {
  const machine = new EntityStateMachine();
  const apply = (entry: Uint8Array): Receipt => committed(machine.apply(entry));
  const store = await storeOver(new Simulation(), {
    propose: async (entry) => {
      const receipt = apply(entry);
      apply(encodeCommand({ kind: 'claim', key: hashKey('k'), epoch: 2 }));
      return receipt;
    },
    read: async ({ query = new Uint8Array(0) } = {}) => machine.query(query),
  });
  await expect(store.load('k', 1)).rejects.toMatchObject({ code: 'ACTOR_LEASE_LOST' });
});

test('reloading and saving a state takes one log entry, and a new owner takes two', async () => {
  const machine = new EntityStateMachine();
  const propose = vi.fn(async (entry: Uint8Array) => committed(machine.apply(entry)));
  const store = await storeOver(new Simulation(), {
    propose,
    read: async ({ query = new Uint8Array(0) } = {}) => machine.query(query),
  });
  const countEntries = async (epoch: number): Promise<number> => {
    propose.mockClear();
    const { fence } = await store.load('cart/7', epoch);
    await store.save('cart/7', bytes('a book'), { epoch, version: fence.version + 1 });
    return propose.mock.calls.length;
  };
  expect([await countEntries(1), await countEntries(1), await countEntries(2)]).toEqual([2, 1, 2]);
});

test('replicatedState() throws ACTOR_CONFIG_INVALID without a total-order consensus', () => {
  const context = { runtime: new Simulation().runtime('node'), timing: defaultTiming };
  expect(() => replicatedState()({ ...context, replicate: undefined })).toThrow(
    expect.objectContaining({ code: 'ACTOR_CONFIG_INVALID' }),
  );
});
