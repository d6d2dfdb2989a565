// This node as a host: it enters the table, keeps its lease, and knows when it has lost it.

import {
  ActorError,
  type Consensus,
  isActorError,
  type Logger,
  type Metadata,
  type Runtime,
  type Timer,
} from '@actor/core';
import { type Channel, type Moment, momentOf, pause } from '@actor/core/plugin';
import type { Agreement } from './agreement.ts';
import { encodeLease, type LeaseMessage } from './lease-message.ts';
import { Lease } from './lease.ts';
import { otherShards } from './observed-ownership.ts';
import type { Entry } from './shard-table.ts';
import type { Kind } from './kind.ts';
import type { Host } from './host.ts';
import { decode, encode, type TableCommand } from './table-command.ts';

export interface TenancyOptions {
  readonly host: Omit<Host, 'id' | 'kinds'>;
  readonly consensus: Consensus;
  readonly channel: Pick<Channel, 'send'>;
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** Read at each use: the cluster may agree on another one. */
  readonly leaseMs: number;
  /** As the table of this node has it. */
  readonly agreement: () => Agreement;
  /** An earlier entry of this process, of which nothing is left. */
  readonly replaces: number | undefined;
  /** What the nodes have agreed on about a kind, as far as this one knows. */
  readonly agreed: (kind: string) => Kind | undefined;
  /** Kinds that this process has told the others of. It belongs to all lives of the node. */
  readonly told: Set<string>;
  /** This node is the leader itself. */
  readonly askSelf: (message: LeaseMessage) => void;
  /** The lease began, lapsed, or belongs to another entry. */
  readonly changed: () => void;
}

/** What the table has heard of this node. */
interface Told {
  readonly kinds: readonly Kind[];
  readonly metadata: Metadata;
  readonly isLeaving: boolean;
}

/** A request for the lease: when it was sent, and by which version of the agreed settings. */
interface Renewal extends Moment {
  readonly leaseMs: number;
  readonly version: number;
}

const renewalsPerLease = 5;
const retryMs = 200;
/**
 * A clock that was set back between two starts makes the earlier life look like the later one. Nothing renews the lease of that, so it is
 * soon taken out; that of another process stays.
 */
const leasesOfAnother = 4;

export class Tenancy {
  readonly #options: TenancyOptions;
  readonly #lease: Lease;
  readonly #over = new AbortController();
  readonly #kinds = new Map<string, Kind>();
  readonly #stateVersions = new Map<string, number>();
  /** Those that have no answer yet. */
  readonly #sent = new Map<number, Renewal>();
  #metadata: Metadata;
  #id: number | undefined;
  #number = 0;
  /**
   * Of the agreed settings when it entered. The leader doesn't reckon with a lease by earlier ones, so such a lease doesn't count. The host
   * still asks: a log that has lost those settings has lost its entry too, and only the answer tells it so.
   */
  #versionMin = 0;
  #isAdopting = false;
  #wasHeld = false;
  #isLeaving = false;
  #renewal: Timer | undefined;
  #lapse: Timer | undefined;
  #entering: Promise<void> | undefined;
  readonly #refused = new Map<string, ActorError>();

  constructor(options: TenancyOptions) {
    this.#options = options;
    this.#metadata = options.host.metadata;
    this.#lease = new Lease(options.runtime, options.leaseMs);
  }

  /** Its entry in the table; undefined while it has none. */
  get id(): number | undefined {
    return this.#id;
  }

  get isHeld(): boolean {
    return this.#lease.isHeld;
  }

  get leftMs(): number {
    return this.#lease.leftMs;
  }

  /** It takes nothing in any more. */
  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /** @throws {@link ActorError} ACTOR_CONFIG_INVALID when the cluster has another number of shards for the kind. */
  async add(kind: Kind, stateVersion = 1): Promise<void> {
    // A program that has never changed its states writes what it always wrote.
    if (stateVersion > 1) this.#stateVersions.set(kind.name, stateVersion);
    this.#refused.delete(kind.name);
    this.#kinds.set(kind.name, kind);
    try {
      await this.#enter();
    } catch (error) {
      this.#kinds.delete(kind.name);
      throw error;
    }
    const refusal = this.#refused.get(kind.name);
    if (refusal !== undefined) throw refusal;
  }

