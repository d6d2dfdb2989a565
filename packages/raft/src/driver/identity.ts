// What a node keeps beside its groups: the id that names its disk, whose disk that is, how its cluster is founded, and how far the
// disks of the voters were. It stands in a group of its own of the common log, as the mark of a snapshot, of which the last one counts.
import { ActorError, type NodeId, type Runtime } from '@actor/core';
import type { LogPosition, LogStorage, LogWrite, PluginContext } from '@actor/core/plugin';
import type { PeerId } from '../core/peer.ts';
import type { FoundingState } from '../members/founding.ts';
import type { OwnLog } from '../members/log-comparison.ts';
import { type SoloRun, withRun, withRunsOf } from '../members/solo-runs.ts';
import { type Watermark, Watermarks } from '../members/watermarks.ts';
import type { Journal } from './journal.ts';

export interface IdentityRecord {
  readonly id: PeerId;
  /** The node whose disk it is. The first releases don't say it. */
  readonly nodeId?: NodeId | undefined;
  /** Whose disk it was, and under which id, until it is settled as a new member: so long its node can go back to the old name. */
  readonly former?: { readonly id: PeerId; readonly nodeId: NodeId } | undefined;
  readonly founding?: FoundingState | undefined;
  /** The first release drops them. */
  readonly watermarks?: readonly Watermark[] | undefined;
  /** The starts of sole voters in the history of each group's log. */
  readonly runs?: readonly SoloRun[] | undefined;
  /** The groups in which this member is the sole voter. */
  readonly sole?: Readonly<Record<number, SoleVoter>> | undefined;
  /** Counts how often it was written. */
  readonly version: number;
}

/** The member has been the sole voter from index `since` through that term, without interruption. */
interface SoleVoter {
  readonly since: number;
  readonly term: number;
}

const group = 0;

/** Undefined where nothing was ever written. @throws {@link ActorError} ACTOR_STORAGE_FOREIGN */
export function readIdentity(log: LogStorage): IdentityRecord | undefined {
  const { snapshot } = log.state(group);
  if (snapshot === undefined) {
    if (log.groups().length === 0) return undefined;
    throw new ActorError(
      'ACTOR_STORAGE_FOREIGN',
      'The log has groups, and nothing that says whose they are.',
    );
  }
  const record = JSON.parse(new TextDecoder().decode(snapshot.data)) as Omit<IdentityRecord, 'version'>;
  return { ...record, version: snapshot.index };
}

export function writeIdentity({ version, ...record }: IdentityRecord): LogWrite {
  const data = new TextEncoder().encode(JSON.stringify(record));
  return { group, snapshot: { index: version, term: 0, data } };
}

/** A change takes effect at once. The journal makes it durable before any vote or entry that is written after it. */
export class Identity {
  readonly #journal: Journal;
  readonly #runtime: Runtime;
  readonly #watermarks: Watermarks;
  #record: IdentityRecord;

  /** Reads who this node is, or makes it somebody new. */
  constructor(
    log: LogStorage,
    journal: Journal,
    { nodeId, runtime }: Pick<PluginContext, 'nodeId' | 'runtime'>,
  ) {
    this.#journal = journal;
    this.#runtime = runtime;
    this.#record = readIdentity(log) ?? { id: newId(runtime), nodeId, version: 0 };
    // An earlier release leaves `sole` as it is, whatever happens to the voters. If one has run since, the log has a later term.
    const sole = Object.entries(this.#record.sole ?? {}).filter(
      ([number, { term }]) => log.state(Number(number)).hardState.term === term,
    );
    this.#record = { ...this.#record, sole: sole.length > 0 ? Object.fromEntries(sole) : undefined };
    this.#watermarks = new Watermarks(this.#record.watermarks);
  }

