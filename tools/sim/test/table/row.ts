// The interface between a row of the table and its driver. A row is a small application that uses one stored feature,
// with a model of what must be true. All rows share a cluster, so the names of their entity types must differ.
import type { ClusterManager } from '@actor/cluster';
import type { Gateway } from '@actor/gateway';
import type { FakePostgres } from '@actor/testkit';
import type { TestClient } from '@actor/testkit/client';
import type { EntityName, Operator } from './operator.ts';

export type OperationName =
  | 'crash'
  | 'deploy'
  | 'rollback'
  | 'outage'
  | 'restore'
  | 'import'
  | 'backup'
  | 'erasure'
  | 'removal'
  | 'idle'
  | 'size';

/** An operation that selects users or entities takes those of Ada and Bob. Eve is the bystander. */
export const users = ['ada', 'bob', 'eve'] as const;
export type User = (typeof users)[number];

/** One request of a user. The driver repeats it until it is acknowledged, and only then makes that user's next one. */
export interface Call {
  readonly user: User;
  /** Counts the user's calls, from 0. */
  readonly number: number;
  /** Unique in the row. Use it as an idempotency key, or as the id of a run. */
  readonly id: string;
  /** The user's personal data, which is also unique. Store it: the driver searches for it after an erasure. */
  readonly text: string;
  readonly startedMs: number;
  /** The time of the latest acknowledgement, or Infinity while the call is open. */
  readonly acknowledgedMs: number;
  /** Whether the call's entity must still have its change. It is `unknown` if the call overlapped a loss of data. */
  readonly outcome: 'stored' | 'lost' | 'unknown';
  /** The operation that has replaced or deleted the call's entity since the call started, and when that was complete. */
  readonly reset?: { readonly by: 'restore' | 'backup' | 'erasure' | 'removal'; readonly atMs: number };
  /** True if the call was repeated after 40 days, when its key or run id may be forgotten, and false if only after five. */
  readonly isRepeatedLate?: boolean;
}

export interface Row {
  /** The name in failures and in the variable `ROWS`. */
  readonly feature: string;
  /** The reason for each cell that doesn't apply. */
  readonly notApplicable?: Readonly<Partial<Record<OperationName | 'test store', string>>>;
  /** The errors that the row causes on purpose. Each pattern must name one of the row's entity types. */
  readonly expectedErrors?: Readonly<Partial<Record<OperationName | 'always', readonly RegExp[]>>>;
  /** Matches the stored records in which the erasure guide lets a user's data remain, for up to a day. */
  readonly remainsAfterErasure?: RegExp;
  /** Matches the error with which `import` may refuse to restore one entity. Nothing must then have changed. */
  readonly restoreRefusal?: RegExp;
  /** The hours that the feature may take to recover from an operation, if two minutes are not enough. */
  readonly recoveryHours?: Readonly<Partial<Record<OperationName, number>>>;
  /** Runs once for each cell. Keep the fakes of outside services in its closure, where no operation resets them. */
  create(world: World): Application;
}

export interface World {
  readonly operation: OperationName;
  /** 10 in the column `size`, where calls are that much more frequent and their texts longer. Otherwise 1. */
  readonly scale: number;
  readonly operator: Operator;
  /** Returns the simulated time, once the first nodes are ready. */
  readonly now: () => number;
  /** Returns the current database. It throws on the test store. */
  readonly sql: () => Pick<FakePostgres, 'onCommit' | 'committed'>;
  /** Connects a browser to the protocols that {@link Service.expose} has exposed. */
  readonly connect: (user: User) => TestClient;
}

export interface Application {
  /** Hosts the row on a starting node, inside an application. */
  host(cluster: ClusterManager): Service;
  /** Hosts the code of a rollback, which lacks the feature. Without `call`, the users wait for the redeploy. */
  hostEarlier(cluster: ClusterManager): Partial<Pick<Service, 'call'>>;
  /** Names the entity that `restore` and `removal` act on. To cover two types, return one for Ada and one for Bob. */
  entityOf(call: Call): EntityName;
  /** The problems that `status` may report. Any other that lasts fails the test. */
  readonly repairs?: readonly Repair[];
}

/** The row on one node. */
export interface Service {
  /** Runs on one node, before the first call. */
  prepare?(): Promise<unknown>;
  expose?(gateway: Gateway<{ subject: string }>): unknown;
  /** Makes one attempt. It must be safe to repeat, on any node. */
  call(call: Call): Promise<unknown>;
  /** Deletes or cancels the entity of a call, which may still be open. */
  remove(call: Call): Promise<unknown>;
  /** Erases a user as the guide describes. The driver blocks the user first, and calls this twice. */
  erase(user: User, calls: readonly Call[]): Promise<unknown>;
  /**
   * Throws unless the model holds for a user's calls, all of which are acknowledged. The driver polls it after the
   * operation, and again some days later. A call can wake an entity and hide a stall, so check the fakes first.
   */
  check(user: User, calls: readonly Call[]): Promise<void>;
}

interface Repair {
  /** Matches the problem's line in `status`. */
  readonly problem: RegExp;
  /** Fixes the cause, and runs the documented command with {@link Operator.run}. */
  run(match: RegExpExecArray): Promise<unknown>;
}