  /** Resolves when the table has this node, be it without any kind. */
  async settle(): Promise<void> {
    if (this.#id === undefined) await this.#enter();
  }

  /** What the table tells of this node has changed. */
  update(metadata: Metadata): void {
    this.#metadata = metadata;
    if (this.#kinds.size > 0) this.#enter().catch((error: unknown) => this.#failed(error));
  }

  answered({ kind, host, number }: LeaseMessage): void {
    const sent = this.#sent.get(number);
    if (sent === undefined || host !== this.#id) return;
    if (kind === 'evicted') {
      this.#options.logger.warn(
        {},
        'the others have taken over the entities of this node; it offers itself again',
      );
      this.#forget();
      this.#enter().catch((error: unknown) => this.#failed(error));
      return;
    }
    for (const older of this.#sent.keys()) if (older <= number) this.#sent.delete(older);
    if (sent.version < this.#versionMin) return;
    // It may have lapsed while the machine slept, when no timer runs.
    this.#note();
    this.#lease.renew(sent);
    this.#note();
    void this.#adopt(host, sent);
  }

  /** Tells the table that no earlier lease counts here any more. What fails is tried again with the next renewal. */
  async #adopt(host: number, { version, leaseMs }: Renewal): Promise<void> {
    const { consensus, agreement, logger } = this.#options;
    if (this.#isAdopting || version !== agreement().version || !agreement().behind.includes(host)) return;
    this.#isAdopting = true;
    try {
      const command = { do: 'adopt', since: 3, host, version } satisfies TableCommand;
      await consensus.propose(encode(command), { timeoutMs: leaseMs });
    } catch (error) {
      logger.debug({ err: error }, 'the others don’t know yet that this node has the agreed settings');
    } finally {
      this.#isAdopting = false;
    }
  }

  /** Without kinds it gets nothing any more. Its lease goes on, so that its entities can finish what they do. */
  handOver(): void {
    this.#isLeaving = true;
    if (this.#id !== undefined) this.#enter().catch((error: unknown) => this.#failed(error));
    this.#options.changed();
  }

  /** Its entities have ended. */
  async leave(): Promise<void> {
    const id = this.#id;
    this.stop();
    if (id !== undefined)
      await this.#options.consensus.propose(encode({ do: 'leave', host: id } satisfies TableCommand));
  }

  stop(): void {
    this.#over.abort(new ActorError('ACTOR_NODE_STOPPED', 'The node has been stopped.'));
    this.#forget();
  }

  #forget(): void {
    this.#id = undefined;
    this.#renewal?.cancel();
    this.#sent.clear();
    this.#lease.drop();
    this.#note();
  }

  #enter(): Promise<void> {
    this.#entering ??= this.#tryToEnter();
    return this.#entering;
  }

  /** Until the table has this node as it is, with each kind that was added meanwhile. */
  async #tryToEnter(): Promise<void> {
    try {
      let told: Told | undefined;
      do told = await this.#tell();
      while (told === undefined || !this.#isUpToDate(told));
    } finally {
      // At once: whoever comes next begins anew.
      this.#entering = undefined;
    }
  }

  #isUpToDate({ kinds, metadata, isLeaving }: Told): boolean {
    if (this.#over.signal.aborted) return true;
    const names = new Set(kinds.map(({ name }) => name));
    const hasKinds = isLeaving || [...this.#kinds.keys()].every((name) => names.has(name));
    return hasKinds && metadata === this.#metadata && isLeaving === this.#isLeaving;
  }

  /** What this program says of a kind counts when it says it first. A change of metadata repeats what all have agreed on since. */
  #toldKinds(): readonly Kind[] {
    const { agreed, told } = this.#options;
    if (this.#isLeaving) return [];
    return [...this.#kinds.values()].map(
      (kind) => (told.has(kind.name) ? agreed(kind.name) : undefined) ?? kind,
    );
  }

  /** Undefined when a kind was refused, and with it all that was told beside it. */
  async #tell(): Promise<Told | undefined> {
    const { consensus, runtime, replaces, leaseMs, told } = this.#options;
    const { signal } = this.#over;
    let triesMax = (leasesOfAnother * leaseMs) / retryMs;
    for (;;) {
      signal.throwIfAborted();
      const isLeaving = this.#isLeaving;
      const kinds = this.#toldKinds();
      const metadata = this.#metadata;
      const versions = this.#stateVersions;
      const stateVersions = versions.size === 0 ? undefined : Object.fromEntries(versions);
      const host = { ...this.#options.host, metadata, stateVersions };
      const command = { do: 'enter', host, kinds, replaces } satisfies TableCommand;
      try {
        const receipt = await consensus.propose(encode(command), { signal, timeoutMs: leaseMs });
        // Nobody speaks for the entry any more when this life has ended meanwhile.
        if (receipt.kind !== 'committed' || signal.aborted) return { kinds, metadata, isLeaving };
        if (!this.#entered(decode<Entry>(receipt.result))) return undefined;
        for (const { name } of kinds) told.add(name);
        return { kinds, metadata, isLeaving };
      } catch (error) {
        // Only answers count: nobody is taken out while the nodes can't agree.
        const isOutlived = isActorError(error, 'ACTOR_NAME_TAKEN') && (triesMax -= 1) > 0;
        if (!isOutlived && (!isActorError(error) || !error.retryable)) throw error;
        await pause(runtime, retryMs, signal);
      }
    }
  }

  /** False when a kind was refused. */
  #entered(entry: Entry): boolean {
    if ('conflict' in entry) {
      const { name, shards } = entry.conflict;
      this.#kinds.delete(name);
      this.#refused.set(name, otherShards(name, shards));
      return false;
    }
    if ('outlivedBy' in entry) {
      const why = `A later life of ${this.#options.host.nodeId} owns what this one could own.`;
      throw new ActorError('ACTOR_NAME_TAKEN', why, { details: { incarnation: entry.outlivedBy } });
    }
    if (entry.host === this.#id) return true;
    this.#id = entry.host;
    this.#versionMin = entry.version ?? 0;
    this.renew();
    this.#options.changed();
    return true;
  }

  /** Asks the leader for the lease, and again in a while. A new leader is asked at once: half of the lease may have gone with the last one. */
  renew(): void {
    const { consensus, runtime, leaseMs, channel, host, askSelf, agreement } = this.#options;
    const { version } = agreement();
    const leader = consensus.leader();
    if (this.#id === undefined || this.#over.signal.aborted) return;
    this.#renewal?.cancel();
    this.#renewal = runtime.after(Math.min(leaseMs, this.#lease.lengthMs) / renewalsPerLease, () =>
      this.renew(),
    );
    if (leader === undefined) return;
    this.#number += 1;
    this.#sent.set(this.#number, { ...momentOf(runtime), leaseMs, version });
    this.#sent.delete(this.#number - 2 * renewalsPerLease);
    const message = { kind: 'renew', host: this.#id, number: this.#number } as const;
    if (leader === host.nodeId) askSelf(message);
    else channel.send(leader, encodeLease(message));
  }

  /** Tells when the lease begins and when it lapses. */
  #note(): void {
    const { runtime, changed } = this.#options;
    this.#lapse?.cancel();
    const { leftMs } = this.#lease;
    if (leftMs > 0) this.#lapse = runtime.after(leftMs, () => this.#note());
    if (this.#wasHeld === leftMs > 0) return;
    this.#wasHeld = leftMs > 0;
    changed();
  }

  #failed(error: unknown): void {
    if (!this.#over.signal.aborted)
      this.#options.logger.error({ err: error }, 'this node can’t run entities');
  }
}
