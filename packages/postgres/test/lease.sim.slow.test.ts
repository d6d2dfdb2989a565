// Three nodes compete for one lock and never release it, so the lock moves only when its holder is evicted. The
// faults aim at the holder. The model is simple: once a token has been issued, no lower token is held.

import type { Lock } from '@actor/cluster';
import { expect, test } from 'vitest';

import { seeds } from '../../testkit/test/seeds.ts';
import { startCluster } from './default-cluster.ts';
import { SimulatedDatabase } from './simulated-database.ts';

type World = Awaited<ReturnType<typeof startCluster>>;

const leaseMs = 4_000;
const faultsForMs = 90_000;
const checkIntervalMs = 50;

function injectFault(
  { simulation, database, network, nodes, overload }: World,
  holder: string | undefined,
): void {
  const random = simulation.random(`fault ${simulation.nowMs}`);
  const target = nodes.find((node) => node.name === holder && random.chance(0.7)) ?? random.pick(nodes);
  const { name, runtime } = target;
  const forMs = random.below(2 * leaseMs);
  const disconnect = (): void => {
    database.disconnected.add(name);
    simulation.after(forMs, () => database.disconnected.delete(name));
  };
  const faults = [
    () => simulation.pause(name, forMs, { suspended: random.chance(0.5) }),
    () => overload(name, random.between(200, 1_500), forMs),
    () => database.stop(forMs),
    () => database.setClock(random.between(-60_000, 60_000)),
    () => runtime.drift(random.between(0.92, 1.08)),
    () => simulation.after(forMs, network.oneWay([name], [random.pick(nodes).name])),
    () => simulation.after(forMs, network.isolate(name)),
    () =>
      runtime.after(
        0,
        () =>
          void target.cluster.reconfigureCluster({ leaseMs: random.pick([1_000, leaseMs]) }).catch(() => {}),
      ),
    disconnect,
    disconnect,
    () => {
      const restore = database.remember();
      simulation.after(forMs, () => {
        restore();
        database.replace();
      });
    },
  ];
  random.pick(faults)();
}

test.each(seeds({ first: 1, count: 100, always: 1 }))(
  'a lock never has two holders, with late statements and nodes that may not use the table of leases, with seed %i',
  async (seed) => {
    const database = new SimulatedDatabase();
    // The lowest three bits of every other seed choose the nodes that need grants from the leader.
    database.hasLeaseTable = (name) => seed % 2 === 0 || ((seed >> 1) & (1 << 'abc'.indexOf(name))) === 0;
    const world = await startCluster({ leaseMs }, 0, database, seed);
    const { simulation, nodes } = world;
    const violations = new Set<string>();
    let latest: { name: string; lock: Lock } | undefined;
    for (const { name, cluster, runtime } of nodes) {
      let lock: Lock | undefined;
      const acquire = async (): Promise<void> => {
        lock = await cluster.lock('only').catch(() => undefined);
        if (lock?.isHeld === true && lock.token > (latest?.lock.token ?? 0)) latest = { name, lock };
        check();
      };
      // A node checks itself, because its clocks mean something only while it runs.
      const check = (): void => {
        if (lock?.isHeld === true && lock !== latest?.lock)
          violations.add(`${name} and ${latest?.name} at second ${Math.floor(simulation.nowMs / 1_000)}`);
        runtime.after(checkIntervalMs, lock?.signal.aborted === false ? check : () => void acquire());
      };
      runtime.after(0, check);
    }
    const random = simulation.random('faults');
    database.lateRate = random.pick([0, 0.02, 0.1]);
    for (const endMs = simulation.nowMs + faultsForMs; simulation.nowMs < endMs;) {
      await simulation.advance(1 + random.below(6_000));
      injectFault(world, latest?.name);
    }
    database.lateRate = 0;
    await simulation.advance(40_000);

    expect([...violations]).toEqual([]);
    expect(latest?.lock.isHeld).toBe(true);
    expect(nodes.map((node) => node.holdsLease())).toEqual([true, true, true]);
    // Only a leader that uses the table deletes the rows of former hosts.
    if (seed % 2 === 0) expect(database.leasedHosts).toHaveLength(3);
  },
);
