// The database of `pnpm sim lasting`. A node's consensus statements and store calls travel over the same link.
import { ActorError, type ConsensusFactory, type Runtime, type StateStore } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { Simulation } from '@actor/core/testkit';
import { postgres } from '@actor/postgres';
// `tsconfig.database.json` compiles this class from the tests of the PostgreSQL plugin.
import { SimulatedDatabase } from '../../dist/simulated-postgres/test/simulated-database.js';
import { Database } from '../ledger/database.ts';

/** The time that one request and its response spend on a link. `Infinity` means that it never arrives. */
interface Trip {
  readonly requestMs: number;
  readonly responseMs: number;
}

/** The time after which the PostgreSQL store gives up on a statement. */
const storeTimeoutMs = 8_000;

export class LinkedDatabase {
  readonly consensus: ConsensusFactory;
  /** The nodes whose link is faulty, each with a function that draws its next trip. */
  readonly faultyLinks = new Map<string, () => Trip>();
  readonly #simulation: Simulation;
  readonly #states = new Database('main', () => undefined);

  constructor(simulation: Simulation) {
    this.#simulation = simulation;
    const tables = new SimulatedDatabase();
    tables.begin(simulation);
    tables.tripOf = (node) => this.#tripOf(node);
    // The real factory's properties include the default length of a lease.
    this.consensus = Object.assign(tables.consensus, postgres().consensus);
  }

  connect(node: string, runtime: Runtime): StateStore {
    const store = this.#states.connect(node, runtime, true);
    const overLink = <T extends object>(calls: T): T =>
      Object.fromEntries(
        Object.entries(calls).map(([name, call]: [string, unknown]) => [
          name,
          typeof call === 'function'
            ? (...given: unknown[]) => this.#send(node, runtime, () => call.apply(calls, given))
            : call,
        ]),
      ) as T;
    const { index, queue, items } = store;
    const calls = overLink({
      // With a history, the nodes keep checking the store during the fault.
      identify: async () => ({ id: 'main', description: 'the database', history: 'first' }),
      load: store.load.bind(store),
      ...(store.read !== undefined && { read: store.read.bind(store) }),
      save: store.save.bind(store),
      append: store.append.bind(store),
      delete: store.delete.bind(store),
    });
    return {
      ...store,
      ...calls,
      ...(index !== undefined && { index: overLink(index) }),
      ...(queue !== undefined && { queue: overLink(queue) }),
      ...(items !== undefined && { items: overLink(items) }),
    };
  }

  #tripOf(node: string): Trip {
    return this.faultyLinks.get(node)?.() ?? { requestMs: 0, responseMs: 0 };
  }

  async #send(node: string, runtime: Runtime, call: () => unknown): Promise<unknown> {
    const { requestMs, responseMs } = this.#tripOf(node);
    if (requestMs + responseMs === 0) return call();
    if (requestMs + responseMs < storeTimeoutMs) {
      await pause(runtime, requestMs);
      try {
        return await call();
      } finally {
        await pause(runtime, responseMs);
      }
    }
    if (requestMs < Infinity)
      this.#simulation.after(requestMs, () => void Promise.resolve(call()).catch(() => {}));
    await pause(runtime, storeTimeoutMs);
    throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The database did not respond.', {
      outcome: 'unknown',
    });
  }
}
