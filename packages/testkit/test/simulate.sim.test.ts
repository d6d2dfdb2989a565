import { actor, type ActorRef, ask, isActorError, protocol, tell } from '@actor/core';
import { basicConsensus } from '@actor/core/plugin';
import type { FaultSchedule } from '@actor/core/testkit';
import { describe, expect, test } from 'vitest';
import { simulate, type SimulateOptions, type Workload } from '../src/index.ts';

const Counter = protocol('counter', { add: tell<number>(), total: ask<void, number>() });
const counter = actor(Counter, {
  state: () => ({ total: 0 }),
  on: {
    add: (ctx, number) => void (ctx.state.total += number),
    total: (ctx) => ctx.state.total,
  },
});

const idle: Workload = () => {};
const config = { discoveryIntervalMs: 500, heartbeatIntervalMs: 100 };
const short = { seed: 1, nodes: 2, durationMs: 18_000, workload: idle, config } satisfies SimulateOptions;

describe('simulate', () => {
  test('simulate runs a custom workload on nodes with a basic consensus', async () => {
    const added = new Set<string>();
    const consensus = basicConsensus(({ nodeId }) => ({
      start() {},
      stop() {},
      propose: async () => {},
      read: async () => new Uint8Array(),
      status: () => (nodeId === 'node-1' ? 'leader' : 'follower'),
      leader: () => 'node-1',
      addNode: (other) => added.add(`${nodeId} ${other}`),
      removeNode() {},
    }));
    const result = await simulate({ ...short, config: { ...config, consensus } });
    expect(result).toMatchObject({ ok: true, violations: [] });
    expect([...added].sort()).toEqual(['node-1 node-2', 'node-2 node-1']);
  });

  test('simulate runs a custom workload on each node, and then the final check', async () => {
    let added = 0;
    let total = -1;
    const result = await simulate({
      ...short,
      faults: ['partition', 'delay', 'pause'],
      workload({ nodeId, cluster, addressOf, every }) {
        if (nodeId === 'node-1') cluster.registerActor(counter, { name: 'counter' });
        const ref: ActorRef<typeof Counter> = cluster.ref(Counter, addressOf('node-1', 'counter'));
        every(50, () => {
          if (ref.tell.add(1) === 'accepted') added += 1;
        });
      },
      async check({ processes }) {
        const ref = processes.get('node-2')?.cluster.ref(Counter, 'memory://node-1:1/counter');
        total = (await ref?.ask.total()) ?? -1;
      },
    });
    expect(result).toMatchObject({ ok: true, seed: 1, violations: [] });
    expect(result.stats.messages).toBeGreaterThan(added);
    const { partition, delay, pause, ...others } = result.stats.faultsByKind;
    for (const count of [partition, delay, pause]) expect(count).toBeGreaterThan(0);
    expect(others).toEqual({});
    expect(total).toBeGreaterThan(0);
    expect(total).toBeLessThanOrEqual(added);
  });

  test('an error in an every() callback is reported with the function name, the call site and the cause', async () => {
    const workload: Workload = ({ every }) =>
      every(100, async function forgotten() {
        await Promise.reject(new RangeError('too many'));
      });
    const { violations } = await simulate({ ...short, workload, onViolation: 'return' });
    expect(violations[0]?.text).toMatch(
      /"forgotten" passed to every\(100\).*simulate\.sim\.test\.ts.*RangeError: too many/s,
    );
  });

  test('simulate runs the workload again in each new process of a node', async () => {
    const ids: string[] = [];
    const faults: FaultSchedule = {
      faults: [
        { kind: 'crash', atMs: 3_000, forMs: 500, node: 'node-2' },
        { kind: 'leave', atMs: 5_000, forMs: 1_000, node: 'node-2' },
        { kind: 'clock-jump', atMs: 5_500, forMs: 0, node: 'node-2', byMs: -60_000 },
      ],
    };
    const { stats } = await simulate({ ...short, faults, workload: ({ id }) => void ids.push(id) });
    expect(ids.toSorted()).toEqual(['node-1#1', 'node-2#1', 'node-2#2', 'node-2#3']);
    expect(stats.faults).toBe(3);
  });
});

describe('a failing simulation', () => {
  const broken: SimulateOptions = {
    ...short,
    faults: [],
    check: () => {
      throw new Error('two are missing');
    },
  };

  test('the error of a failed run names the violation, the seed and the replay command', async () => {
    const error: unknown = await simulate({ ...broken, replayCommand: 'SEED=1 npm test' }).catch(
      (reason: unknown) => reason,
    );
    if (!isActorError(error, 'ACTOR_ASSERTION')) throw error;
    expect(error.message).toMatch(/^Seed 1 breaks the check of this run:\n.*two are missing/);
    expect(error.message).toContain('To run it again: SEED=1 npm test');
    expect(error.details).toMatchObject({ seed: 1, command: 'SEED=1 npm test', schedule: { faults: [] } });
  });

  test("with onViolation: 'return', the violations are returned in the result", async () => {
    const { ok, violations } = await simulate({ ...broken, onViolation: 'return' });
    expect(ok).toBe(false);
    expect(violations).toEqual([{ promise: 'check', text: expect.stringContaining('two are missing') }]);
  });

  test.each<[string, Workload, RegExp]>([
    [
      'rejects',
      () => Promise.reject(new Error('no configuration')),
      /workload of node-2#1 failed.*configuration/s,
    ],
    [
      'throws',
      () => {
        throw new Error('no configuration');
      },
      /workload of node-2#1 failed.*configuration/s,
    ],
    [
      'throws in a timer',
      ({ runtime }) => {
        runtime.after(3_000, () => {
          throw new Error('boom');
        });
      },
      /Uncaught exception at 3\d{3}.*boom/s,
    ],
    [
      'rejects in an every() callback',
      ({ every }) => every(100, () => Promise.reject(new Error('boom'))),
      /Uncaught exception at \d+.*boom/s,
    ],
  ])('simulate reports a violation when the workload %s', async (_, workload, text) => {
    const { violations } = await simulate({ ...short, workload, onViolation: 'return' });
    expect(violations).toContainEqual({ promise: 'G0', text: expect.stringMatching(text) });
  });
});

test.each<[string, Partial<SimulateOptions>]>([
  ['seed', { seed: 0.5 }],
  ['nodes', { nodes: 0 }],
  ['durationMs', { durationMs: 5_000 }],
  ['fault', { fault: ['crash'] } as object],
  ['faults[1]', { faults: ['crash', 'partitions' as never] }],
  ['faults.faults[0]', { faults: { faults: [{ kind: 'crash', atMs: 1, forMs: 1, node: 'node-9' }] } }],
  ['faults.faults[0]', { faults: { faults: [{ kind: 'crash', atMs: 9_000, forMs: 1, node: 'node-1' }] } }],
  ['faults.faults[0]', { faults: { faults: [{ kind: 'flood', atMs: 1, forMs: 1 } as never] } }],
])('simulate rejects an invalid %s option and names it', async (path, wrong) => {
  await expect(simulate({ ...short, ...wrong })).rejects.toMatchObject({
    code: 'ACTOR_CONFIG_INVALID',
    details: { path },
  });
});
