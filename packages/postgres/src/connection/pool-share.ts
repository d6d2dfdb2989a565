// Keeps the application's SQL from taking every connection of a pool, as it would while one of its tables is locked.
// Each open component of this package reserves a connection, and the application waits once it holds all the others.
// A reservation is only a count, so it also holds after connections were lost.
//
// The application queries its own pool directly, so the limit replaces that pool's `connect`, which `query` calls too.

import { ActorError, systemRuntime } from '@actor/core';

import type { Connection, Pool } from './pool.ts';

/** The callback that `connect` of a `pg.Pool` accepts. */
type ConnectCallback = (error: unknown, connection?: Connection, release?: (error?: Error) => void) => void;

const sharesByPool = new WeakMap<Pool, PoolShare>();

/** Returns the share of a pool, which counts the connections that are taken from the first call on. */
export function shareOf(pool: Pool): PoolShare {
  const share = sharesByPool.get(pool) ?? new PoolShare(pool);
  sharesByPool.set(pool, share);
  return share;
}

export class PoolShare {
  /** The pool without the limit, for this package's own short statements. */
  readonly unlimited: Pool;
  readonly #runtime = systemRuntime();
  /** The functions that admit each waiting caller, oldest first. */
  readonly #waiting = new Set<() => void>();
  #reservedCount = 0;
  #usedCount = 0;

  constructor(pool: Pool) {
    const { options } = pool;
    const connect = pool.connect.bind(pool);
    this.unlimited = { connect, options, on: (event, listener) => pool.on?.(event, listener) };
    if (options?.max === undefined) return;
    pool.connect = ((callback?: ConnectCallback) => {
      const connecting = this.#connect();
      if (callback === undefined) return connecting;
      return void connecting.then(
        // The pool replaces `release` for each user, and a repeated call must not reach that of the next one.
        (one) => callback(undefined, one, one.release.bind(one)),
        (error: unknown) => callback(error, undefined, () => {}),
      );
    }) as Pool['connect'];
    // Applications monitor this count of a `pg.Pool` to learn that it is too small.
    const prototype = Object.getPrototypeOf(pool) as object | null;
    if (prototype === null || !('waitingCount' in prototype)) return;
    Object.defineProperty(pool, 'waitingCount', {
      configurable: true,
      get: () => Number(Reflect.get(prototype, 'waitingCount', pool)) + this.#waiting.size,
    });
  }

  /** Keeps one more connection from the application, until the returned function is called. */
  reserve(): () => void {
    this.#reservedCount += 1;
    return () => {
      this.#reservedCount -= 1;
      this.#admit();
    };
  }

  /** The application gets one connection even of a pool that is too small to share. */
  get #usedMax(): number {
    return Math.max(1, (this.unlimited.options?.max ?? Infinity) - this.#reservedCount);
  }

  async #connect(): Promise<Connection> {
    if (this.#usedCount < this.#usedMax) this.#usedCount += 1;
    else await this.#wait();
    const connection = await this.unlimited.connect().catch((error: unknown) => {
      this.#leave();
      throw error;
    });
    // oxlint-disable-next-line typescript/unbound-method -- it is put back, and then called as a method
    const { release } = connection;
    let isReleased = false;
    connection.release = (error) => {
      if (isReleased) return release.call(connection, error);
      isReleased = true;
      connection.release = release;
      this.#leave();
      return connection.release(error);
    };
    return connection;
  }

  #wait(): Promise<void> {
    const { max, connectionTimeoutMillis: timeoutMs = 0 } = this.unlimited.options ?? {};
    return new Promise((resolve, reject) => {
      const admit = (): void => {
        timer?.cancel();
        resolve();
      };
      const expire = (): void => {
        this.#waiting.delete(admit);
        const why = `No connection became free within ${timeoutMs} ms. The application's SQL holds ${this.#usedCount} of the pool's ${max}, and the others are reserved for the node. Look for a locked table or a slow query, or enlarge the pool.`;
        reject(new ActorError('ACTOR_STORAGE_UNAVAILABLE', why, { outcome: 'none' }));
      };
      const timer = timeoutMs > 0 ? this.#runtime.after(timeoutMs, expire) : undefined;
      this.#waiting.add(admit);
    });
  }

  #leave(): void {
    this.#usedCount -= 1;
    this.#admit();
  }

  #admit(): void {
    for (const admit of this.#waiting) {
      if (this.#usedCount >= this.#usedMax) return;
      this.#usedCount += 1;
      this.#waiting.delete(admit);
      admit();
    }
  }
}
