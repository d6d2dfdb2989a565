// Starts a node twice and restarts it with a clock that is behind, under random faults on a simulated database.
// `pnpm sim postgres --duplicates` does the same with real processes, and adds other nodes.

import { checkOneOwner } from '@actor/testkit/plugin';
import { expect, test } from 'vitest';
import { seeds } from '../../testkit/test/seeds.ts';
import { createWorld, holdsLease, leaseMs } from './same-address-world.ts';

const stepsPerRun = 3;
const settleMaxMs = 90 * leaseMs;
/** How long a lone process must have held its lease before a step ends. Late registrations arrive sooner. */
const calmMs = 7 * leaseMs;
const callIntervalMs = 200;

test.each(seeds({ first: 1, count: 6, always: 1 }))(
  'exactly one process of a node survives, and an entity never has two owners, with seed %i',
  async (seed) => {
    const { simulation, database, launch, start, history } = createWorld(seed);
    const random = simulation.random('steps');
    let processes = [await start('first')];
    let clockAheadMs = 0;
    await processes[0]?.ping();
    const backups = [database.remember()];
    const add = (name: string): void => {
      // A step of the whole run time and more makes a process look older than all its predecessors.
      clockAheadMs -= random.pick([0, 0, 2_000, simulation.nowMs + 2_000]);
      const registrationDelayMs = random.pick([0, 0, 20, 300]);
      const options = { clockAheadMs, registrationDelayMs, leaseMs: random.pick([0.5, 1, 3]) * leaseMs };
      const launched = launch(name, options);
      launched.started.catch(() => {});
      processes.push(launched);
    };
    for (let step = 0; step < stepsPerRun; step += 1) {
      if (random.chance(0.5)) for (const { runtime } of processes.splice(0)) runtime.kill();
      if (processes.length === 0 && random.chance(0.3)) {
        const crashing = launch(`crashing ${step}`, {
          clockAheadMs,
          registrationDelayMs: random.below(5_000),
        });
        crashing.started.catch(() => {});
        await simulation.advance(100);
        crashing.runtime.kill();
      }
      add(`process ${step}`);
      if (processes.length === 1 && random.chance(0.3)) add(`twin ${step}`);
      await simulation.advance(random.below(leaseMs));
      if (random.chance(0.5)) random.pick(processes).runtime.pause(random.below(6 * leaseMs));
      const endMs = simulation.nowMs + settleMaxMs;
      for (let calmSinceMs = simulation.nowMs; simulation.nowMs < calmSinceMs + calmMs;) {
        for (const { runtime, till } of processes)
          runtime.macrotask(() => void till.ask.ping().catch(() => {}));
        await simulation.advance(callIntervalMs);
        processes = processes.filter(({ cluster }) => cluster.status() !== 'failed');
        expect(processes.length, 'a process survives').toBeGreaterThan(0);
        expect(simulation.nowMs, 'only one process is left in time').toBeLessThan(endMs);
        if (processes.length > 1 || !processes.every(({ cluster }) => holdsLease(cluster)))
          calmSinceMs = simulation.nowMs;
      }
      backups.push(database.remember());
      if (random.chance(0.3)) {
        random.pick(backups)();
        database.replace();
        await simulation.advance(10 * leaseMs);
      }
      expect(await processes[0]?.ping()).toBe('pong');
    }
    expect(checkOneOwner(history)).toEqual([]);
  },
);
