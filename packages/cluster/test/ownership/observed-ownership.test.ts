// Tests ownership without consensus, which is computed from the members' metadata.
import { ActorError, type Metadata } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { ObservedOwnership } from '../../src/clustering/ownership/observed-ownership.ts';

/** Creates the ownership of node `a`, in a cluster with a node `b` that reads states up to version 2. */
async function setUp(metadataMaxLength = Infinity, isHost = true) {
  let own: Metadata = {};
  let metadata: Metadata = {};
  const member = (nodeId: string, announced: Metadata) => ({
    nodeId,
    incarnation: 1,
    version: 1,
    status: 'alive' as const,
    metadata: announced,
    address: { host: nodeId, port: 1 },
  });
  const ownership: ObservedOwnership = new ObservedOwnership({
    nodeId: 'a',
    scheme: 'memory',
    runtime: new Simulation().runtime('a'),
    metadata: () => metadata,
    membership: { members: () => [member('a', own), member('b', { entities: 'cart/64/2' })] },
    announce() {
      if (JSON.stringify(ownership.types).length > metadataMaxLength)
        throw new ActorError('ACTOR_CONFIG_INVALID', 'metadata takes too many bytes.');
      own = ownership.types;
    },
  });
  if (isHost) await ownership.host({ name: 'cart', shards: 64, where: {} });
  const isHere = (shard: number): boolean => ownership.ownerOf('cart', shard)?.isHere === true;
  const mine = Array.from({ length: 64 }, (_, shard) => shard).filter(isHere);
  const change = (changed: Metadata): void => {
    metadata = changed;
    own = ownership.types;
    ownership.handleMembershipChange();
  };
  return { ownership, mine, isHere, announced: () => own['entities'], change };
}

test('a shard whose stored states are too new for its node moves to a node that can read them', async () => {
  const { ownership, mine, isHere, announced } = await setUp();
  const [first = 0, ...rest] = mine;
  expect(announced()).toBe('cart/64');
  expect(ownership.reportUnreadableState('cart', first, undefined, 2)).toBe(true);
  expect(isHere(first)).toBe(false);
  expect(rest.every(isHere)).toBe(true);
  expect(announced()).toBe(`cart/64/1/2/${(1n << BigInt(first)).toString(16)}`);
});

test('a shard stays on its node if its stored states are too new for every node to read', async () => {
  const { ownership, mine, isHere } = await setUp();
  const [first = 0] = mine;
  expect(ownership.reportUnreadableState('cart', first, undefined, 3)).toBe(false);
  expect(isHere(first)).toBe(true);
});

test('a node keeps a shard that it cannot read if its metadata is too full to tell the other nodes', async () => {
  const { ownership, mine, isHere, announced } = await setUp(25);
  const [first = 0] = mine;
  expect(ownership.reportUnreadableState('cart', first, undefined, 2)).toBe(false);
  expect(isHere(first)).toBe(true);
  expect(announced()).toBe('cart/64');
});

test('a node hosts an entity type only while its metadata matches the type’s where filter', async () => {
  const { ownership, announced, change } = await setUp();
  await ownership.host({ name: 'report', shards: 1, where: { role: 'batch' } });
  const owner = (): string | undefined => ownership.ownerOf('report', 0)?.nodeId;
  expect([announced(), owner()]).toEqual(['cart/64', undefined]);
  change({ role: 'batch' });
  expect([announced(), owner()]).toEqual(['cart/64 report/1', 'a']);
  change({ role: 'web' });
  expect([announced(), owner()]).toEqual(['cart/64', undefined]);
});

test('adding an entity type throws if its name does not fit in the node’s metadata, and a type with a shorter name can still be added', async () => {
  const { ownership, announced } = await setUp(36);
  const kind = (name: string) => ({ name, shards: 1, where: {} });
  expect(() => ownership.admit(kind('a-kind-with-a-long-name'))).toThrow(/too many bytes/);
  ownership.admit(kind('short'));
  expect(announced()).toBe('cart/64 short/1');
});

test('an entity type whose shard count differs from the cluster’s is rejected and not announced', async () => {
  const { ownership, announced } = await setUp(Infinity, false);
  const kind = { name: 'cart', shards: 16, where: {} };
  ownership.admit(kind);
  expect([announced(), ownership.shardsOf('cart')]).toEqual([undefined, 64]);
  await expect(ownership.host(kind)).rejects.toThrow('The cluster already uses 64 shards');
});
