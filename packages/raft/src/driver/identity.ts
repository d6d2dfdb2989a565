// The node's identity record: its Raft member id, its node id, the bootstrap state, and the data with which
// it detects a restored or copied disk. The record is stored in the shared log as the snapshot metadata of
// the reserved group 0, and the latest version wins.
import { ActorError, type NodeId, type Runtime } from '@actor/core';
import type { LogPosition, LogStorage, LogWrite, PluginContext } from '@actor/core/plugin';
import type { PeerId } from '../core/peer.ts';
import type { BootstrapState } from '../members/bootstrap.ts';
import type { LocalLogSummary } from '../members/log-comparison.ts';
import {
  type SoleVoterRun,
  appendSoleVoterRun,
  adoptSoleVoterRunsFromLeader,
} from '../members/sole-voter-runs.ts';
import { type Watermark, Watermarks } from '../members/watermarks.ts';
import type { Journal } from './journal.ts';

export interface IdentityRecord {
  readonly id: PeerId;
  /** The id of the node that uses this disk, if it is known. */
  readonly nodeId?: NodeId | undefined;
  /**
   * The node id and member id that the disk had before it was started under a different node id. They are
   * kept until the node has joined as a new member, so that it can still be restarted under its old node id.
   */
  readonly former?: { readonly id: PeerId; readonly nodeId: NodeId } | undefined;
  readonly founding?: BootstrapState | undefined;
  /** The last known log position that each voter has acknowledged. */
  readonly watermarks?: readonly Watermark[] | undefined;
  /**
   * One record for each time that a node started as the only voter of a group. Each record has a random id,
   * which identifies the process that wrote the following entries. If two nodes have different ids for the
   * same log index, their logs have diverged.
   */
  readonly runs?: readonly SoleVoterRun[] | undefined;
  /** The groups in which this member is the sole voter. */
  readonly sole?: Readonly<Record<number, SoleVoterPeriod>> | undefined;
  /** The ids that the cluster had before `recover`. A state machine's checkpoint may still have one of them. */
  readonly formerClusterIds?: readonly string[] | undefined;
  /** The ids of the clusters whose logs this node has discarded. A state machine's checkpoint may still have one. */
  readonly discardedClusterIds?: readonly string[] | undefined;
  /** True while the cluster is paused, which it is after a restore from a backup. */
  readonly isPaused?: true | undefined;
  /** The number of times that the record has been written. */
  readonly version: number;
}

/**
 * Describes since when this member has been a group's only voter.
 * `since` is the log index at which that began, and `term` is the latest term in which it was still true.
 */
interface SoleVoterPeriod {
  readonly since: number;
  readonly term: number;
}

export const identityGroupNumber = 0;

/**
 * Reads the identity record, or returns undefined if the log is empty.
 * @throws {@link ActorError} ACTOR_STORAGE_FOREIGN if the log has groups but no identity record.
 */
export function readIdentity(log: LogStorage): IdentityRecord | undefined {
  const { snapshot } = log.state(identityGroupNumber);
  if (snapshot === undefined) {
    if (log.groups().length === 0) return undefined;
    throw new ActorError(
      'ACTOR_STORAGE_FOREIGN',
      "The log contains Raft groups but no identity record, so it was not written by this plugin. Check the directory's path, or choose a new directory.",
    );
  }
  const record = JSON.parse(new TextDecoder().decode(snapshot.data)) as Omit<IdentityRecord, 'version'>;
  return { ...record, version: snapshot.index };
}

export function writeIdentity({ version, ...record }: IdentityRecord): LogWrite {
  const data = new TextEncoder().encode(JSON.stringify(record));
  return { group: identityGroupNumber, snapshot: { index: version, term: 0, data } };
}

/**
 * The mutable identity record. A change takes effect immediately, and the journal makes it durable before any
 * later vote or entry.
 */
export class Identity {
  readonly #journal: Journal;
  readonly #runtime: Runtime;
  readonly #watermarks: Watermarks;
  #record: IdentityRecord;

  /** Loads the identity from the log, or creates one with a new member id. */
  constructor(
    log: LogStorage,
    journal: Journal,
    { nodeId, runtime }: Pick<PluginContext, 'nodeId' | 'runtime'>,
  ) {
    this.#journal = journal;
    this.#runtime = runtime;
    this.#record = readIdentity(log) ?? { id: randomMemberId(runtime), nodeId, version: 0 };
    // The `sole` field lists the groups in which this node is the only voter, each with the term in which
    // that was last confirmed. If a group's log has a different term, the log was written without updating
    // the field, and may have gained voters. Discard the item for that group.
    const sole = Object.entries(this.#record.sole ?? {}).filter(
      ([number, { term }]) => log.state(Number(number)).hardState.term === term,
    );
    this.#record = { ...this.#record, sole: sole.length > 0 ? Object.fromEntries(sole) : undefined };
    this.#watermarks = new Watermarks(this.#record.watermarks);
  }

  get id(): PeerId {
    return this.#record.id;
  }
  /** The id of the node that last used this disk. */
  get nodeId(): NodeId | undefined {
    return this.#record.nodeId;
  }
  /**
   * The node id and member id that the disk had before it was started under a different node id. Undefined
   * once the node has joined as a new member.
   */
  get former(): IdentityRecord['former'] {
    return this.#record.former;
  }
  get runs(): readonly SoleVoterRun[] {
    return this.#record.runs ?? [];
  }
  /** Whether this disk has accepted the initial state of its cluster in the bootstrap. */
  get isFounder(): boolean {
    const { accepted, charter } = this.#record.founding ?? {};
    return charter !== undefined && accepted?.charter.clusterId === charter.clusterId;
  }

