// Tests `metadata.voter`, with which a node declines every vote in Raft.

import { type Logger, type Metadata, silentLogger } from '@actor/core';
import { expect, test } from 'vitest';
import { World } from '../world.ts';
import { failuresOfCalls, startCounters } from './counters.ts';

const votersOf = (world: World, name: string): readonly string[] =>
  world
    .node(name)
    .inspect()
    .groups.map(({ voters }) => voters.toSorted().join(''));

function recordingLogger(warnings: unknown[]): Logger {
  const warn = (...args: readonly unknown[]): void => void warnings.push(args.at(-1));
  const logger: Logger = { ...silentLogger, warn, child: () => logger };
  return logger;
}

test("nodes with voter false or 'false' serve calls, and get no vote for their zone or from a stopping voter", async () => {
  const world = new World();
  await startCounters(world, 'abc', () => ({ metadata: { zone: 'near' } }));
  await startCounters(world, 'de', (zone) => ({ metadata: { zone, voter: zone === 'd' ? false : 'false' } }));
  await world.simulation.settle(world.node('a').stop());
  expect(await failuresOfCalls(world, 'de', 2_000)).toEqual([]);
  expect(votersOf(world, 'd')).toEqual([expect.stringMatching(/^a?bc$/), expect.stringMatching(/^a?bc$/)]);
  expect([world.node('d').role(), world.node('e').role()]).toEqual(['observer', 'observer']);
  await world.stop();
});

test('another value leaves the vote, and a change at runtime has no effect; both log a warning', async () => {
  const world = new World();
  const warnings: unknown[] = [];
  const metadata: Readonly<Record<string, Metadata>> = {
    b: { voter: 'no' },
    c: { voter: 'true' },
    d: { voter: false },
  };
  await startCounters(world, 'abcd', (name) => ({
    metadata: metadata[name] ?? {},
    logger: recordingLogger(warnings),
  }));
  world.node('d').reconfigure({ metadata: { load: 1 } });
  await startCounters(world, 'e');
  await world.simulation.advance(2_000);
  expect(votersOf(world, 'd')).toEqual(['abc', 'abc']);
  expect(warnings.filter((text) => String(text).includes('metadata.voter'))).toEqual([
    expect.stringContaining('neither true nor false'),
    expect.stringContaining('read only when the node starts'),
  ]);
  await world.stop();
});

test('an observer that leaves without a quorum is not told that it counts as a voter', async () => {
  const world = new World();
  const warnings: unknown[] = [];
  await startCounters(world, 'abc');
  await startCounters(world, 'd', () => ({ metadata: { voter: false }, logger: recordingLogger(warnings) }));
  await world.simulation.settle(Promise.all([...'abc'].map((name) => world.node(name).stop())));
  await world.simulation.settle(world.node('d').leave());
  expect(warnings.filter((text) => String(text).includes('no quorum confirmed'))).toEqual([
    expect.not.stringContaining('voter'),
  ]);
  await world.stop();
});

test('a cluster of only observers names the cause in its health', async () => {
  const world = new World();
  const nodes = [...'abc'].map((name) =>
    world.make(name, { ...world.withRaft(name), metadata: { voter: false } }),
  );
  await world.simulation.settle(Promise.all(nodes.map((node) => node.start())));
  await world.simulation.advance(12_000);
  for (const node of nodes)
    expect(JSON.stringify(node.health())).toContain("(a, b, c) don't count towards bootstrapExpect");
  await world.stop();
});
