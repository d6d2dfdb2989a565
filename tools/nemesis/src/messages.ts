// The messages between the test process and a node process.

export interface NodeConfig {
  readonly name: string;
  readonly consensus: 'raft' | 'postgres';
  /** The release that the node runs, or undefined for the current code. */
  readonly release: string | undefined;
  readonly port: number;
  /** For the port of each other node, the port of the proxy through which this node reaches it. */
  readonly routes: Readonly<Record<number, number>>;
  /** The ports of the other nodes that are running or about to start. */
  readonly joinPorts: readonly number[];
  readonly secret: string;
  readonly dataDir: string;
  /** True if the replicas of the store are in LMDB. */
  readonly isOnDisk: boolean;
  /** The file with the bundle of the current packages. */
  readonly bundle: string;
  readonly connectionString: string | undefined;
  readonly leaseMs: number | undefined;
  readonly hasFastFailover: boolean;
  /** A node that holds a lock is never replaced early, so with `fastFailover` only some nodes compete for locks. */
  readonly usesLocks: boolean;
  /** If true, counters acknowledge an add without saving it. */
  readonly isSabotaged: boolean;
}

/** A `counter` saves its state, and a `journal` records events. Both hold the ids of their adds. */
export type CounterType = 'counter' | 'journal';

export interface CounterKey {
  readonly type: CounterType;
  readonly key: string;
}

export interface Transfer {
  readonly id: number;
  readonly to: string;
  readonly cents: number;
}

export interface AccountState {
  cents: number;
  /** The ids of the transfers that were debited, in order. */
  sent: number[];
  /** The ids of the transfers that were credited, in order. */
  received: number[];
  isClosed: boolean;
  /** Makes the state so large that `replicatedState()` writes its changes as patches. */
  padding: string;
}

/** A reliable ask to a till. `id` is also its key. */
export interface Sale {
  /** True for an ask without `key`, which only its own retries repeat. */
  readonly hasGeneratedKey?: boolean;
  readonly key: string;
  readonly id: number;
  readonly action: 'store' | 'refuse' | 'read';
}

export interface ResourceUsage {
  readonly heapBytes: number;
  readonly diskBytes: number;
  readonly files: number;
}

export interface ReplicaReport {
  /** The hash of the replica's content after the last marker that this process has applied. */
  readonly digest: { readonly index: number; readonly hash: string } | undefined;
  /** The number of patches that this process has applied. */
  readonly patchCount: number;
}

interface NodeStatus {
  readonly isReady: boolean;
  readonly isLeader: boolean;
  /** The reasons why the node is not ready. */
  readonly reasons: readonly string[];
}

/** The requests that a node serves. */
interface Requests {
  /** Appends the id, and returns the new number of adds. */
  add(input: CounterKey & { readonly id: number }): number;
  /** Returns the number of adds. */
  read(input: CounterKey): number;
  listAdds(input: CounterKey): readonly number[];
  deleteCounter(input: CounterKey): void;
  transfer(input: Transfer & { readonly key: string }): void;
  /** Makes the account ignore further transfers, but not credits, and returns its state. */
  closeAccount(key: string): AccountState;
  deleteAccount(key: string): void;
  /** Returns the reply or the refusal, which differs for each execution of the handler. */
  sell(input: Sale): string;
  /** Returns the ids of the stored sales. */
  listSales(key: string): readonly number[];
  deleteTill(key: string): void;
  startWorkflow(key: string): void;
  /** Returns the receipts of the run's steps, once it has finished. */
  workflowResult(key: string): readonly string[];
  deleteWorkflow(key: string): void;
  /** Activates an entity that reports its ownership until it loses it. */
  beacon(key: string): void;
  /** Releases the locks that are held for the length of a fault. */
  releaseLocks(input: undefined): void;
  overload(input: { readonly turnMs: number; readonly forMs: number }): void;
  setDiskFull(isFull: boolean): void;
  /** Appends a marker to the store's log, after which every node hashes its replica. Returns the marker's index. */
  markReplicas(input: undefined): number;
  replica(input: undefined): ReplicaReport;
  upgrade(input: undefined): void;
  status(input: undefined): NodeStatus;
  usage(input: undefined): ResourceUsage;
}

export type RequestName = keyof Requests;
export type Input<N extends RequestName> = Parameters<Requests[N]>[0];
export type Output<N extends RequestName> = ReturnType<Requests[N]>;

export interface Request {
  readonly requestId: number;
  readonly name: RequestName;
  readonly input: unknown;
}

export type Response<T> =
  | { readonly isOk: true; readonly value: T }
  | { readonly isOk: false; readonly code: string; readonly outcome: 'none' | 'unknown' };

/** States that a process held a lock or owned an entity at some moment from `fromMs` to `toMs`. */
export interface Sample {
  readonly source: 'entity' | 'lock.isHeld' | 'lock.signal';
  readonly resource: string;
  /** Identifies the process that owns an entity, or the call that holds a lock. */
  readonly holder: string;
  /** The entity's epoch, or the lock's token. */
  readonly token: number;
  readonly fromMs: number;
  readonly toMs: number;
}

/** One execution of the body of a workflow step. */
export interface Effect {
  readonly run: string;
  readonly step: number;
  readonly idempotencyKey: string;
  /** The step's result, which differs for each execution. */
  readonly receipt: string;
  /** The results that the workflow function received from the earlier steps. */
  readonly earlierReceipts: readonly string[];
  /** When the function called `run.step`. A pause can delay the body, but can't make this time too late. */
  readonly requestedMs: number;
  readonly startedMs: number;
}

export const stepCount = 3;

export type NodeMessage =
  | { readonly kind: 'started' }
  | { readonly kind: 'installing'; readonly isInstalling: boolean }
  | { readonly kind: 'response'; readonly requestId: number; readonly response: Response<unknown> }
  | { readonly kind: 'sample'; readonly sample: Sample }
  | { readonly kind: 'effect'; readonly effect: Effect }
  | { readonly kind: 'lock-acquired' };