  get founding(): BootstrapState | undefined {
    return this.#record.founding;
  }

  get formerClusterIds(): readonly string[] {
    return this.#record.formerClusterIds ?? [];
  }

  get discardedClusterIds(): readonly string[] {
    return this.#record.discardedClusterIds ?? [];
  }

  get isPaused(): boolean {
    return this.#record.isPaused === true;
  }

  /** Stores whether the cluster is paused, and resolves once that is durable. */
  savePause(isPaused: boolean): Promise<void> {
    return this.#updateRecord({ isPaused: isPaused || undefined });
  }

  /** Stores the record again, and resolves once it is durable. */
  rewrite(): Promise<void> {
    return this.#updateRecord({});
  }

  get watermarks(): readonly Watermark[] {
    return this.#watermarks.list;
  }

  /** Stores the bootstrap state, and resolves once it is durable. */
  saveBootstrapState(founding: BootstrapState): Promise<void> {
    return this.#updateRecord({ founding });
  }

  /**
   * Merges watermarks (the log positions that voters have acknowledged) into the record, and returns those
   * that changed. They are persisted in the background, so a crash may lose the latest ones.
   */
  mergeWatermarks(watermarks: readonly Watermark[]): readonly Watermark[] {
    const updated = this.#watermarks.merge(watermarks);
    if (updated.length > 0) void this.#updateRecord({ watermarks: this.watermarks });
    return updated;
  }

  /** Returns the summary of a group's log that is compared with the peers' reports. */
  summarizeLog(
    group: number,
    { lastIndex, configuration }: Pick<LocalLogSummary, 'lastIndex' | 'configuration'>,
  ): LocalLogSummary {
    const { id, runs } = this;
    return { group, id, lastIndex, configuration, runs, soleSince: this.soleVoterSinceIndex(group) };
  }

  /**
   * Returns a log index from which this member has continuously been the group's only voter, or undefined if
   * it is not the only voter.
   */
  soleVoterSinceIndex(group: number): number | undefined {
    return this.#record.sole?.[group]?.since;
  }

  /**
   * Records that this member has started as the group's only voter. The record gets a random id, which
   * identifies the entries after `index` as written by this process.
   */
  recordSoleVoterStart(group: number, index: number): void {
    void this.#updateRecord({
      runs: appendSoleVoterRun(this.runs, { group, id: randomMemberId(this.#runtime), index }),
    });
  }

  /**
   * Copies the leader's records of when a node started as the group's only voter. With these records, this
   * node can later tell whether its log has diverged from another node's.
   */
  copySoleVoterRuns(group: number, leaderRuns: readonly SoleVoterRun[]): void {
    const known = this.runs;
    const runs = adoptSoleVoterRunsFromLeader(known, group, leaderRuns);
    if (runs !== known) void this.#updateRecord({ runs });
  }

  /**
   * Records whether this member is the group's only voter. `now` is its current log index and term if it is,
   * and undefined if it is not.
   */
  setSoleVoter(group: number, now: LogPosition | undefined): void {
    if (this.#record.sole?.[group]?.term === now?.term) return;
    const { [group]: before, ...others } = this.#record.sole ?? {};
    const own = now && { [group]: { since: before?.since ?? now.index, term: now.term } };
    void this.#updateRecord({ sole: { ...others, ...own } });
  }

  /** Assigns the disk to a node and keeps its member id. */
  assignDiskToNode(nodeId: NodeId): void {
    if (this.nodeId !== nodeId) void this.#updateRecord({ nodeId });
  }

  /**
   * Assigns the disk to a node under a new member id.
   * @param owner - The disk's previous owner, if that is a different node.
   */
  assignDiskWithNewMemberId(nodeId: NodeId, owner: NodeId | undefined): void {
    const former = this.former ?? (owner === undefined ? undefined : { id: this.id, nodeId: owner });
    void this.#updateRecord({ id: randomMemberId(this.#runtime), nodeId, former, sole: undefined });
  }

  /** Restores the disk's previous owner and member id. */
  revertToFormerIdentity(): void {
    void this.#updateRecord({ ...this.former, former: undefined });
  }

  /**
   * Discards the disk's previous node id and member id. Called once the node has joined under its new member
   * id.
   */
  dropFormerIdentity(): void {
    if (this.#record.former !== undefined) void this.#updateRecord({ former: undefined });
  }

  /** Switches to a new member id, and resolves with it once it is durable. */
  async replaceMemberId(): Promise<PeerId> {
    await this.#updateRecord({ id: randomMemberId(this.#runtime), sole: undefined });
    return this.id;
  }

  #updateRecord(changes: Partial<IdentityRecord>): Promise<void> {
    this.#record = { ...this.#record, ...changes, version: this.#record.version + 1 };
    return new Promise((resolve) => this.#journal.write(writeIdentity(this.#record), resolve));
  }
}

/** Returns a random 52-bit member id, which makes a collision between two disks practically impossible. */
export function randomMemberId(runtime: Runtime): PeerId {
  const view = new DataView(runtime.randomBytes(8).buffer);
  return 1 + (view.getUint32(0) % 2 ** 20) * 2 ** 32 + view.getUint32(4);
}
