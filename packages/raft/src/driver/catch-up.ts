// The leader's help for members that are behind the log in memory, in a group whose machine has its own storage.
// The core would send such a member a snapshot. It gets the entries from the log on disk instead, and a
// snapshot first only if it is behind that log too.
import type { Logger, NodeId, Runtime } from '@actor/core';
import type { LogEntry, LogStorage } from '@actor/core/plugin';
import { membersOf } from '../core/configuration.ts';
import { copyRoundMs, CopyWindow } from '../core/copy-window.ts';
import { entryOverheadBytes, sizeOf } from '../core/entry.ts';
import type { AppendReply, InstallSnapshot, Message } from '../core/message.ts';
import type { PeerId } from '../core/peer.ts';
import type { Raft } from '../core/raft.ts';
import type { SnapshotRequest } from '../snapshot/snapshot-file.ts';
import { SnapshotStreams } from '../snapshot/snapshot-streams.ts';
import type { SnapshotStore } from '../snapshot/store.ts';
import type { Compaction } from './compactor.ts';
import { encodeConfiguration, toEntry } from './log-codec.ts';
import type { LogReader, LogRetention } from './log-retention.ts';

export interface CatchUpOptions {
  readonly number: number;
  readonly core: Raft;
  readonly log: LogStorage;
  readonly store: SnapshotStore;
  readonly runtime: Runtime;
  readonly logger: Logger;
  readonly electionTicks: number;
  /** The maximum size of the entries in one message. */
  readonly appendMaxBytes: number;
  readonly nodeOf: (peer: PeerId) => NodeId | undefined;
  /** Queues messages, to be sent together at the end of this event loop turn. */
  readonly post: (messages: readonly Message[]) => void;
  readonly schedule: () => void;
  /** Called on a fatal error, after which the node must stop. */
  readonly onFailure: (error: unknown) => void;
}

interface Follower {
  /** The message that the core wanted to send. */
  readonly install: InstallSnapshot;
  readonly window: CopyWindow;
  /** The index that the follower must acknowledge before it gets more entries. */
  sentIndex: number;
  /** Where the log on disk started when the follower was asked whether it has that entry. */
  probedIndex?: number | undefined;
}

/** For how many election timeouts a silent member still counts as catching up. */
const silentElectionTimeoutsMax = 10;

export class CatchUp {
  readonly #options: CatchUpOptions;
  readonly #retention: LogRetention;
  readonly #streams: SnapshotStreams;
  readonly #followers = new Map<PeerId, Follower>();

