// Replaces each node in turn with an empty disk, waiting only until the previous node has settled. Meanwhile
// processes are killed, including the leader, and links fail. No acknowledged entry may be lost, and the
// cluster must stay available.
import { expect, test } from 'vitest';
import { seeds } from '../../../testkit/test/seeds.ts';
import { World } from './world.ts';

const sizes = ['abc', 'abcd', 'abcde'];

test.for(seeds({ first: 1, count: 12, always: 3 }))(
  'a rolling replacement of disks under faults loses no acknowledged entry: seed %i',
  async (seed) => {
    const names = sizes[seed % sizes.length] ?? '';
    const world = new World(names, { seed, bootstrapExpect: names.length, voterReplaceAfterMs: 5_000 });
    const random = world.simulation.random('disturbance');
    const areSettled = (some: string): boolean =>
      [...some].every((name) => world.nodes.get(name)?.raft.isSettled === true);
    await world.start(names);
    await world.until(() => areSettled(names), 'all nodes are settled');
    const lines: string[] = [];
    const propose = async (): Promise<void> => {
      await world.leader();
      const line = `${lines.length}`;
      const session = { id: await world.settle(world.node(names.slice(0, 1)).raft.openSession()), serial: 1 };
      await world.propose(names.slice(0, 1), line, { session, timeoutMs: 30_000 });
      lines.push(line);
    };
    /** Injects one temporary crash or network partition. The disks are preserved. */
    const injectFault = async (except: string): Promise<void> => {
      const victim = random.pick([...names].filter((name) => name !== except));
      const forMs = random.between(10, 3_000);
      if (random.chance(0.5)) {
        world.crash(victim, { losesPower: random.chance(0.5) });
        await world.simulation.advance(forMs);
        await world.start(victim);
      } else {
        const heal = world.network.isolate(victim);
        await world.simulation.advance(forMs);
        heal();
      }
    };
    const order = random.shuffle([...names, ...names]);
    for (const name of order) {
      await propose();
      if (random.chance(0.5)) await world.stop(name);
      else world.crash(name);
      world.wipe(name);
      await world.start(name);
      for (let count = random.below(4); count > 0; count -= 1) await injectFault(name);
      await world.until(() => areSettled(name), `${name} is settled, in the order ${order.join('')}`, 60_000);
    }
    await propose();
    for (const name of names) expect(await world.read(name)).toBe(lines.join(' '));
  },
);
