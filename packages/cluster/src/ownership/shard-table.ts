// Which node owns which shard, and holds which lock: the state machine of the cluster's control group, the same on every node.
// Commands that only the leader may give carry its term, and do nothing when they are committed in another one.

import { ActorError, type LogPlace, type Metadata, type NodeId, type StateMachine } from '@actor/core';
import { type Agreement, amended, caughtUp, noAgreement } from './agreement.ts';
import { type Host, stateVersionOf } from './host.ts';
import type { ChangedKinds, Kind } from './kind.ts';
import { type LockEvents, LockQueues } from './lock-queues.ts';
import {
  dropNamesVersion,
  encode,
  type LaterCommand,
  type Move,
  readCommand,
  readValue,
  type TableCommand,
  tableVersion,
  valueVersion,
} from './table-command.ts';
import { readSnapshot, type TableSnapshot } from './table-snapshot.ts';

export interface Shard {
  /** Counts the ownerships of the shard; 0 before the first. */
  readonly epoch: number;
  /** The host that owns it. */
  readonly owner: number | undefined;
  /** The host that gets it as soon as the owner has let it go. */
  readonly next: number | undefined;
}

/** What came of an `enter`. */
export type Entry =
  /** `version`: that of the agreed settings, where there are any. */
  | { readonly host: number; readonly version?: number }
  /** The cluster has another agreement on that kind. */
  | { readonly conflict: Kind }
  /** A later life of the node is there. */
  | { readonly outlivedBy: number };

/** What came of a `lock`: the claim is in the queue, or too many are. */
export type Queueing = 'queued' | 'full';

/**
 * The result of an `amend`, `upgrade`, `enable-value` or `drop-names` command: either its log index, which is the version of the settings,
 * or the nodes whose release doesn't know the command.
 */
export type Amending = { readonly version: number } | { readonly outdated: readonly NodeId[] };

/**
 * - `new`: no host of a release without rows has entered. Nodes may differ in this, after a snapshot of such a release: no command depends on it.
 * - `mixed`: one has, and may come back.
 * - `upgraded`: none can follow the log any more.
 */
export type Era = 'new' | 'mixed' | 'upgraded';

/** The version of the table that came with rows. */
export const rowsVersion = 4;

const free: Shard = { epoch: 0, owner: undefined, next: undefined };

export class ShardTable implements StateMachine {
  readonly locks: LockQueues;
  readonly #changed: (kinds: ChangedKinds) => void;
  /** Since `changed` was called. */
  #touched: Set<string> | undefined = new Set();
  #hosts = new Map<number, Host>();
  #kinds = new Map<string, Kind>();
  #shards = new Map<string, Shard[]>();
  /** Of the entry that is being applied: see `LogPlace`. */
  #floor = 0;
  /** Stores have seen all epochs below it, in an earlier log. */
  #epochMin = 0;
  #agreement = noAgreement;
  #era: Era = 'new';
  #value: Uint8Array | undefined;
  #dropsNames = false;

  /**
   * @param changed - called after each command about hosts and shards, and after a snapshot
   */
  constructor(changed: (kinds: ChangedKinds) => void, lockEvents: LockEvents = { passed() {}, queued() {} }) {
    this.#changed = changed;
    this.locks = new LockQueues(lockEvents);
  }

  get hosts(): ReadonlyMap<number, Host> {
    return this.#hosts;
  }

  get kinds(): ReadonlyMap<string, Kind> {
    return this.#kinds;
  }

  get agreement(): Agreement {
    return this.#agreement;
  }

  /** Every new owner gets at least this epoch. */
  get epochMin(): number {
    return this.#epochMin;
  }

  get era(): Era {
    return this.#era;
  }

  /** The value that the application proposed last. It is undefined until values are enabled. */
  get value(): Uint8Array | undefined {
    return this.#value;
  }

