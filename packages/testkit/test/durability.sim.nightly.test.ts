// Checks that writes acknowledged by a Raft cluster survive crashes and node replacements.
import { replicatedState } from '@actor/cluster';
import { ask, durable, protocol } from '@actor/core';
import type { Fault } from '@actor/core/testkit';
import { fileStorage, raft } from '@actor/raft';
import { expect, test } from 'vitest';
import { simulate, type SimulateOptions } from '../src/index.ts';

const config = { consensus: raft({ storage: fileStorage({ dir: 'data', segmentBytes: 65_536 }) }) };

test('the history records the eviction of a node that is partitioned for a long time', async () => {
  const groups = [['node-1', 'node-2'], ['node-3']];
  const faults = { faults: [{ kind: 'partition', atMs: 5_000, forMs: 8_000, groups } as const] };
  const { history } = await simulate({ seed: 1, config, faults });
  const evicted = history.filter(({ kind }) => kind === 'evicted');
  expect(evicted).toMatchObject([{ process: 'node-3#1', leaseLeftMs: 0 }]);
});

const Account = protocol('account', { deposit: ask<number, number>() });
const account = durable(Account, {
  state: () => ({ balance: 0 }),
  apply: (state, sum: number) => void (state.balance += sum),
  on: {
    deposit(ctx, sum) {
      ctx.record(sum);
      return ctx.state.balance;
    },
  },
});

/**
 * Runs a simulation in which every node deposits repeatedly. Returns the acknowledged sum and the final
 * balance.
 */
async function deposit(options: Pick<SimulateOptions, 'faults' | 'renewals' | 'durationMs'>) {
  const sums = { acknowledged: 0, found: 0 };
  const names = new Set<string>();
  await simulate({
    seed: 1,
    config,
    ...options,
    workload({ cluster, every }) {
      const ada = cluster.entities(account, { store: replicatedState() }).get('ada');
      every(100, async () => {
        const balance = await ada.ask.deposit(1).catch(() => undefined);
        if (balance !== undefined) sums.acknowledged += 1;
      });
    },
    async check({ cluster }) {
      for (const { nodeId } of cluster.members()) names.add(nodeId);
      sums.found = await cluster.entities(Account).get('ada').ask.deposit(0);
    },
  });
  return { ...sums, names };
}

const nodes = ['node-1', 'node-2', 'node-3'];

test('acknowledged writes survive a simultaneous power loss on all nodes', async () => {
  const crash = (node: string): Fault => ({
    kind: 'crash',
    atMs: 6_000,
    forMs: 500,
    node,
    losesPower: true,
  });
  const { acknowledged, found } = await deposit({ faults: { faults: nodes.map(crash) } });
  expect(acknowledged).toBeGreaterThan(10);
  expect(found).toBeGreaterThanOrEqual(acknowledged);
});

test('acknowledged writes survive a rolling deploy that replaces every disk and some node names', async () => {
  const leave = (node: string, turn: number): Fault => ({
    kind: 'leave',
    atMs: 5_000 + turn * 4_000,
    forMs: 500,
    node,
  });
  const faults = { faults: [...nodes, ...nodes].map(leave) };
  const { acknowledged, found, names } = await deposit({ faults, renewals: true, durationMs: 45_000 });
  expect(acknowledged).toBeGreaterThan(100);
  expect(found).toBeGreaterThanOrEqual(acknowledged);
  expect([...names].some((name) => !nodes.includes(name))).toBe(true);
});
