// Tests which nodes a cluster admits: those with the same consensus and gossip setup that belong to no other
// cluster.

import { gossip } from '@actor/gossip';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ClusterConfig } from '../../src/index.ts';
import { World } from '../world.ts';

let world: World;
beforeEach(() => (world = new World()));
afterEach(() => world.stop());

const mismatch = { code: 'ACTOR_PROTOCOL_MISMATCH' };
const alone = { joinAddresses: [], bootstrapExpect: 1 };

test.each<
  readonly [string, (name: string) => Partial<ClusterConfig>, (name: string) => Partial<ClusterConfig>]
>([
  ['consensus', (name) => world.withRaft(name), () => ({})],
  [
    'consensus',
    (name) => world.withRaft(name),
    (name) => ({ ...world.withRaft(name), enableConsensus: false }),
  ],
  ['consensus', () => ({}), (name) => world.withRaft(name)],
  ['gossip', () => ({ gossip: gossip() }), () => ({ gossip: undefined })],
  ['gossip', () => ({ gossip: undefined }), () => ({ gossip: gossip() })],
])(
  'a node whose %s setup differs from the cluster’s fails to start immediately, and the error names the difference',
  async (part, theirs, own) => {
    await world.start('a', { ...theirs('a'), ...alone });
    const late = world.make('b', own('b'));
    const startMs = world.runtime('clock').monotonicMs();
    await expect(world.simulation.settle(late.start())).rejects.toMatchObject({
      ...mismatch,
      message: expect.stringContaining(part),
    });
    expect(world.runtime('clock').monotonicMs() - startMs).toBeLessThan(1_000);
    expect(late.status()).toBe('failed');
    expect(world.view('a')).toBe('a');
  },
);

test('two separately bootstrapped clusters refuse to join each other, and share no members', async () => {
  for (const name of 'ab') {
    const node = await world.start(name, { ...world.withRaft(name), ...alone });
    await world.simulation.runUntil(() => node.leader() === name);
  }
  await expect(world.simulation.settle(world.node('a').join(['b.test:1']))).rejects.toMatchObject({
    ...mismatch,
    message: expect.stringContaining('bootstrapped separately'),
  });
  await world.simulation.advance(20_000);
  expect([world.view('a'), world.view('b')]).toEqual(['a', 'b']);
});

test('a node with join addresses of two separate clusters joins one of them without merging them', async () => {
  for (const name of 'ab') {
    const node = await world.start(name, { ...world.withRaft(name), ...alone });
    await world.simulation.runUntil(() => node.leader() === name);
  }
  await world.start('c', world.withRaft('c'));
  await world.simulation.advance(60_000);
  const views = [...'abc'].map((name) => world.view(name));
  expect([
    ['ac', 'b', 'ac'],
    ['a', 'bc', 'bc'],
  ]).toContainEqual(views);
});
