// Tells a busy pool from one that can't connect. A caller waits in both, but only a busy pool has connections in use.
// The count comes from the events of `pg.Pool`, so it includes the application's statements. A pool that lacks these
// events always counts as busy.

import type { Connection, Pool } from './pool.ts';

interface UsageEventEmitter {
  on?(event: 'acquire', listener: (connection: Connection) => void): unknown;
  on?(event: 'release', listener: (error: unknown, connection: Connection) => void): unknown;
}

const usageByPool = new WeakMap<Pool, PoolUsage>();

/** Returns the usage of a pool, which is counted from the first call on. */
export function usageOf(pool: Pool): PoolUsage {
  const usage = usageByPool.get(pool) ?? new PoolUsage(pool as unknown as UsageEventEmitter);
  usageByPool.set(pool, usage);
  return usage;
}

export class PoolUsage {
  readonly #used = new WeakSet<Connection>();
  readonly #waiters = new Set<() => void>();
  #usedCount = 0;
  #hasEvents = false;

  constructor(pool: UsageEventEmitter) {
    pool.on?.('acquire', (connection) => {
      this.#hasEvents = true;
      this.#used.add(connection);
      this.#usedCount += 1;
      for (const wake of this.#waiters) wake();
    });
    pool.on?.('release', (_, connection) => this.discount(connection));
  }

  /** Stops counting a connection, because it is released or reserved. */
  discount(connection: Connection): void {
    if (this.#used.delete(connection)) this.#usedCount -= 1;
  }

  /**
   * Resolves as soon as the pool has a connection in use, so it waits behind no statement.
   * @param attempt - A statement that needs a connection of the pool. If it settles first, its outcome is returned.
   */
  async waitUntilUsed(attempt: Promise<void>): Promise<void> {
    if (!this.#hasEvents || this.#usedCount > 0) return;
    let wake!: () => void;
    const used = new Promise<void>((resolve) => this.#waiters.add((wake = resolve)));
    await Promise.race([used, attempt]).finally(() => this.#waiters.delete(wake));
  }
}
