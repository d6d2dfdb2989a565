// Without a consensus plugin, the entity types of a node must fit into its metadata.

import { ask, protocol } from '@actor/core';
import { expect, test } from 'vitest';
import { limits, workflow } from '../src/index.ts';
import { ids, Job, World } from './world.ts';

const job = workflow(Job, async (run) => {
  const results = [];
  for (const id of ids(14)) results.push(await run.step('tool', () => id.padEnd(90_000, id)));
  await run.until('note');
  return results.join('').length;
});

test('a node becomes ready with as many workflows as fit into its metadata', async () => {
  const world = new World();
  await world.node('a', job);
  const cluster = world.cluster('a');
  // With these workflow names, the oldest supported release of this package uses 4,094 of the 4,096 bytes
  // that a node's metadata may have.
  const names = [...ids(159, 'customer-onboarding-'), 'x'.repeat(31)];
  for (const name of names) {
    const another = workflow(protocol(name, { run: ask<string, string>() }), async (_, input) => input);
    world.host('a', another, { shards: 1 });
  }
  await world.pass(3_000);
  expect(cluster.health()).toMatchObject({ ready: true });
  expect(await world.settle(limits(cluster).get('smtp').pause())).toMatchObject({ isPaused: true });
});

test('large step results survive a move to another node, although their internal entity type is not advertised in node metadata', async () => {
  const world = new World();
  const first = await world.node('a', job);
  await world.settle(first.get('1').start(''));
  await world.pass(1_000);
  const runs = await world.node('b', job);
  const { metadata } = world.cluster('b').self();
  expect(String(metadata['entities']).split(' ').sort()).toEqual(['+', 'job/6', 'workflow-limit/16']);
  await world.stop('a');
  await world.settle(runs.get('1').tell.note(''));
  expect(await world.settle(runs.get('1').result())).toBe(14 * 90_000);
});

test('reconfigure() accepts the current metadata of a node that runs workflows', async () => {
  const world = new World();
  await world.node('a', job);
  await world.pass(100);
  const cluster = world.cluster('a');
  cluster.reconfigure({ metadata: { ...cluster.self().metadata, zone: 'x' } });
  expect(cluster.self().metadata['zone']).toBe('x');
});
