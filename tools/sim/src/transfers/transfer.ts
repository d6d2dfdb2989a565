// The plain data of the transfer workload: transfers, the entries that log them, and the calls that clients make.

/**
 * The entity types that hold money. `checking` and `payroll` share the first store, and `savings` uses the second.
 * The store of `legacy` has no queue, so those accounts only receive.
 */
export const accountTypes = ['checking', 'payroll', 'savings', 'legacy'] as const;
export type AccountType = (typeof accountTypes)[number];

/** The types that store every change as an event. */
export const eventSourcedTypes: readonly AccountType[] = ['payroll', 'savings'];

export interface Address {
  readonly type: AccountType;
  readonly id: string;
}

/** The mishaps that make the sender fail after its changes. With `statement fails`, its own SQL statement does. */
export const senderMishaps = ['sender refuses', 'sender throws', 'statement fails'] as const;

export interface Transfer {
  readonly id: number;
  readonly sum: number;
  readonly from: Address;
  readonly to: Address;
  /** The id of a wallet that passes the money on. A wallet holds no money, so it may be deleted at any time. */
  readonly via: string | undefined;
  /** True if each booking also inserts a row into the application's table, where there is one. */
  readonly hasRows: boolean;
  /** How long each `async` handler waits before it returns. */
  readonly slowMs: number;
  /**
   * What goes wrong. The sender, the wallet or the receiver refuses the transfer after it has made its changes, or the
   * receiver throws until `mishapUntilMs`. With `dead letter`, the receiver refuses it until then, and
   * there is no `onFailure`, so an operator must retry it. With `always throws`, it uses up all its attempts.
   */
  readonly mishap:
    | (typeof senderMishaps)[number]
    | 'wallet refuses'
    | 'refuses'
    | 'throws'
    | 'dead letter'
    | 'always throws'
    | undefined;
  /** A date on the true clock. */
  readonly mishapUntilMs: number;
  /** True if the handlers of the debit and the credit are not `async`. */
  readonly isSync?: boolean;
  /** True if the sender also sets a reminder, sends a plain tell and calls `afterCommit`. */
  readonly hasEffects?: boolean;
  /** True if the sender stages a full page of other messages behind the credit. */
  readonly hasBacklog?: boolean;
}

export const failsAtSender = ({ mishap }: Transfer): boolean => senderMishaps.some((one) => one === mishap);

/** One change to an account's balance. */
export interface Entry {
  readonly kind: 'debit' | 'credit' | 'refund' | 'reminder';
  readonly transfer: number;
  readonly change: number;
  /** True if the same write has inserted a row into the application's table. */
  readonly hasRow?: boolean;
}

export const entryOf = (kind: Entry['kind'], { id, sum }: Pick<Transfer, 'id' | 'sum'>): Entry => ({
  kind,
  transfer: id,
  change: kind === 'debit' ? -sum : sum,
});

/** Identifies the entries that an account's state includes, by their number and a hash of their sequence. */
export interface Position {
  readonly count: number;
  readonly digest: number;
}

export const advance = ({ count, digest }: Position, { kind, transfer }: Entry): Position => ({
  count: count + 1,
  digest: (digest * 65_599 + transfer * 256 + kind.charCodeAt(2)) % 1_000_000_007,
});

/** The reply to a transfer: the position after its debit, and the process and epoch that handled it. */
export interface Receipt {
  readonly position: Position;
  readonly owner: string;
}

export type TransferResult =
  | ({ readonly kind: 'replied' } & Receipt)
  | { readonly kind: 'acknowledged' }
  | { readonly kind: 'cancelled' }
  | { readonly kind: 'refused'; readonly position: Position };

/** How a client sends a transfer. By default, it asks and waits for seconds. */
export interface Delivery {
  /** Set for a reliable message, whose key is the transfer's id. */
  readonly reliably?: 'tell' | 'ask';
  readonly timeoutMs?: number;
  readonly cancelAfterMs?: number;
}

/** What the runs count. Each must occur in a long enough series of runs. */
export const situations = [
  'afterCommit calls',
  'asks that could only read',
  'calls that failed otherwise with outcome none',
  'calls that failed otherwise with outcome unknown',
  'calls that threw',
  'calls that timed out',
  'calls that were cancelled',
  'calls that were refused',
  'calls whose write failed with outcome none',
  'calls whose write failed with outcome unknown',
  'debits by async handlers',
  'debits by synchronous handlers',
  'debits checked for their order',
  'debits stored as events',
  'debits that ran ahead of a write',
  'debits that shared a write',
  'handlers that hung',
  'plain tells',
  'reads',
  'reads that ran ahead of a write',
  'refunds',
  'reliable asks that were sent again',
  'reliable tells that were sent again',
  'reminders',
  'repeated refusals',
  'repeated replies',
  'repeated replies of wallets',
  'repeated replies on another node',
  'rollbacks that ran ahead of a write',
  'unknown outcomes that were not stored',
  'unknown outcomes that were stored',
] as const;
export type Situation = (typeof situations)[number];

/** Something that a debit has caused outside its entity. */
export interface Effect {
  readonly effect: 'plain tell' | 'afterCommit call';
  readonly transfer: number;
}

/** What a node reports to the clients. */
export type Observation = Effect | { readonly situation: Situation };

export interface Statement {
  readonly balance: number;
  readonly position: Position;
  readonly entries: readonly Entry[];
}

/** What the stores hold besides states. */
export interface StoreContents {
  /** The receivers that have queued messages. */
  readonly receivers: readonly string[];
  readonly itemCount: number;
}

export type TransferCall =
  | { readonly f: 'transfer'; readonly transfer: Transfer; readonly delivery?: Delivery }
  | { readonly f: 'statement' | 'position'; readonly account: Address }
  | { readonly f: 'delete wallet'; readonly id: string }
  /** Sends a reliable ask to a wallet, with `serial` as its key. Returns a string that differs for each run of the handler. */
  | { readonly f: 'stamp'; readonly id: string; readonly serial: number; readonly subject: string }
  | { readonly f: 'retry dead letters' }
  | { readonly f: 'retry failing messages'; readonly account: Address }
  | { readonly f: 'inspect stores' }
  /** Returns the retained events of the `payroll` accounts, by id. */
  | { readonly f: 'read events' }
  | { readonly f: 'wait'; readonly ms: number };

export interface TransferNode {
  /** False if the node hosts only `checking` and `legacy`. */
  readonly hostsAllTypes: boolean;
  readonly callAccounts: (call: TransferCall) => Promise<unknown>;
}
