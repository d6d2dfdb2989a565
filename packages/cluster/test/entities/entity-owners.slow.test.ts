// Tests what an entity may still do after its node has lost it, and what happens to its messages meanwhile.
import { actor, ask, protocol } from '@actor/core';
import { SimulatedFiles } from '@actor/core/testkit';
import { fileStorage, raft } from '@actor/raft';
import { afterEach, beforeEach, expect, test } from 'vitest';
import type { ClusterConfig, EntityHandle } from '../../src/index.ts';
import { World } from '../world.ts';

const Clerk = protocol('clerk', { where: ask<void, string>(), wait: ask<number, string>() });
type Clerks = EntityHandle<typeof Clerk>;

let world: World;
/** The number of `where` messages that were handled. */
let asked: number;
beforeEach(() => {
  world = new World();
  asked = 0;
});
afterEach(() => world.stop());

/**
 * Starts nodes that host clerks, whose handlers ignore stop signals. Returns before the shards are assigned.
 */
async function clerks(names: string): Promise<Clerks> {
  const configOf = (name: string): Partial<ClusterConfig> => {
    const runtime = world.runtime(name);
    const files = new SimulatedFiles({ simulation: world.simulation, node: name }).of(runtime);
    const storage = fileStorage({ dir: 'data', segmentBytes: 65_536 });
    return { runtime, files, consensus: raft({ storage }), leaseMs: 800, electionTimeoutMs: 300 };
  };
  await world.of(names, {}, Object.fromEntries([...names].map((name) => [name, configOf(name)])));
  const [first] = [...names].map((name) => {
    const { runtime, cluster } = world.seat(name);
    const clerk = actor(Clerk, {
      stopTimeoutMs: 60_000,
      on: {
        where() {
          asked += 1;
          return name;
        },
        wait: (_, ms) => new Promise<string>((resolve) => runtime.after(ms, () => resolve(name))),
      },
    });
    return cluster.entities(clerk, { shards: 16 });
  });
  if (first === undefined) throw new Error('at least one node name is required');
  return first;
}

async function findIdOwnedBy(name: string, handle: Clerks): Promise<string> {
  for (let number = 0; number < 100; number += 1) {
    const id = `clerk-${number}`;
    if ((await world.simulation.settle(handle.get(id).ask.where())) === name) return id;
  }
  throw new Error(`no entity is owned by ${name}`);
}

test('an entity whose lease was lost can’t reply, even after its node has a new lease', async () => {
  const handle = await clerks('abc');
  await world.simulation.advance(5_000);
  const id = await findIdOwnedBy('a', handle);
  const answer = handle.get(id).ask.wait(20_000, { timeoutMs: 60_000 });
  answer.catch(() => {});
  await world.simulation.advance(10);
  const heal = world.network.isolate('a');
  await world.simulation.advance(6_000);
  heal();
  await world.simulation.advance(10_000);
  expect(await findIdOwnedBy('a', handle)).toBeDefined();
  await expect(world.simulation.settle(answer)).rejects.toMatchObject({
    code: 'ACTOR_LEASE_LOST',
    outcome: 'unknown',
  });
});

test('an ask that is aborted while it waits for an owner does not run later', async () => {
  const handle = await clerks('ab');
  const caller = new AbortController();
  const early = handle.get('clerk').ask.where(undefined, { signal: caller.signal });
  world.simulation.after(10, () => caller.abort(new Error('too slow')));
  await expect(world.simulation.settle(early)).rejects.toThrow('too slow');
  await world.simulation.settle(handle.get('clerk').ask.where());
  expect(asked).toBe(1);
});

test('a single node runs its entities after a restart, even if its clock was set back by a day', async () => {
  const startNode = async (jumpMs: number): Promise<Clerks> => {
    world.make('a', { ...world.withRaft('a'), joinAddresses: [], leaseMs: 800 });
    world.seat('a').runtime.jump(jumpMs);
    await world.simulation.settle(world.node('a').start());
    const clerk = actor(Clerk, { on: { where: () => 'a', wait: () => 'a' } });
    return world.node('a').entities(clerk, { shards: 16 });
  };
  const before = await startNode(0);
  expect(await world.simulation.settle(before.get('x').ask.where())).toBe('a');
  world.crash('a');
  const after = await startNode(-86_400_000);
  expect(await world.simulation.settle(after.get('x').ask.where(undefined, { timeoutMs: 10_000 }))).toBe('a');
});
