// The owner's side of a shard move: decides which of this node's shards are leaving, and releases them in the
// shard table. A shard leaves if the leader has chosen its next owner, this node is leaving, its epoch is
// stale, or it holds a state that only another node can read. `Ownership` documents the methods.

import type { NodeId, Runtime } from '@actor/core';
import { DelayedMoves } from './delayed-moves.ts';
import type { LeaseHolder } from './lease-holder.ts';
import type { Owner } from './ownership.ts';
import type { Shard, ShardTable } from './shard-table.ts';
import type { StaleEpochs } from './stale-epochs.ts';
import { commandRetryMs, splitIfTooLarge, type TableCommand } from './table-command.ts';
import { UnreadableShards } from './unreadable-shards.ts';

export interface ShardMovesOptions {
  readonly table: ShardTable;
  readonly staleEpochs: StaleEpochs;
  readonly runtime: Runtime;
  readonly nodeId: () => NodeId | undefined;
  /** Returns the lease holder of the current incarnation, or undefined between incarnations. */
  readonly leaseHolder: () => LeaseHolder | undefined;
  /** Proposes a command. Returns undefined if the consensus has not started. */
  readonly propose: (command: TableCommand) => Promise<unknown> | undefined;
  /** Called when `ownerOf` may return something else for a shard of the type, although the table is unchanged. */
  readonly onChanged: (type: string) => void;
}

type ReleasedShard = readonly [type: string, shard: number, epoch: number];

export class ShardMoves {
  readonly #options: ShardMovesOptions;
  readonly #table: ShardTable;
  readonly #staleEpochs: StaleEpochs;
  readonly #unreadableShards: UnreadableShards;
  readonly #delayedMoves = new DelayedMoves();
  /** The released shards that will be sent in the next `release` command. */
  #pendingReleases: ReleasedShard[] = [];

  constructor(options: ShardMovesOptions) {
    this.#options = options;
    this.#table = options.table;
    this.#staleEpochs = options.staleEpochs;
    this.#unreadableShards = new UnreadableShards(options.table, options.runtime, options.onChanged);
  }