  /** Whether the releases whose replicated states keep the ids of deleted entities are excluded. */
  get dropsNames(): boolean {
    return this.#dropsNames;
  }

  shards(kind: string): readonly Shard[] {
    return this.#shards.get(kind) ?? [];
  }

  /**
   * What is no command does nothing, on every version alike; and so does a command that not all hosts know.
   * @throws {@link ActorError} ACTOR_PROTOCOL_MISMATCH when all hosts know it, and this node does not: it was away while they
   * were renewed, and would have another table than they have.
   */
  apply(entry: Uint8Array, at: LogPlace): Uint8Array {
    this.#begin(at);
    const value = readValue(entry);
    if (value !== undefined && this.#value !== undefined) {
      this.#value = new Uint8Array(value);
      return new Uint8Array();
    }
    const command = readCommand(entry);
    const result = command && this.#do(command, at);
    // Who owns what is worked out anew then, which is not for each lock.
    if (command !== undefined && command.do !== 'lock' && command.do !== 'unlock') this.#tell();
    return encode(result ?? null);
  }

  /** Returns the application's value, not a copy of it. The cluster itself reads only to confirm that its table is up to date. */
  query(): Uint8Array {
    return this.#value ?? new Uint8Array();
  }

  snapshot(): AsyncIterable<Uint8Array> {
    const bytes = this.#encoded();
    return (async function* () {
      yield bytes;
    })();
  }

