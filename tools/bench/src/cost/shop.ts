// The interface that each contender implements in the cost benchmark.
import type { DatabaseServer } from '../workflow/costs.ts';

/** All buyers, of whom most workloads use the first 16. Each has a wallet, and places one order at a time. */
export const buyers = Array.from({ length: 64 }, (_, at) => `user-${at}`);
/** The initial balance of each wallet, which no run uses up. */
export const walletCents = 1e9;

export interface Order {
  readonly buyer: string;
  readonly showId: string;
  /** A seat that no other order wants. */
  readonly seat: number;
  /** The index of the node that receives the order, if the contender has three. */
  readonly node: number;
}

export interface Shop extends DatabaseServer {
  /** True if this process is only a client, whose CPU time doesn't count. */
  readonly isRemote?: boolean;
  /** Performs the measured operation, and returns true if its result is correct. */
  serve(order: Order): Promise<boolean>;
}
