// Runs the statements that a handler has added to its write, and tells their failures from those of the store.

import { backoffMs } from '../async/backoff.ts';
import { retry } from '../async/retry.ts';
import type { StoreTransactionRunner } from '../contract/durable.ts';
import { ActorError, isActorError } from '../errors.ts';
import type { Runtime } from '../runtime/runtime.ts';

/**
 * Rejects a write that the database has rolled back because of the handler's statements. The stored state is known, so
 * the entity continues. The `cause` is the handler's failure.
 * @experimental
 */
export class StatementsFailedError extends ActorError {
  constructor(cause: unknown) {
    super('ACTOR_REMOTE', "The handler's statements failed.", { cause, outcome: 'none' });
  }
}

/** The limit is a time, so that a transaction that has timed out is not repeated. */
const retryForMs = 3_000;
const backoff = { minMs: 100, maxMs: 1_000 };

export class JoinedStatements {
  readonly runner: StoreTransactionRunner<unknown>;
  readonly bodies: ((connection: unknown) => unknown)[] = [];
  readonly #runtime: Runtime;

  constructor(runner: StoreTransactionRunner<unknown>, runtime: Runtime) {
    this.runner = runner;
    this.#runtime = runtime;
  }

  /** Commits the statements together with `save`, and retries an outage that has certainly stored nothing. */
  readonly within = (save: (transaction: unknown) => Promise<void>): Promise<void> => {
    const runtime = this.#runtime;
    const untilMs = runtime.monotonicMs() + retryForMs;
    return retry(() => this.#attempt(save), {
      runtime,
      shouldRetry: (error) =>
        hadNoEffect(error) && error.code === 'ACTOR_STORAGE_UNAVAILABLE' && runtime.monotonicMs() < untilMs,
      delayMs: (attempts) => backoffMs(backoff, attempts),
    });
  };

  async #attempt(save: (transaction: unknown) => Promise<void>): Promise<void> {
    const { runner, bodies } = this;
    const thrown = new Set<unknown>();
    try {
      await runner(async (connection, transaction) => {
        try {
          for (const body of bodies) await body(connection);
        } catch (error) {
          thrown.add(error);
          throw error;
        }
        await save(transaction);
      });
    } catch (error) {
      // A deferred constraint or a statement that was not awaited fails after the bodies have returned.
      const isRejected = hadNoEffect(error) && error.details['isApplicationError'] === true;
      throw thrown.has(error) || isRejected ? new StatementsFailedError(error) : error;
    }
  }
}

const hadNoEffect = (error: unknown): error is ActorError => isActorError(error) && error.outcome === 'none';
