// Nodes in virtual time. The consensus runs on the simulated database of the plugin's tests, and each call to a
// shared store in memory counts as one statement. There is no discovery, and no connection pool.
import { memoryStateStore, type StateStore } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { postgres } from '@actor/postgres';
import { memory, memoryFabric } from '@actor/transport-memory';
import { SimulatedDatabase } from '../../../sim/dist/simulated-postgres/test/simulated-database.js';
import type { World } from './measure.ts';

/** The time after which the simulated database loses no more responses. */
const calmMs = 13_000;

export async function simulatedWorld(): Promise<World> {
  const simulation = new Simulation({ seed: 1 });
  const database = new SimulatedDatabase();
  database.begin(simulation);
  await simulation.advance(calmMs);
  const consensus = Object.assign(database.consensus, postgres().consensus);
  const transport = memory({ fabric: memoryFabric() });
  let storeCalls = 0;
  const counted = <T extends object>(calls: T): T =>
    new Proxy(calls, {
      get(_, name) {
        if (name === 'scope') return 'cluster';
        if (name === 'stop') return async () => {};
        const member: unknown = Reflect.get(calls, name);
        if (typeof member === 'object' && ['index', 'queue', 'items'].includes(String(name)))
          return member && counted(member);
        if (typeof member !== 'function') return member;
        return (...given: unknown[]): unknown => {
          const result: unknown = member.apply(calls, given);
          if (result instanceof Promise) storeCalls += 1;
          return result;
        };
      },
    });
  const store: StateStore = counted(memoryStateStore()());
  const sumOf = (key: 'statements' | 'rows'): number =>
    [...database.usage.values()].reduce((sum, usage) => sum + usage[key], 0);
  return {
    nodeOf: (host) => ({
      config: {
        host,
        port: 1,
        joinAddresses: ['n0:1'],
        runtime: simulation.runtime(host),
        transport,
        consensus,
      },
      store: () => store,
    }),
    counts: () => ({ statements: sumOf('statements') + storeCalls, rows: sumOf('rows') }),
    countConnections: async () => undefined,
    nowMs: () => simulation.nowMs,
    wait: (ms) => simulation.advance(ms),
    settle: (work) => simulation.settle(work, { withinMs: 120_000 }),
    async [Symbol.asyncDispose]() {},
  };
}
