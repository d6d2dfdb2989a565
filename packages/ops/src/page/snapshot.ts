// The response of `/cluster.json`, as the console reads it. A node on an older release omits fields, so only
// node ids are guaranteed.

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
  readonly uptimeMs?: number | undefined;
  readonly eventLoopDelayMs?: number | undefined;
  readonly health?: HealthSnapshot | undefined;
  readonly members?: readonly { readonly nodeId: string }[] | undefined;
  readonly actors?: SystemSnapshot | undefined;
  readonly entities?: readonly EntitiesSnapshot[] | undefined;
  readonly longRuns?: readonly LongRunningHandler[] | undefined;
  readonly shards?: readonly ShardsSnapshot[] | undefined;
  readonly outbox?: readonly OutboxSnapshot[] | undefined;
  readonly protocols?: readonly ProtocolSnapshot[] | undefined;
  readonly mailboxes?: readonly MailboxSnapshot[] | undefined;
  readonly asks?: readonly WaitingAsk[] | undefined;
  readonly deadLetters?: readonly { readonly reason: string; readonly count: number }[] | undefined;
  readonly links?: readonly LinkSnapshot[] | undefined;
  readonly groups?: readonly GroupSnapshot[] | undefined;
  readonly parts?: readonly ComponentSnapshot[] | undefined;
  readonly trend?: TrendSnapshot | undefined;
}

/** The outbox messages in the part of one store that a node scans. */
export interface OutboxSnapshot {
  readonly store: string;
  readonly backlogs: readonly {
    readonly kind: string;
    readonly count: number;
    readonly oldestSentMs: number;
  }[];
  readonly deadLetters: number;
  readonly oldestDeadLetterId?: string | undefined;
}

/** A node's recent message statistics, newest first. */
interface TrendSnapshot {
  readonly stepMs: number;
  readonly handled: readonly number[];
  readonly failed: readonly number[];
  readonly p99Ms: readonly (number | null)[];
}

interface ComponentSnapshot {
  readonly name: string;
  readonly status: string;
  readonly details?: Readonly<Record<string, string | number | boolean>> | undefined;
  readonly error?: string | undefined;
}

interface EntitiesSnapshot {
  readonly kind: string;
  readonly count: number;
  readonly failedReminders?: number | undefined;
  readonly unreadable?: number | undefined;
  readonly needsUpgrade?: boolean | undefined;
}

interface HealthSnapshot {
  readonly live: boolean;
  readonly ready: boolean;
  readonly reasons: readonly string[];
  readonly warnings?: readonly string[] | undefined;
}

interface SystemSnapshot {
  readonly sent: number;
  readonly processed: number;
  readonly deadLettered: number;
}

export interface MailboxSnapshot {
  readonly actor: string;
  readonly waiting: number;
  readonly oldestMs?: number | undefined;
}

/** The shard counts of one entity type: owned by this node, moving away from it, and in the whole cluster. */
interface ShardsSnapshot {
  readonly kind: string;
  readonly owned: number;
  readonly leaving: number;
  readonly total?: number | undefined;
}

export interface LongRunningHandler {
  readonly actor: string;
  readonly message?: string | undefined;
  readonly forMs: number;
}

export interface WaitingAsk {
  readonly from?: string | undefined;
  readonly to: string;
  readonly message: string;
  readonly forMs: number;
}

export interface ProtocolSnapshot {
  readonly protocol: string;
  readonly actors: number;
  readonly waiting: number;
  readonly handled: number;
  readonly failed: number;
  readonly lastFailure?: LastFailure | undefined;
  readonly failingHandlers?: readonly FailingHandler[] | undefined;
  readonly p99Ms?: number | undefined;
}

export interface FailingHandler extends LastFailure {
  readonly message: string;
  readonly sinceMs: number;
  readonly failed: number;
  readonly succeeded: number;
}

interface LastFailure {
  readonly actor: string;
  readonly message?: string | undefined;
  /** The name of the error, without its message. */
  readonly error: string;
  readonly atMs: number;
}

interface LinkSnapshot {
  readonly nodeId: string;
  readonly isUp: boolean;
  readonly queuedBytes: number;
  readonly reconnects: number;
}

export interface GroupSnapshot {
  readonly name: string;
  readonly role: string;
  readonly leader?: string | undefined;
  readonly term: number;
  readonly voters: readonly string[];
  readonly committed: number;
  readonly applied: number;
}

/**
 * Returns true if the node is missing from the snapshot only because it sent no details, not because it is
 * down. That happens when its release is older or the cluster is too large.
 */
export const isUninspectable = ({ kind }: MissingNode): boolean => kind === 'untold';

/**
 * Returns true if the other nodes have declared this node dead. The node's `why` field then holds a text such
 * as "lost 14 seconds ago".
 */
export const isDeclaredDead = ({ kind }: MissingNode): boolean => kind === 'lost';
