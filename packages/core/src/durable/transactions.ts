// The transactions of one activation, in order. Each starts from the state that the previous one has committed, which
// may not be stored yet.

import type { ActorError } from '../errors.ts';
import type { FinishedTransaction, PendingWrite, TransactionStore } from '../kernel/transaction-store.ts';
import type { GroupCommit } from './group-commit.ts';
import { type Apply, Transaction } from './transaction.ts';

/** The transaction of a handler that has ended, and its write. */
export interface Committed {
  /** Undefined if the handler was rolled back or has not run. */
  readonly transaction: Transaction | undefined;
  /** Undefined if there is nothing to store. */
  readonly write: PendingWrite | undefined;
}

export const nothingCommitted: Committed = { transaction: undefined, write: undefined };

export class Transactions {
  readonly store: TransactionStore;
  readonly #groups: GroupCommit;
  readonly #apply: Apply | undefined;
  #state: unknown;
  #current: Transaction | undefined;

  constructor(state: unknown, store: TransactionStore, groups: GroupCommit, apply: Apply | undefined) {
    this.store = store;
    this.#state = state;
    this.#groups = groups;
    this.#apply = apply;
  }

  /** The transaction of the running handler or hook. */
  get current(): Transaction | undefined {
    return this.#current;
  }

  /** Starts a transaction. An interceptor may call a handler more than once, and only the last run counts. */
  begin(runsAhead: boolean): Transaction {
    this.rollBack();
    return (this.#current = new Transaction(this.#state, this.store, this.#apply, runsAhead));
  }

  rollBack(): void {
    this.#current?.rollBack();
    this.#current = undefined;
  }

  /**
   * Adds the current transaction to a write. If its handler has not returned, as when an interceptor has answered
   * instead, only the message's receipt is stored.
   * @throws if the transaction can't be stored. The caller must then roll it back.
   */
  commit(receipt: string | undefined, reply?: unknown): Committed {
    const finished = this.#current?.resultFor(receipt, reply);
    if (finished === undefined) this.rollBack();
    const write = this.#add(finished ?? { state: this.#state, growthBytes: 0, receipt, reply });
    const transaction = this.#current;
    this.#current = undefined;
    transaction?.accept();
    return { transaction, write };
  }

  /**
   * Adds the refusal of an outbox message or a reliable ask to a write.
   * @throws if it can't be stored, for example because the state that the entity has loaded is too large.
   */
  commitRefusal(receipt: string | undefined, refusal: ActorError | undefined): Committed {
    return {
      transaction: undefined,
      write: this.#add({ state: this.#state, growthBytes: 0, receipt, refusal }),
    };
  }

  #add(finished: FinishedTransaction): PendingWrite | undefined {
    const write = this.store.commit(finished, this.#groups.openWrite);
    this.#state = finished.state;
    return write;
  }
}
