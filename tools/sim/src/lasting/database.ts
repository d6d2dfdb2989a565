// The database of `pnpm sim lasting`. A node's consensus statements and store calls travel over the same link.
import { ActorError, type Runtime, type StateStore } from '@actor/core';
import { type ConsensusFactory } from '@actor/core/plugin';
import { pause } from '@actor/core/plugin';
import type { Simulation } from '@actor/core/testkit';
import { postgres } from '@actor/postgres';
// `tsconfig.database.json` compiles this class from the tests of the PostgreSQL plugin.
import { readOnlyError, SimulatedDatabase } from '../../dist/simulated-postgres/test/simulated-database.js';
import { Database } from '../ledger/database.ts';
import type { ConnectionPool } from './connection-pool.ts';

/** The time that one request and its response spend on a link. `Infinity` means that it never arrives. */
interface Trip {
  readonly requestMs: number;
  readonly responseMs: number;
}

/** The time after which the PostgreSQL store gives up on a statement. */
const storeTimeoutMs = 8_000;
/** The time after which the server cancels a statement of a generated project. */
const statementTimeoutMs = 7_000;
const lockPollMs = 250;
/** The calls that a read-only database rejects. A load writes the owner's epoch. */
const writes = new Set(['load', 'save', 'append', 'delete', 'putRow', 'putTimes', 'update', 'clear']);

export class LinkedDatabase {
  readonly consensus: ConsensusFactory;
  /** The nodes whose link is faulty, each with a function that draws its next trip. */
  readonly faultyLinks = new Map<string, () => Trip>();
  /** The nodes for which the database is read-only. */
  readonly readOnlyNodes: Set<string>;
  /** The keys whose saves wait for a row lock, and hold their connection meanwhile. */
  readonly lockedKeys = new Set<unknown>();
  readonly #simulation: Simulation;
  readonly #states: Database;

  constructor(simulation: Simulation, totalMaxBytes?: number) {
    this.#states = new Database('main', () => undefined, totalMaxBytes);
    this.#simulation = simulation;
    const tables = new SimulatedDatabase();
    tables.begin(simulation);
    this.readOnlyNodes = tables.readOnlyNodes;
    tables.tripOf = (node) => this.#tripOf(node);
    // The real factory's properties include the default length of a lease.
    this.consensus = Object.assign(tables.consensus, postgres().consensus);
  }

  /** @param pool - the connections that all calls but `ping` wait for. Without it, there is no limit. */
  connect(node: string, runtime: Runtime, pool: ConnectionPool | undefined): StateStore {
    const store = this.#states.connect(node, runtime, true);
    const send = (isWrite: boolean, call: () => unknown): Promise<unknown> =>
      this.#send(node, runtime, async () => {
        if (!isWrite || !this.readOnlyNodes.has(node)) return call();
        await pause(runtime, 1);
        throw readOnlyError();
      });
    const run = (name: string, key: unknown, call: () => unknown): Promise<unknown> =>
      pool?.use(async () => {
        if (name === 'save' || name === 'append') await this.#waitForRow(runtime, key);
        return send(writes.has(name), call);
      }) ?? send(writes.has(name), call);
    const overLink = <T extends object>(calls: T): T =>
      Object.fromEntries(
        Object.entries(calls).map(([name, call]: [string, unknown]) => [
          name,
          typeof call === 'function'
            ? (...given: unknown[]) => run(name, given[0], () => call.apply(calls, given))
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
      ping: async () => void (await send(true, () => store.identify?.())),
      ...(index !== undefined && { index: overLink(index) }),
      ...(queue !== undefined && { queue: overLink(queue) }),
      ...(items !== undefined && { items: overLink(items) }),
    };
  }

  async #waitForRow(runtime: Runtime, key: unknown): Promise<void> {
    for (let waitedMs = 0; this.lockedKeys.has(key); waitedMs += lockPollMs) {
      if (waitedMs >= statementTimeoutMs)
        throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'The statement was cancelled.', {
          outcome: 'none',
        });
      await pause(runtime, lockPollMs);
    }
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
