// The rows of the simulated database, and its clients.

import type { ConsensusContext } from '@actor/core/plugin';

import type { LeaseRow } from '../src/lease/lease-rows.ts';
import type { LeaseProcess } from '../src/lease/process-rows.ts';
import type { Batch, LogHead } from '../src/log/head.ts';
import type { Member } from '../src/log/member-table.ts';
import type { SessionRecord } from './simulated-sessions.ts';

export type SimulatedLease = LeaseRow & {
  readonly isClosed: boolean;
  readonly createdAt: string;
  readonly process?: (LeaseProcess & SessionRecord) | undefined;
};

export interface LogRow extends Omit<LogHead, 'leaderLeftMs' | 'leaderUntil' | 'isSameServer' | 'members'> {
  readonly server: number;
  readonly leaderUntilMs: number;
  readonly batches: readonly Batch[];
}

export type Client = Pick<ConsensusContext, 'runtime' | 'nodeId'>;
export type SimulatedMember = Omit<Member, 'silentMs' | 'seenAt'> & { readonly seenMs: number };

/** The contents of the database. They are immutable, so a snapshot is free. */
export interface Content {
  readonly logs: ReadonlyMap<string, LogRow>;
  readonly chunks: ReadonlyMap<string, Uint8Array>;
  readonly members: ReadonlyMap<string, SimulatedMember>;
  readonly leases: ReadonlyMap<number, SimulatedLease>;
  readonly changes: number;
  /** True from a restore until the cluster is resumed. */
  readonly isRestored?: boolean;
}
