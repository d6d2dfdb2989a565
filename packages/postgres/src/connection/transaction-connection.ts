// Wraps a transaction's connection before it is passed to application code, to guard against statements that
// the application doesn't await. The wrapper records the error of such a statement. It also rejects
// statements that are sent after the transaction has ended, which would otherwise run inside another
// transaction.

import { ActorError } from '@actor/core';

import { isTransactionAborted } from './database-error.ts';
import type { Connection } from './pool.ts';

export class TransactionConnection {
  readonly connection: Connection;
  #lastStatementError: unknown;
  #hasEnded = false;
  #wasUsed = false;

  constructor(target: Connection) {
    const query = (...given: Parameters<Connection['query']>): ReturnType<Connection['query']> => {
      if (this.#hasEnded) return Promise.reject(transactionEndedError());
      const answer = target.query(...given);
      Promise.resolve(answer).catch((error: unknown) => {
        if (!isTransactionAborted(error)) this.#lastStatementError = error;
      });
      return answer;
    };
    // Ignore `release`, because the pool would give the connection to another caller in the middle of the
    // transaction.
    const overrides = { query, release: () => {} };
    this.connection = new Proxy(target, {
      get: (_, name): unknown => {
        this.#wasUsed = true;
        if (Object.hasOwn(overrides, name)) return Reflect.get(overrides, name);
        const value: unknown = Reflect.get(target, name);
        // Bind methods to the real connection, which may have private fields that the proxy lacks.
        return typeof value === 'function' && name !== 'constructor' ? value.bind(target) : value;
      },
    });
  }

  /**
   * The error of the last failed statement. Earlier errors are not kept, because the application may have
   * recovered from them by rolling back to a savepoint.
   */
  get lastStatementError(): unknown {
    return this.#lastStatementError;
  }

  /** Whether the application has accessed the connection, and so may have ended or failed the transaction. */
  get wasUsed(): boolean {
    return this.#wasUsed;
  }

  /** Makes all further queries from the application reject. */
  end(): void {
    this.#hasEnded = true;
  }
}

const transactionEndedError = (): ActorError =>
  new ActorError(
    'ACTOR_TERMINATED',
    'The transaction has already ended. Await every statement inside the callback.',
  );