  /** @throws {@link ActorError} ACTOR_STORAGE_CORRUPT; ACTOR_PROTOCOL_MISMATCH for one of a later version. */
  async restore(chunks: AsyncIterable<Uint8Array>): Promise<void> {
    const parts: Uint8Array[] = [];
    for await (const chunk of chunks) parts.push(new Uint8Array(chunk));
    const {
      since,
      hosts,
      kinds,
      locks,
      isNew,
      isUpgraded = since === rowsVersion,
      value,
      dropsNames,
      epochMin = 0,
      agreement = noAgreement,
    } = readSnapshot(Buffer.concat(parts));
    demandVersion(since);
    this.#hosts = new Map(hosts.map((host) => [host.id, host]));
    this.#kinds = new Map(kinds.map(([kind]) => [kind.name, kind]));
    this.#shards = new Map(
      kinds.map(([{ name }, shards]) => [
        name,
        shards.map(([epoch, owner, next]) => ({
          epoch: epoch ?? 0,
          owner: owner ?? undefined,
          next: next ?? undefined,
        })),
      ]),
    );
    this.locks.restore(locks);
    this.#epochMin = epochMin;
    this.#agreement = agreement;
    this.#era = isUpgraded ? 'upgraded' : isNew === true ? 'new' : 'mixed';
    this.#value = value === undefined ? undefined : Buffer.from(value, 'base64');
    this.#dropsNames = dropsNames === true;
    this.#touched = undefined;
    this.#tell();
  }

  #tell(): void {
    const kinds = this.#touched;
    this.#touched = new Set();
    this.#changed(kinds);
  }

  /** Where the log has lost entries, nobody owns anything any more by what it said before: whoever is there enters anew. */
  #begin({ index, floor = 0 }: LogPlace): void {
    this.#floor = floor;
    for (const id of this.#hosts.keys()) if (id < floor) this.#drop(id, index);
  }

  #do(
    command: TableCommand | LaterCommand,
    { index, term }: LogPlace,
  ): Entry | Queueing | Amending | undefined {
    switch (command.do) {
      case 'later':
        if (this.#isKnownByAll(command.since)) demandVersion(command.since);
        return undefined;
      case 'surpass':
        if (this.#isKnownByAll(command.since)) this.#surpass(command);
        return undefined;
      case 'amend':
      case 'upgrade':
      case 'enable-value':
      case 'drop-names':
        return this.#amend(command, index);
      case 'adopt':
        if (command.version === this.#agreement.version)
          this.#agreement = caughtUp(this.#agreement, command.host);
        return undefined;
      case 'enter':
        return this.#enter(command, index);
      case 'leave':
        this.#drop(command.host, index);
        return undefined;
      case 'evict':
        if (command.term === term) this.#drop(command.host, index);
        return undefined;
      case 'release':
        for (const [kind, shard, epoch] of command.shards) this.#release(kind, shard, epoch, command.host);
        return undefined;
      case 'assign':
        if (command.term === term) for (const move of command.moves) this.#assign(move);
        return undefined;
      case 'lock':
        // Nobody would ever take the claim of a host back that is gone.
        if (!this.#hosts.has(command.host)) return undefined;
        return this.locks.add(command.name, command, index) ? 'queued' : 'full';
      case 'unlock':
        this.locks.remove(command.name, command, index);
        return undefined;
    }
  }

  #isKnownByAll(version: number): boolean {
    return [...this.#hosts.values()].every(({ knows }) => knows >= version);
  }

  #amend(
    command: TableCommand & { readonly do: 'amend' | 'upgrade' | 'enable-value' | 'drop-names' },
    index: number,
  ): Amending {
    const outdated = [...this.#hosts.values()].filter(({ knows }) => knows < command.since);
    if (outdated.length > 0) return { outdated: outdated.map(({ nodeId }) => nodeId) };
    if (command.do === 'upgrade') this.#era = 'upgraded';
    else if (command.do === 'enable-value') this.#value ??= new Uint8Array();
    else if (command.do === 'drop-names') this.#dropsNames = true;
    else this.#agreement = amended(this.#agreement, command, index, [...this.#hosts.keys()]);
    return { version: index };
  }

  #surpass({ kind, shard: number, epoch, seen }: TableCommand & { readonly do: 'surpass' }): void {
    const shard = this.#shards.get(kind)?.[number];
    // A later owner by this log may have been there before.
    if (shard?.epoch !== epoch || shard.owner === undefined || seen < epoch) return;
    this.#epochMin = Math.max(this.#epochMin, seen + 1);
    this.#set(kind, number, { ...this.#owned(shard, shard.owner), next: shard.next });
  }

  #enter({ host, kinds, replaces }: TableCommand & { readonly do: 'enter' }, index: number): Entry {
    for (const { name, shards } of kinds) {
      const known = this.#kinds.get(name);
      if (known !== undefined && known.shards !== shards) return { conflict: known };
    }
    const lives = [...this.#hosts.values()].filter(({ nodeId }) => nodeId === host.nodeId);
    const later = lives.find(({ incarnation }) => incarnation > host.incarnation);
    if (later !== undefined) return { outlivedBy: later.incarnation };
    const known = lives.find(({ incarnation }) => incarnation === host.incarnation);
    const id = known?.id ?? index;
    if (replaces !== undefined && replaces !== id) this.#drop(replaces, index);
    for (const kind of kinds) {
      const before = this.#kinds.get(kind.name);
      if (before === undefined || before.group !== kind.group || !isSame(before.where, kind.where))
        this.#touched?.add(kind.name);
      if (before === undefined)
        this.#shards.set(
          kind.name,
          Array.from({ length: kind.shards }, () => free),
        );
      this.#kinds.set(kind.name, kind);
    }
    if (host.knows < rowsVersion && this.#era === 'new') this.#era = 'mixed';
    const entered = { ...host, id, kinds: kinds.map(({ name }) => name) };
    this.#hosts.set(id, entered);
    this.#touchHost(known, entered);
    const { version } = this.#agreement;
    return version === 0 ? { host: id } : { host: id, version };
  }

  /** A host enters again with each kind that its program adds, which means nothing for the kinds that it had. */
  #touchHost(before: Host | undefined, host: Host): void {
    if (before?.appVersion !== host.appVersion || !isSame(before.metadata, host.metadata)) {
      this.#touched = undefined;
      return;
    }
    for (const [at, kind] of before.kinds.entries()) if (host.kinds[at] !== kind) this.#touched?.add(kind);
    for (const [at, kind] of host.kinds.entries())
      if (before.kinds[at] !== kind || stateVersionOf(before, kind) !== stateVersionOf(host, kind))
        this.#touched?.add(kind);
  }

  #assign([kind, number, epoch, to]: Move): void {
    const shard = this.#shards.get(kind)?.[number];
    if (shard?.epoch !== epoch || !this.#hosts.has(to)) return;
    this.#set(kind, number, shard.owner === undefined ? this.#owned(shard, to) : { ...shard, next: to });
  }

  #release(kind: string, number: number, epoch: number, host: number): void {
    const shard = this.#shards.get(kind)?.[number];
    if (shard?.epoch !== epoch || shard.owner !== host) return;
    this.#set(kind, number, this.#without(shard));
  }

  #drop(host: number, index: number): void {
    if (!this.#hosts.delete(host)) return;
    this.#touched = undefined;
    this.#agreement = caughtUp(this.#agreement, host);
    this.locks.drop(host, index);
    for (const [kind, shards] of this.#shards)
      for (const [number, shard] of shards.entries()) {
        // The owner may have let it go already, with a word that is still on its way. As one of an earlier epoch, that means nothing.
        if (shard.next === host && shard.owner !== undefined)
          this.#set(kind, number, this.#owned(shard, shard.owner));
        else if (shard.owner === host) this.#set(kind, number, this.#without(shard));
      }
  }

  /** What becomes of a shard that its owner has no more. */
  #without(shard: Shard): Shard {
    const { next } = shard;
    const isExpected = next !== undefined && this.#hosts.has(next);
    return isExpected ? this.#owned(shard, next) : { ...shard, owner: undefined, next: undefined };
  }

  #owned({ epoch }: Shard, owner: number): Shard {
    return { epoch: Math.max(epoch + 1, this.#floor, this.#epochMin), owner, next: undefined };
  }

  #set(kind: string, number: number, shard: Shard): void {
    const shards = this.#shards.get(kind);
    if (shards !== undefined) shards[number] = shard;
    this.#touched?.add(kind);
  }

  #encoded(): Uint8Array {
    const kinds = [...this.#kinds.values()].map(
      (kind) =>
        [
          kind,
          this.shards(kind.name).map(({ epoch, owner, next }) => [epoch, owner ?? null, next ?? null]),
        ] as const,
    );
    const [hosts, locks] = [[...this.#hosts.values()], this.locks.written()];
    const snapshot: TableSnapshot = {
      since: 1,
      hosts,
      kinds,
      locks,
      ...(this.#era === 'new' && { isNew: true }),
    };
    const [epochMin, agreement] = [this.#epochMin, this.#agreement];
    const value = this.#value && Buffer.from(this.#value).toString('base64');
    const full = { ...snapshot, epochMin, agreement, isUpgraded: this.#era === 'upgraded', value };
    if (this.#dropsNames) return encode({ ...full, since: dropNamesVersion, dropsNames: true });
    if (value !== undefined) return encode({ ...full, since: valueVersion });
    if (this.#era === 'upgraded') return encode({ ...snapshot, since: rowsVersion, epochMin, agreement });
    if (agreement.version > 0) return encode({ ...snapshot, since: 3, epochMin, agreement });
    return encode(epochMin === 0 ? snapshot : { ...snapshot, since: 2, epochMin });
  }
}

/** The same fields in another order count as a change, which costs only a look. */
const isSame = (one: Metadata, other: Metadata): boolean => JSON.stringify(one) === JSON.stringify(other);

function demandVersion(since: number): void {
  if (since <= tableVersion) return;
  const why = `The cluster has gone on to version ${since} of its shard table, and this node knows ${tableVersion}: renew its program.`;
  throw new ActorError('ACTOR_PROTOCOL_MISMATCH', why, { details: { since, knows: tableVersion } });
}