  get #hostId(): number | undefined {
    return this.#options.leaseHolder()?.id;
  }

  ownerOf(type: string, number: number): Owner | undefined {
    const shard = this.#table.shards(type)[number];
    const host = shard?.owner === undefined ? undefined : this.#table.hosts.get(shard.owner);
    if (shard === undefined || host === undefined) return undefined;
    const { nodeId, origin } = host;
    // Compare node ids and not host ids. A shard that an earlier incarnation of this node still owns thus
    // counts as local, and its messages wait here until the leader reassigns it.
    if (nodeId !== this.#options.nodeId())
      return { nodeId, origin, epoch: shard.epoch, isHere: false, isLeaving: shard.next !== undefined };
    const { epoch = shard.epoch, isPostponed = false } = this.#delayedMoves.get(type, number, host.id) ?? {};
    const isToMove =
      epoch !== shard.epoch ||
      this.#mustMoveShard(type, number, shard) ||
      this.#staleEpochs.isStale(type, number, epoch);
    const isMoveVoluntary = isToMove && this.#isOwnedAndNotLeaving(shard);
    const isLeaving = isToMove && !(isMoveVoluntary && isPostponed);
    return { nodeId, origin, epoch, announcedEpoch: shard.epoch, isHere: true, isLeaving, isMoveVoluntary };
  }

  /** Returns true if a shard that the table assigns to this node has to move to another host. */
  #mustMoveShard(type: string, number: number, shard: Shard): boolean {
    return (
      shard.next !== undefined ||
      !this.#isOwnedAndNotLeaving(shard) ||
      this.#unreadableShards.isMoveDue(type, number, shard.epoch)
    );
  }

  /** Returns whether this incarnation owns the shard, and is not leaving the cluster. */
  #isOwnedAndNotLeaving({ owner }: Shard): boolean {
    const holder = this.#options.leaseHolder();
    return owner === holder?.id && holder?.isLeaving === false;
  }

  delayMove(type: string, number: number): void {
    const [host, shard] = [this.#hostId, this.#table.shards(type)[number]];
    if (host === undefined || shard?.owner !== host) return;
    const epoch = this.#delayedMoves.get(type, number, host)?.epoch ?? shard.epoch;
    this.#delayedMoves.set(type, number, { host, epoch, isPostponed: false });
  }

  postponeMove(type: string, number: number, isPostponed: boolean): void {
    const move = this.#hostId === undefined ? undefined : this.#delayedMoves.get(type, number, this.#hostId);
    if (move === undefined) return;
    this.#delayedMoves.set(type, number, { ...move, isPostponed });
    this.#options.onChanged(type);
  }

  release(type: string, number: number, epoch: number): boolean {
    const host = this.#hostId;
    const shard = this.#table.shards(type)[number];
    // This incarnation can't release a shard that an earlier incarnation owns.
    if (host === undefined || shard?.owner !== host) return false;
    const wasDelayed = this.#delayedMoves.get(type, number, host)?.epoch === epoch;
    if (wasDelayed) this.#delayedMoves.delete(type, number);
    if (shard.epoch !== epoch) {
      // The shard has a newer epoch than the one that the caller wants to give up, so the shard stays on this
      // node. Notify the listeners in a microtask: the caller is looping over its shards, and a synchronous
      // notification would re-enter that loop.
      if (wasDelayed) this.#options.runtime.microtask(() => this.#options.onChanged(type));
      return false;
    }
    if (this.#staleEpochs.isStale(type, number, epoch) && !this.#mustMoveShard(type, number, shard)) {
      const isOwned = (): boolean =>
        this.#hostId === host && this.#table.shards(type)[number]?.epoch === epoch;
      this.#staleEpochs.raiseEpochInBackground(type, number, epoch, isOwned);
      // The shard needs a higher epoch but no new owner, so it is not released. If it has to move to another
      // node later, the caller calls `release` again.
      return false;
    }
    // A leaving node releases hundreds of shards in one tick, so batch them into one command.
    if (this.#pendingReleases.length === 0) this.#options.runtime.microtask(() => this.#flushReleases(host));
    this.#pendingReleases.push([type, number, epoch]);
    return true;
  }

  reportUnreadableState(
    type: string,
    number: number,
    epoch: number | undefined,
    stateVersion: number,
  ): boolean {
    if (!this.#unreadableShards.add({ type, number, epoch: epoch ?? 0, stateVersion })) return false;
    this.#options.onChanged(type);
    return true;
  }

  /** Marks the shard as leaving, because a store holds the epoch `seen`, which is higher than the shard's `epoch`. */
  reportHigherEpoch(type: string, shard: number, epoch: number, seen: number): void {
    const isCurrent =
      this.#options.leaseHolder()?.isHeld === true && this.#table.shards(type)[shard]?.epoch === epoch;
    if (isCurrent && this.#staleEpochs.recordHigherEpoch(type, shard, epoch, seen))
      this.#options.onChanged(type);
  }

  #flushReleases(host: number): void {
    const shards = this.#pendingReleases;
    this.#pendingReleases = [];
    this.#proposeRelease(host, shards);
  }

  #proposeRelease(host: number, shards: readonly ReleasedShard[]): void {
    this.#options.propose({ do: 'release', host, shards })?.catch((error: unknown) => {
      // If the host was removed from the table, all its shards have been released with it.
      if (this.#hostId !== host) return;
      const halves = splitIfTooLarge(error, shards);
      for (const half of halves ?? []) this.#proposeRelease(host, half);
      if (halves !== undefined) return;
      this.#options.runtime.after(commandRetryMs, () => {
        for (const shard of shards) this.release(...shard);
      });
    });
  }
}