  get id(): PeerId {
    return this.#record.id;
  }
  /** The name of the node that wrote the disk last. */
  get nodeId(): NodeId | undefined {
    return this.#record.nodeId;
  }
  /** The member that this disk was under another name, until it has settled as a new one. */
  get former(): IdentityRecord['former'] {
    return this.#record.former;
  }
  get runs(): readonly SoloRun[] {
    return this.#record.runs ?? [];
  }
  get founding(): FoundingState | undefined {
    return this.#record.founding;
  }

  get watermarks(): readonly Watermark[] {
    return this.#watermarks.list;
  }

  /** Resolves when it is durable. */
  keep(founding: FoundingState): Promise<void> {
    return this.#write({ founding });
  }

  /** @returns Those that were news. They are durable some time later: a crash only forgets what was learnt last. */
  remember(watermarks: readonly Watermark[]): readonly Watermark[] {
    const news = this.#watermarks.note(watermarks);
    if (news.length > 0) void this.#write({ watermarks: this.watermarks });
    return news;
  }

  /** Returns what is compared with the logs of peers. */
  logOf(group: number, { lastIndex, configuration }: Pick<OwnLog, 'lastIndex' | 'configuration'>): OwnLog {
    const { id, runs } = this;
    return { group, id, lastIndex, configuration, runs, soleSince: this.soleSince(group) };
  }

  /** If this member is the group's sole voter, returns an index from which on it has been. */
  soleSince(group: number): number | undefined {
    return this.#record.sole?.[group]?.since;
  }

  /** Records that this member, as the sole voter, is about to write the entries after `index`. */
  startRun(group: number, index: number): void {
    void this.#write({ runs: withRun(this.runs, { group, id: newId(this.#runtime), index }) });
  }

  /** Takes over the runs that the leader of the group knows. */
  copyRuns(group: number, leaders: readonly SoloRun[]): void {
    const known = this.runs;
    const runs = withRunsOf(known, group, leaders);
    if (runs !== known) void this.#write({ runs });
  }

  /** Records that this member is the group's sole voter at that index and term, or with undefined, that it is not. */
  setSole(group: number, now: LogPosition | undefined): void {
    if (this.#record.sole?.[group]?.term === now?.term) return;
    const { [group]: before, ...others } = this.#record.sole ?? {};
    const own = now && { [group]: { since: before?.since ?? now.index, term: now.term } };
    void this.#write({ sole: { ...others, ...own } });
  }

  /** Gives the disk, with its id, to that node. */
  assignTo(nodeId: NodeId): void {
    if (this.nodeId !== nodeId) void this.#write({ nodeId });
  }

  /** Gives the disk to that node under a new id. @param owner - The node that had the disk before, if it is another one. */
  replace(nodeId: NodeId, owner: NodeId | undefined): void {
    const former = this.former ?? (owner === undefined ? undefined : { id: this.id, nodeId: owner });
    void this.#write({ id: newId(this.#runtime), nodeId, former, sole: undefined });
  }

  /** Goes back to the former name and id. */
  revert(): void {
    void this.#write({ ...this.former, former: undefined });
  }

  /** The cluster counts on who this disk is, so it never goes back to who it was. */
  settle(): void {
    if (this.#record.former !== undefined) void this.#write({ former: undefined });
  }

  /** The disk is that of another member from now on. Resolves when that is durable. */
  async renew(): Promise<PeerId> {
    await this.#write({ id: newId(this.#runtime), sole: undefined });
    return this.id;
  }

  #write(changes: Partial<IdentityRecord>): Promise<void> {
    this.#record = { ...this.#record, ...changes, version: this.#record.version + 1 };
    return new Promise((resolve) => this.#journal.write(writeIdentity(this.#record), resolve));
  }
}

/** Of 52 bits, so that no two disks ever have the same. */
function newId(runtime: Runtime): PeerId {
  const view = new DataView(runtime.randomBytes(8).buffer);
  return 1 + (view.getUint32(0) % 2 ** 20) * 2 ** 32 + view.getUint32(4);
}
