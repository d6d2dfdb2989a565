// Tests that the consensus doesn't depend on the membership's verdict about a node that is still connected.
import { expect, test } from 'vitest';
import { World } from '../world.ts';

test.for([1, 2, 3])(
  'a paused voter that was declared dead restores the quorum as soon as it resumes (seed %i)',
  async (seed) => {
    const world = new World(seed);
    const { simulation } = world;
    const names = ['a', 'b', 'c'];
    await world.of('abc', {}, Object.fromEntries(names.map((name) => [name, world.withRaft(name)])));
    await simulation.advance(5_000);
    const leader = world.node('a').leader()!;
    const [crashed, paused] = names.filter((name) => name !== leader) as [string, string];
    world.crash(crashed);
    simulation.pause(paused, 70_000);
    await simulation.advance(70_000);
    expect(world.eventLog(leader)).toContain(`dead ${paused}`);
    expect(world.node(leader).leader()).toBeUndefined();

    // An election takes up to two seconds. Gossip would take five to start a new incarnation.
    await simulation.runUntil(() => world.node(leader).leader() !== undefined, { withinMs: 3_000 });
  },
);
