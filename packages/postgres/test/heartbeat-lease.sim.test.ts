// Checks the heartbeat leases against their contract, without a cluster: once `revoke` has returned true, the
// process holds no lease until it has been told of the revocation.

import type { HeartbeatLease } from '@actor/core/plugin';
import { expect, test } from 'vitest';

import { seeds } from '../../testkit/test/seeds.ts';
import { SimulatedNodes } from './simulated-nodes.ts';

const names = ['a', 'b', 'c'];
const faultsUntilMs = 120_000;
const checkIntervalMs = 50;

interface Process {
  readonly name: string;
  readonly lease: HeartbeatLease;
  /** The number of times that the process was told of a revocation. */
  notices: number;
  /** The value of `notices` at the last revocation. */
  revokedAtNotice: number;
}

function injectFault(nodes: SimulatedNodes, mayFailOver: boolean): void {
  const { simulation, database, network } = nodes;
  const random = simulation.random(`fault ${simulation.nowMs}`);
  const [name, forMs] = [random.pick(names), random.below(12_000)];
  const disconnect = (): void => {
    database.disconnected.add(name);
    simulation.after(forMs + random.below(4_000), () => database.disconnected.delete(name));
  };
  const faults = [
    () => simulation.pause(name, forMs),
    () => simulation.pause(name, forMs, { suspended: true }),
    () => database.stop(forMs),
    () => nodes.runtimeOf(name).drift(random.between(0.92, 1.08)),
    () => nodes.runtimeOf(name).jump(random.between(0, 5_000)),
    () => simulation.after(forMs, network.oneWay([name], [random.pick(names)])),
    () => network.clog([name], forMs),
    disconnect,
    () => {
      disconnect();
      simulation.after(forMs, network.isolate(name));
    },
    () => {
      if (!mayFailOver) return;
      const restore = database.remember();
      simulation.pause(name, forMs + 500);
      simulation.after(forMs, () => {
        restore();
        database.replace();
      });
    },
  ];
  random.pick(faults)();
}

test.each(seeds({ first: 1, count: 200, always: 2 }))(
  'a process never holds a lease that was revoked without its knowledge, with seed %i',
  { timeout: 120_000 },
  async (seed) => {
    const nodes = new SimulatedNodes({ seed, electionTimeoutMs: 1_000 });
    const { simulation, database } = nodes;
    const processes: Process[] = [];
    for (const name of names) {
      const process = {
        name,
        lease: (await nodes.start(name)).heartbeatLease!,
        notices: 0,
        revokedAtNotice: -1,
      };
      process.lease.subscribe({ onChange: () => {}, onRevoked: () => (process.notices += 1) });
      processes.push(process);
    }
    const violations = new Set<string>();
    for (const witness of processes) {
      const runtime = nodes.runtimeOf(witness.name);
      const revokeExpired = (): void => {
        for (const process of processes) {
          const { notices, lease } = process;
          if (witness.lease.revocableInMs(lease.processId) > 0) continue;
          void witness.lease.revoke(lease.processId).then((isRevoked) => {
            if (isRevoked) process.revokedAtNotice = Math.max(process.revokedAtNotice, notices);
          });
        }
        // A process checks itself, because its clocks are only meaningful while it runs.
        if (witness.notices === witness.revokedAtNotice && witness.lease.remainingMs > 0)
          violations.add(
            `${witness.name} holds a revoked lease at second ${Math.floor(simulation.nowMs / 1_000)}`,
          );
        runtime.after(checkIntervalMs, revokeExpired);
      };
      runtime.after(0, revokeExpired);
    }
    const random = simulation.random('faults');
    database.lateRate = random.pick([0, 0.05, 0.3]);
    while (simulation.nowMs < faultsUntilMs) {
      await simulation.advance(1 + random.below(5_000));
      injectFault(nodes, seed % 2 === 0);
    }
    database.lateRate = 0;
    await simulation.advance(45_000);

    expect([...violations]).toEqual([]);
    expect(processes.map(({ lease }) => lease.remainingMs > 0)).toEqual([true, true, true]);
    expect(database.heartbeatCount).toBe(3);
  },
);
