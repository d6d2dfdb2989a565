// What each contender of the outbox benchmark implements: a bank whose transfers take two transactions. The first
// stores the debit together with a message, and the second applies that message as a credit, exactly once.

export const accountCount = 100;
/** The number of connections that each contender uses for transfers. */
export const connectionsMax = 10;

export interface Transfer {
  readonly id: number;
  readonly from: number;
  readonly to: number;
  readonly sum: number;
}

export interface BankOptions {
  readonly connectionString: string;
  /** Must be called after the credit of a transfer has been committed. */
  readonly onCredited: (id: number) => void;
}

export interface Bank {
  /** Resolves when the debit is committed. */
  transfer(transfer: Transfer): Promise<unknown>;
  /** A query for the stored `id` and `balance` of each account that has been used. */
  readonly balancesSql: string;
  stop(): Promise<void>;
}