  constructor(options: CatchUpOptions, retention: LogRetention, compaction: Pick<Compaction, 'capture'>) {
    const { number: group, core, runtime, logger, store } = options;
    this.#options = options;
    this.#retention = retention;
    this.#streams = new SnapshotStreams({
      runtime,
      logger,
      chunkBytes: store.chunkBytes,
      writtenBytes: () => retention.writtenBytes,
      capture: (indexMin) => {
        if (core.role !== 'leader' || core.appliedIndex < Math.max(indexMin, 1)) return undefined;
        const { index, term, configuration } = core.markAt(core.appliedIndex);
        const key = { group, index, term };
        return { key, configuration: encodeConfiguration(configuration), view: compaction.capture() };
      },
    });
  }

  /** Takes over a follower to which the core wants to send a snapshot. */
  start(install: InstallSnapshot): void {
    const follower = { install, window: new CopyWindow(copyRoundMs), sentIndex: 0 };
    this.#followers.set(install.to, follower);
    this.#sendRound(follower).catch(this.#options.onFailure);
  }

  /** Handles a reply that the core has already processed, and returns whether the follower made progress. */
  onReply({ from, isRejected, index }: AppendReply): boolean {
    const follower = this.#followers.get(from);
    const match = follower && this.#matchOf(follower);
    if (follower === undefined || match === undefined) return false;
    if (isRejected && index === follower.probedIndex) {
      follower.probedIndex = undefined;
      this.#options.post([follower.install]);
      return true;
    }
    if (isRejected || index < match) return false;
    follower.window.onArrived(match, this.#options.runtime.monotonicMs());
    if (match >= follower.sentIndex) this.#sendRound(follower).catch(this.#options.onFailure);
    return true;
  }

  /** Answers a member's request for a part of a snapshot. */
  async serve(request: SnapshotRequest, nodeId: NodeId): Promise<Uint8Array> {
    return this.#listMembers().includes(nodeId) ? this.#streams.serve(request, nodeId) : new Uint8Array(0);
  }

  tick(): void {
    for (const [id, follower] of this.#followers)
      if (this.#matchOf(follower) === undefined) this.#followers.delete(id);
    this.#streams.closeIdle();
    const overtaken = this.#retention.trim(this.#listReaders()).map(({ nodeId }) => nodeId);
    // A snapshot is committed state, so this node goes on serving it after it has lost its leadership.
    this.#streams.keepOnly(this.#listMembers().filter((nodeId) => !overtaken.includes(nodeId)));
  }

  stop(): void {
    this.#followers.clear();
    this.#streams.keepOnly([]);
  }

  #listMembers(): readonly NodeId[] {
    const { core, nodeOf } = this.#options;
    return membersOf(core.configuration).flatMap((id) => nodeOf(id) ?? []);
  }

  /** Returns the follower's match index, or undefined if the core has taken the follower back. */
  #matchOf(follower: Follower): number | undefined {
    const { core } = this.#options;
    const { to, term, session } = follower.install;
    const progress = core.progress(to);
    const isCurrent = this.#followers.get(to) === follower && core.term === term;
    return isCurrent && progress?.session === session && progress.state === 'snapshot'
      ? progress.match
      : undefined;
  }

  async #sendRound(follower: Follower): Promise<void> {
    const { number, core, log, appendMaxBytes, post, schedule } = this.#options;
    const { from, to, term, session } = follower.install;
    const header = { kind: 'append-entries', from, to, term, session } as const;
    const { base } = log.state(number);
    let prevIndex = this.#matchOf(follower);
    if (prevIndex === undefined) return;
    if (prevIndex < base.index) {
      follower.probedIndex = follower.sentIndex = base.index;
      post([
        { ...header, prevIndex: base.index, prevTerm: base.term, entries: [], commit: core.commitIndex },
      ]);
      return;
    }
    follower.sentIndex = Infinity;
    const { window } = follower;
    // Half of a message is for the entries' data, and half for their overhead.
    const dataMaxBytes = Math.min(Math.floor(appendMaxBytes / 2), window.partBytes);
    const entriesMax = Math.ceil(dataMaxBytes / entryOverheadBytes);
    const round: Message[] = [];
    while (!window.isFull && prevIndex < core.appliedIndex) {
      const prevTerm = log.term(number, prevIndex);
      if (prevTerm === undefined) return;
      const last = Math.min(core.appliedIndex, prevIndex + entriesMax);
      const entries = (await this.#read(prevIndex + 1, last, dataMaxBytes))?.map(toEntry);
      if (entries === undefined || this.#matchOf(follower) === undefined) return;
      round.push({ ...header, prevIndex, prevTerm, entries, commit: core.commitIndex });
      prevIndex += entries.length;
      window.onSent(
        prevIndex,
        entries.reduce((bytes, entry) => bytes + sizeOf(entry), 0),
      );
    }
    post(round);
    schedule();
    follower.sentIndex = prevIndex;
  }

  /** Reads entries from disk. Returns undefined if they were dropped meanwhile. */
  async #read(from: number, to: number, maxBytes: number): Promise<readonly LogEntry[] | undefined> {
    const { number, log } = this.#options;
    try {
      return await log.read(number, from, to, maxBytes);
    } catch (error) {
      if (from <= log.state(number).base.index) return undefined;
      throw error;
    }
  }

  /** Lists the members that respond or have received a snapshot. The list is empty unless this node leads. */
  #listReaders(): readonly LogReader[] {
    const { core, nodeOf, electionTicks } = this.#options;
    const readers = new Map<NodeId, LogReader>();
    for (const id of membersOf(core.configuration)) {
      const [nodeId, progress] = [nodeOf(id), core.progress(id)];
      if (nodeId === undefined || progress === undefined) continue;
      const sent = this.#streams.sentTo(nodeId);
      const isSilent = (core.silentTicks(id) ?? Infinity) > silentElectionTimeoutsMax * electionTicks;
      // A node that has rejoined has two member ids for a while, and only the one further ahead is in use.
      const index = Math.max(progress.match, sent?.index ?? 0, readers.get(nodeId)?.index ?? 0);
      if (sent !== undefined || (!isSilent && index > 0))
        readers.set(nodeId, { nodeId, index, snapshotBytes: sent?.bytes ?? 0 });
      if (progress.state === 'replicate' && progress.match >= core.appliedIndex) this.#streams.forget(nodeId);
    }
    return [...readers.values()];
  }
}
