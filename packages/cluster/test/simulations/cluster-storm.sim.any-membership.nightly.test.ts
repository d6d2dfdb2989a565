// Runs clusters under random network and machine faults, one test for each seed. `SEED=7` replays one seed.

import { expect, test } from 'vitest';
import { seeds } from '../../../testkit/test/seeds.ts';
import { World } from '../world.ts';

const names = 'abcde';
const pauseMaxMs = 20_000;

/** Injects a random fault, and returns a function that heals it. */
function injectRandomFault(world: World, random: { next(): number }): () => void {
  const pick = (): string => names.charAt(Math.floor(random.next() * names.length));
  const victim = pick();
  const others = [...names].filter((name) => name !== victim);
  const nothingToHeal = (): void => {};
  switch (Math.floor(random.next() * 8)) {
    case 0:
      return world.network.halves([...names]).mend;
    case 1:
      return world.network.bridge([...names]).mend;
    case 2:
      return world.network.oneWay([victim], others);
    case 3:
      return world.network.oneWay(others, [victim]);
    case 4:
      world.network.setLoss(0.3);
      return () => world.network.setLoss(0);
    case 5:
      world.simulation.pause(victim, random.next() * pauseMaxMs, { suspended: random.next() < 0.5 });
      return nothingToHeal;
    case 6:
      world.seat(victim).runtime.jump((random.next() - 0.5) * 7_200_000);
      return nothingToHeal;
    default: {
      world.crash(victim);
      const restarted = world.make(victim).start();
      // If the restart fails, the final membership check catches it.
      restarted.catch(() => {});
      return nothingToHeal;
    }
  }
}

test.each(seeds({ first: 1, count: 6 }))(
  'after random faults, the cluster converges and its membership stays stable (seed %i)',
  async (seed) => {
    const world = new World(seed);
    const random = world.simulation.random('storm');
    await world.of(names);
    const healers: (() => void)[] = [];
    for (let round = 0; round < 8; round += 1) {
      healers.push(injectRandomFault(world, random));
      await world.simulation.advance(random.next() * 20_000);
      // Some faults overlap.
      if (random.next() < 0.5) for (const mend of healers.splice(0)) mend();
    }
    for (const mend of healers) mend();
    // Wait until the longest possible pause is over.
    await world.simulation.advance(pauseMaxMs);
    await world.agree(names, 120_000);
    const eventLogs = [...names].map((name) => world.eventLog(name));
    await world.simulation.advance(30_000);
    expect([...names].map((name) => world.eventLog(name))).toEqual(eventLogs);
    await world.stop();
  },
);
