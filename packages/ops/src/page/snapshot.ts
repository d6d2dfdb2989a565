// The response of `/cluster.json`, as the console reads it. A node of another release may omit fields, so
// only node ids are guaranteed.

import type {
  GroupInspection,
  MailboxInspection,
  ProtocolInspection,
  SystemStats,
  WaitingAsk,
} from '@actor/core';
import type {
  EntitiesInspection,
  Health,
  LinkInspection,
  LongRun,
  OutboxInspection,
  ShardsInspection,
  TrendInspection,
} from '@actor/cluster';

export interface Snapshot {
  readonly clusterName?: string | undefined;
  /**
   * The time of the snapshot in milliseconds since the Unix epoch, by the clock of the node that collected
   * it.
   */
  readonly atMs?: number | undefined;
  /** The node that collected the snapshot. */
  readonly by?: string | undefined;
  readonly nodes?: readonly NodeSnapshot[] | undefined;
  readonly missing?: readonly MissingNode[] | undefined;
  readonly workflows?: readonly WorkflowSnapshot[] | undefined;
  /** True while the node is still finding out which entity types are workflows, so that `workflows` may lack some. */
  readonly hasUncheckedTypes?: boolean | undefined;
}

export interface WorkflowSnapshot {
  readonly kind: string;
  /**
   * The number of runs in each unfinished state. A state is missing if the store returned no count for it.
   */
  readonly runs: Readonly<Record<string, number | undefined>>;
}

export interface MissingNode {
  readonly nodeId: string;
  readonly kind?: 'lost' | 'silent' | 'untold' | undefined;
  readonly why?: string | undefined;
}

export interface NodeSnapshot {
  readonly nodeId: string;
  readonly status?: string | undefined;
  readonly role?: string | undefined;
  readonly leader?: string | undefined;
  readonly address?: string | undefined;
  readonly appVersion?: string | undefined;
  readonly releaseVersion?: number | undefined;
  readonly clusterVersion?: number | undefined;
  readonly uptimeMs?: number | undefined;
  readonly eventLoopDelayMs?: number | undefined;
  readonly health?: Health | undefined;
  readonly members?: readonly { readonly nodeId: string }[] | undefined;
  readonly actors?: Pick<SystemStats, 'sent' | 'processed' | 'deadLettered'> | undefined;
  readonly entities?: readonly EntitiesInspection[] | undefined;
  readonly longRuns?: readonly LongRun[] | undefined;
  readonly shards?: readonly ShardsInspection[] | undefined;
  readonly outbox?: readonly OutboxInspection[] | undefined;
  readonly protocols?: readonly ProtocolInspection[] | undefined;
  readonly mailboxes?: readonly MailboxInspection[] | undefined;
  readonly asks?: readonly WaitingAsk[] | undefined;
  readonly deadLetters?: readonly { readonly reason: string; readonly count: number }[] | undefined;
  readonly links?: readonly LinkInspection[] | undefined;
  readonly groups?: readonly GroupInspection[] | undefined;
  readonly parts?: readonly ComponentSnapshot[] | undefined;
  readonly trend?: TrendInspection | undefined;
}

interface ComponentSnapshot {
  readonly name: string;
  readonly status: string;
  readonly details?: Readonly<Record<string, string | number | boolean>> | undefined;
  readonly error?: string | undefined;
}

/**
 * Returns true if the node is missing from the snapshot only because it sent no details, not because it is
 * down. That happens when its release is too old or the cluster is too large.
 */
export const isUninspectable = ({ kind }: MissingNode): boolean => kind === 'untold';

/**
 * Returns true if the other nodes have declared this node dead. The node's `why` field then holds a text such
 * as "lost 14 seconds ago".
 */
export const isDeclaredDead = ({ kind }: MissingNode): boolean => kind === 'lost';
