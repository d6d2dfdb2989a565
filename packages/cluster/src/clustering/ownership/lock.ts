// The handle of a held distributed lock.

import { optionRules as rules, OptionTable } from '@actor/core/plugin';
import type { LockClaim, LockHolder } from './lock-queues.ts';

/**
 * A cluster-wide mutual exclusion lock. It is valid for as long as this node's lease is.
 *
 * @example
 * await using lock = await cluster.lock('nightly-report');
 * await writeReport({ fencingToken: lock.token, signal: lock.signal });
 */
export interface Lock extends AsyncDisposable {
  /** The name under which the lock was requested. */
  readonly name: string;
  /**
   * The fencing token, which is higher than that of every previous holder. A resource that is written under
   * the lock should store the highest token it has seen and reject lower ones.
   */
  readonly token: number;
  /**
   * Aborts when the lock is lost because this node's lease expired. It also aborts when the node starts to
   * leave the cluster; release the lock promptly then.
   */
  readonly signal: AbortSignal;
  /**
   * True if the lock is held right now. It checks the clocks, so after a process pause it turns false before
   * `signal` aborts. Once it has returned false, the lock is lost.
   */
  readonly isHeld: boolean;
  /**
   * Releases the lock to the next waiter. It never rejects: if no quorum can be reached, the lock expires
   * with the lease. Further calls do nothing.
   */
  release(): Promise<void>;
}

/** The options of `cluster.lock()`. */
export interface LockOptions {
  /**
   * Cancels the wait for the lock, and the call rejects with the signal's reason. It has no effect once the
   * lock is acquired.
   */
  readonly signal?: AbortSignal | undefined;
  /**
   * How long to wait for the lock, in milliseconds, before the call rejects with ACTOR_LOCK_TIMEOUT. Pass
   * `Infinity` to wait without a limit.
   * @defaultValue 5000, or no limit if `signal` is set
   */
  readonly timeoutMs?: number | undefined;
}

export const lockOptions: OptionTable<LockOptions, keyof LockOptions> = new OptionTable(
  { timeoutMs: { rule: rules.patience }, signal: { rule: rules.signal } },
  { others: 'any' },
);

export interface LockManager {
  isHeld(lock: HeldLock): boolean;
  release(lock: HeldLock): Promise<void>;
}

export class HeldLock implements Lock, LockClaim {
  readonly name: string;
  readonly host: number;
  readonly ticket: number;
  readonly token: number;
  readonly #manager: LockManager;
  readonly #abortController = new AbortController();

  constructor(manager: LockManager, name: string, { host, ticket, token }: LockHolder) {
    this.#manager = manager;
    this.name = name;
    this.host = host;
    this.ticket = ticket;
    this.token = token;
  }

  get signal(): AbortSignal {
    return this.#abortController.signal;
  }

  get isHeld(): boolean {
    return this.#manager.isHeld(this);
  }

  abort(reason: Error): void {
    this.#abortController.abort(reason);
  }

  release(): Promise<void> {
    return this.#manager.release(this);
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.release();
  }
}
