// Tests that a failed node leaves nothing that keeps its process alive. A supervisor restarts a process that
// exits, but not one that lingers.

import { durable, protocol, tell } from '@actor/core';
import type { SimulatedRuntime } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { raft } from '@actor/raft';
import { replicatedState, type ClusterConfig, type ClusterManager } from '../../src/index.ts';
import { World } from '../world.ts';

const Note = protocol('note', { keep: tell<string>() });
const note = durable(Note, { state: () => ({ text: '' }), on: { keep: (_ctx, _text) => {} } });

/** Returns a live set of the runtime's pending timers, which would keep a Node.js process alive. */
function trackTimers(runtime: SimulatedRuntime): ReadonlySet<object> {
  const timers = new Set<object>();
  const after = runtime.after.bind(runtime);
  runtime.after = (ms, body) => {
    const timer = after(ms, () => {
      timers.delete(tracked);
      body();
    });
    const tracked = {
      cancel: () => {
        timers.delete(tracked);
        timer.cancel();
      },
    };
    timers.add(tracked);
    return tracked;
  };
  return timers;
}

async function timersAfterFailure(
  fail: (world: World, changes: Partial<ClusterConfig>) => Promise<ClusterManager>,
): Promise<ReadonlySet<object>> {
  const world = new World();
  const changes = world.withRaft('b');
  const timers = trackTimers(changes.runtime as SimulatedRuntime);
  const node = await fail(world, changes);
  await world.simulation.runUntil(() => node.status() === 'failed');
  await world.simulation.advance(10_000);
  const remaining = new Set(timers);
  await world.stop();
  return remaining;
}

const tryStart = async (world: World, node: ClusterManager): Promise<ClusterManager> => {
  await world.simulation.settle(Promise.allSettled([node.start()]));
  return node;
};

test('a node that fails because its port is in use leaves no timers', async () => {
  const remaining = await timersAfterFailure(async (world, changes) => {
    await world.start('a');
    return tryStart(world, world.make('b', { ...changes, host: 'a.test' }));
  });
  expect(remaining).toEqual(new Set());
});

test('a node that fails because its peers reject it leaves no timers', async () => {
  const remaining = await timersAfterFailure(async (world, changes) => {
    await world.start('a', world.withRaft('a'));
    return tryStart(world, world.make('b', { ...changes, clusterName: 'other' }));
  });
  expect(remaining).toEqual(new Set());
});

test('a node that fails because its log can’t be opened leaves no timers', async () => {
  const storage = (): never => {
    throw new Error('no disk');
  };
  const remaining = await timersAfterFailure(async (world, changes) =>
    tryStart(world, world.make('b', { ...changes, consensus: raft({ storage }) })),
  );
  expect(remaining).toEqual(new Set());
});

test('a node with replicated state that fails because another process took its name leaves no timers', async () => {
  const remaining = await timersAfterFailure(async (world, changes) => {
    await world.of('ac', {}, { a: world.withRaft('a'), c: world.withRaft('c') });
    const first = world.make('b', changes);
    first.entities(note, { store: replicatedState() });
    await tryStart(world, first);
    await world.simulation.advance(10_000);
    await tryStart(world, world.make('d', { ...world.withRaft('d'), nodeName: 'b' }));
    return first;
  });
  expect(remaining).toEqual(new Set());
});
