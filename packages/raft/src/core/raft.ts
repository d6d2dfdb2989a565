// The Raft state machine for one member of one group. The driver feeds it with `step`, `tick` and proposals,
// takes the work to do from `ready`, and reports completion with `persisted` and `applied`, in any
// interleaving. All methods are synchronous.
import { assert } from '@actor/core/plugin';
import type { Accepted, Proposed, Refusal, RefusalReason } from './results.ts';
import { Campaign } from './campaign.ts';
import { isJoint, isVoter, membersOf, type Configuration } from './configuration.ts';
import { changed, leaveJoint, restore, type MembersProposal } from './confchange.ts';
import { entryOverheadBytes, type Entry, type SnapshotMark } from './entry.ts';
import { nobody, type PeerId } from './peer.ts';
import { ElectionTimer } from './election-timer.ts';
import {
  createAcceptedResult,
  hasNewEntriesOrCommit,
  commitFromHeartbeat,
  commitFromReadReply,
  appendFromLeader,
  restoreFromSnapshot,
  type AppendResult,
} from './follower.ts';
import { type CoreParts, ReadyTracker } from './ready-tracker.ts';
import { Leadership } from './leadership.ts';
import { Log } from './log.ts';
import {
  isHypothetical,
  isLeaders,
  type Heartbeat,
  type Message,
  type RequestVote,
  type VoteReply,
} from './message.ts';
import { SendQueue } from './send-queue.ts';
import type { ProgressView } from './progress.ts';
import type { Batch, Role, SoftState } from './ready.ts';
import { LocalReads } from './reads.ts';
import { resolveSettings, type RaftOptions, type Settings } from './settings.ts';
import { WriteTracker } from './write-tracker.ts';

/**
 * One member of a Raft group, as a state machine without I/O or a clock. Use it to write a custom driver.
 *
 * @example
 * const snapshot = { index: 0, term: 0, configuration: configuration([1, 2, 3]) };
 * const raft = new Raft({ id: 1, random: Math.random, snapshot });
 * raft.tick();
 * const batch = raft.ready(); // The messages to send, and the entries to persist and apply.
 */
export class Raft {
  #settings: Settings;
  readonly #log: Log;
  readonly #writeTracker: WriteTracker;
  readonly #sendQueue = new SendQueue();
  readonly #localReads: LocalReads;
  readonly #readyTracker: ReadyTracker;
  readonly #electionTimer: ElectionTimer;
  #term: number;
  #votedFor: PeerId;
  #leader: PeerId = nobody;
  /** The last term in which this node heard from a leader, and that leader's latest heartbeat round. */
  #lastLeaderContact = { term: 0, round: 0 };
  #currentCampaign: Campaign | undefined;
  #leadership: Leadership | undefined;
  #lastIndexLostOnDisk: number;
  #lastReportedSoftState: SoftState | undefined;

  /**
   * Creates a member from its options and persisted state.
   * @throws {@link ActorError} `ACTOR_CONFIG_INVALID` if an option is invalid or the snapshot's configuration
   * is inconsistent.
   */
  constructor(options: RaftOptions) {
    this.#settings = resolveSettings(options);
    const snapshot = { ...options.snapshot, configuration: restore(options.snapshot.configuration) };
    const { term = 0, vote = nobody, commit = 0 } = options.hardState ?? {};
    const entries = options.entries ?? [];
    this.#lastIndexLostOnDisk = options.damagedThrough ?? 0;
    // A damaged log may end before the stored commit index.
    const known = this.isDamaged ? Math.min(commit, snapshot.index + entries.length) : commit;
    this.#log = new Log(snapshot, entries, known);
    assert(term >= this.#log.lastTerm, 'the current term must not be lower than the last term in the log');
    this.#term = term;
    this.#votedFor = vote;
    this.#writeTracker = new WriteTracker(this.#log.last, term);
    const applied = options.applied ?? snapshot.index;
    assert(
      applied >= snapshot.index && applied <= this.#log.commit,
      'the applied index must be between the snapshot index and the commit index',
    );
    this.#readyTracker = new ReadyTracker(this.#parts, { term, vote }, applied);
    this.#electionTimer = new ElectionTimer(this.#settings);
    this.#localReads = new LocalReads(this.#settings.readsMax);
  }

  get id(): PeerId {
    return this.#settings.id;
  }
  get term(): number {
    return this.#term;
  }
  get leader(): PeerId {
    return this.#leader;
  }
  get role(): Role {
    if (this.#leadership !== undefined) return 'leader';
    if (this.#currentCampaign === undefined) return 'follower';
    return this.#currentCampaign.isPreVote ? 'pre-candidate' : 'candidate';
  }
  /** The target of the leadership transfer in progress, or `nobody`. */
  get transferee(): PeerId {
    return this.#leadership?.transferee ?? nobody;
  }
  /** The active configuration: the last one in the log, whether committed or not. */
  get configuration(): Configuration {
    return this.#log.configuration;
  }
  /** The last configuration that is known to be committed. */
  get committedConfiguration(): Configuration {
    return this.#log.committedConfiguration;
  }
  get commitIndex(): number {
    return this.#log.commit;
  }
  get lastIndex(): number {
    return this.#log.last;
  }
  /**
   * The highest index in this node's log that is known to be committed. It includes confirmed read indexes, because a
   * follower that acknowledges no entries stops receiving the commit index, but still gets its reads confirmed.
   */
  get knownCommitIndex(): number {
    return Math.max(this.#log.commit, Math.min(this.#localReads.awaitedIndex, this.#log.last));
  }
  /** Whether this node leads with a slow disk, and those of a quorum are about as slow. It should then keep leading. */
  get areAllDisksSlow(): boolean {
    return this.#leadership?.areAllDisksSlow === true;
  }
  /** The number of ticks for which writes have been in flight without any of them completing. */
  get writeWaitTicks(): number {
    return this.#writeTracker.stalledTicks;
  }
  /** The highest log index that is durable on this node. */
  get durableIndex(): number {
    return this.#writeTracker.durable;
  }
  get appliedIndex(): number {
    return this.#readyTracker.applied;
  }
  /** The memory that the entries in the log use, in bytes. */
  get heldBytes(): number {
    return this.#log.heldBytes;
  }
  /** Whether the state machine has yet to be restored from a snapshot. Until then, this node doesn't campaign. */
  get isRestoring(): boolean {
    return this.#readyTracker.applied < this.#log.base || !this.#readyTracker.hasState;
  }
  /** Whether `stateLost` was called, and no snapshot has arrived since. */
  get needsSnapshot(): boolean {
    return this.#readyTracker.needsSnapshot;
  }
  /** Whether this node lost entries that it may have acknowledged, and has not recovered them yet. */
  get isDamaged(): boolean {
    return this.#lastIndexLostOnDisk > 0;
  }

  /**
   * Returns the entry at `index`, committed or not, or `undefined` if it is beyond the log or was compacted.
   */
  entryAt(index: number): Entry | undefined {
    return this.#log.entryAt(index);
  }

  /** Returns a follower's replication progress, or `undefined` if this node is not the leader. */
  progress(id: PeerId): ProgressView | undefined {
    return this.#leadership?.getFollowerProgress(id);
  }

  /**
   * Returns the ticks since the leader last heard from a follower, or `undefined` if this node is not the
   * leader. A follower with a stalled disk counts as silent.
   */
  silentTicks(id: PeerId): number | undefined {
    return this.#leadership?.silentTicks(id);
  }

  /**
   * Advances the logical clock by `ticks`. The driver must not tick faster than real time. It should first
   * deliver the messages that have already arrived, to avoid needless elections.
   */
  tick(ticks = 1): void {
    assert(Number.isSafeInteger(ticks) && ticks >= 0, 'ticks must be a non-negative integer');
    for (let n = 0; n < ticks; n++) this.#tickOnce();
  }

  /** Processes a message from a peer. Messages may be delayed, duplicated or reordered. */
  step(message: Message): void {
    assert(message.to === this.id, `a message for peer ${message.to} was delivered to peer ${this.id}`);
    assert(Number.isSafeInteger(message.term), 'the term of a message must be an integer');
    if (message.kind === 'request-vote' && this.#shouldIgnoreVoteRequest(message)) return;
    if (message.term > this.#term) {
      if (!isHypothetical(message))
        this.#becomeFollower(message.term, isLeaders(message) ? message.from : nobody);
    } else if (message.term < this.#term) {
      this.#replyToStaleTerm(message);
      return;
    }
    this.#dispatchMessage(message);
  }

  /**
   * Appends commands to the leader's log, either all or none. An accepted command may still be lost if the
   * leader changes before it commits.
   */
  propose(data: readonly Uint8Array[]): Proposed | Refusal {
    const leadership = this.#leadership;
    if (leadership === undefined) return this.#createRefusal('not-leader');
    if (leadership.transferee !== nobody) return this.#createRefusal('transferring');
    const bytes = data.reduce((sum, command) => sum + entryOverheadBytes + command.byteLength, 0);
    const uncommittedBytes = leadership.uncommittedBytes;
    // Apply the `uncommittedMaxBytes` limit only if some entries are uncommitted. Otherwise a single proposal
    // that is larger than the limit could never be accepted.
    if (uncommittedBytes > 0 && uncommittedBytes + bytes > this.#settings.uncommittedMaxBytes)
      return this.#createRefusal('full');
    const firstIndex = this.#log.last + 1;
    for (const command of data)
      leadership.append({ kind: 'command', index: this.#log.last + 1, term: this.#term, data: command });
    return { isAccepted: true, term: this.#term, firstIndex, lastIndex: this.#log.last };
  }

  /**
   * Appends a membership change, which takes effect immediately.
   * @throws {@link ActorError} `ACTOR_CONFIG_INVALID` if the change is not valid for the active
   * configuration.
   */
  proposeConfig(proposal: MembersProposal): Proposed | Refusal {
    const leadership = this.#leadership;
    if (leadership === undefined) return this.#createRefusal('not-leader');
    if (leadership.transferee !== nobody) return this.#createRefusal('transferring');
    // A new leader must commit an entry of its own term before it changes the membership. Otherwise its
    // change and an uncommitted change of the previous leader could have quorums that don't overlap.
    if (!leadership.hasCommittedInTerm) return this.#createRefusal('too-early');
    if (this.#log.configIndex > this.#log.commit) return this.#createRefusal('in-flight');
    return this.#appendConfig(leadership, changed(this.configuration, proposal));
  }

  /**
   * Requests an index at which a read is linearizable (ReadIndex). The result appears in a batch once that
   * index is applied. With `reliesOnLease`, a leader that holds a valid lease skips the heartbeat round.
   * @param id - An id that this node has never used for another read, even before a restart. Otherwise a
   * delayed request or reply could confirm a stale index.
   */
  readIndex(id: number, reliesOnLease: boolean = this.#settings.lease): Accepted | Refusal {
    assert(Number.isSafeInteger(id), 'the id of a read must be an integer');
    if (this.#localReads.has(id)) return this.#createRefusal('duplicate');
    if (this.#leader === nobody) return this.#createRefusal('not-leader');
    if (this.#localReads.isFull) return this.#createRefusal('full');
    const leadership = this.#leadership;
    if (leadership === undefined) {
      const { electionTicks } = this.#settings;
      this.#localReads.add(id, electionTicks);
      this.#sendQueue.send({ kind: 'read-request', from: this.id, to: this.#leader, term: this.#term, id });
    } else if (reliesOnLease && leadership.hasCommittedInTerm && leadership.hasLease) {
      this.#localReads.add(id, Number.MAX_SAFE_INTEGER);
      this.#localReads.confirm(id, this.#log.commit);
    } else {
      if (!leadership.enqueueOwnRead(id)) return this.#createRefusal('full');
      // The read needs no timeout, because a leader that loses its quorum steps down and drops it.
      this.#localReads.add(id, Number.MAX_SAFE_INTEGER);
    }
    return { isAccepted: true };
  }

  /**
   * Starts a leadership transfer. Proposals are refused meanwhile. If the transfer doesn't complete within an
   * election timeout, this node continues as the leader.
   */
  transfer(to: PeerId): Accepted | Refusal {
    if (this.#leadership === undefined) return this.#createRefusal('not-leader');
    if (to === this.id || !isVoter(this.configuration, to)) return this.#createRefusal('not-eligible');
    this.#leadership.transfer(to);
    return { isAccepted: true };
  }

  /**
   * Starts an election as if the election timeout had elapsed. Does nothing while this node must honor a
   * leader's lease.
   */
  campaign(): void {
    if (this.#canCampaign() && !this.#electionTimer.isLeaderLeaseActive) this.#startPreVote();
  }

  /**
   * Changes this node's member id and keeps its log. The new member is not bound by the votes and
   * acknowledgements of the old one.
   */
  rename(id: PeerId): void {
    this.#settings = { ...this.#settings, id };
    this.#becomeFollower(this.#term, nobody);
  }

  /**
   * Invalidates the leader lease, so that reads need a new heartbeat round. Call it when the clock is
   * unreliable, such as after a process pause.
   */
  voidLease(): void {
    this.#leadership?.voidLease();
  }

  /** Changes the limit on uncommitted bytes for future proposals. */
  limit(uncommittedMaxBytes: number): void {
    this.#settings = { ...this.#settings, uncommittedMaxBytes };
  }

  /** Reports that the write in flight has failed and will be retried, so that it doesn't count as merely slow. */
  writeFailed(): void {
    this.#writeTracker.isFailing = this.#writeTracker.inFlightWriteCount > 0;
  }

  /**
   * Reports whether a snapshot transfer succeeded or failed. The driver must call this for every
   * `install-snapshot` message that it sends.
   */
  snapshotReported(id: PeerId, isInstalled: boolean): void {
    this.#leadership?.getFollowerProgress(id)?.snapshotReported(isInstalled);
  }

  /** Returns the metadata to store with a snapshot of the state at `index`. */
  markAt(index: number): SnapshotMark {
    assert(
      index <= this.#readyTracker.applied,
      `snapshot index ${index} must not be above the applied index`,
    );
    return this.#log.snapshotMarkAt(index);
  }

  /**
   * Compacts the log once the snapshot described by `mark` is durable.
   * @param keepEntries - The number of entries before the snapshot to retain for slow followers.
   * @returns False if the log already has this snapshot or a newer one.
   */
  compact(mark: SnapshotMark, keepEntries: number): boolean {
    if (mark.index <= this.#log.snapshot.index) return false;
    this.#log.compact(mark, Math.max(mark.index - keepEntries, this.#log.base));
    return true;
  }

  /**
   * Sends the commit index to followers now. Without this call, they receive it with the next append or
   * heartbeat.
   */
  announce(): void {
    this.#leadership?.broadcastCommit();
  }

  /**
   * Returns the pending work, or `undefined` if there is none. The driver may take the next batch before it
   * has finished this one.
   */
  ready(): Batch | undefined {
    this.#leadership?.flush();
    const persist = this.#readyTracker.takeChangesToPersist({ term: this.#term, vote: this.#votedFor });
    const apply = this.#readyTracker.takeEntriesToApply();
    const send = this.#sendQueue.takeImmediate();
    const reads = this.#localReads.take(this.#readyTracker.applied);
    const softState = this.#takeSoftState();
    const isEmpty = persist === undefined && apply === undefined && softState === undefined;
    if (isEmpty && send.length === 0 && reads.length === 0) return undefined;
    return { send, persist, apply, reads, softState };
  }

  /** Reports that write `seq` and all earlier writes are durable. `term` is the term of that write. */
  persisted(seq: number, term: number): void {
    if (!this.#writeTracker.complete(seq, term, this.#term)) return;
    if (this.#currentCampaign?.isPreVote === false) this.#onVote(this.id, true);
    this.#maybeCommit();
    this.#clearDamagedFlagIfRecovered();
  }

  /** Reports that the state machine has applied all entries up to `index`. */
  applied(index: number): void {
    this.#readyTracker.reportApplied(index);
  }

  /**
   * Reports, before the first batch, that the state machine has lost its state. The log is intact, so this node
   * still votes and stores entries. It applies nothing until the driver has fetched a snapshot that is at least
   * as recent as the log's own, and has passed it in an `install-snapshot` message.
   */
  stateLost(): void {
    this.#readyTracker.reportStateLost();
  }

  get #parts(): CoreParts {
    return {
      settings: this.#settings,
      log: this.#log,
      writes: this.#writeTracker,
      sendQueue: this.#sendQueue,
    };
  }

  #tickOnce(): void {
    this.#electionTimer.tick();
    this.#writeTracker.tick();
    this.#localReads.tick();
    const leadership = this.#leadership;
    if (leadership !== undefined) {
      leadership.tick();
      // Step down if the disk is stalled or the quorum is lost. Such a leader can't apply anything, and its
      // heartbeats would prevent the election of a new one. Followers that are ahead of its disk take over at once.
      const isStalled = this.#isDiskStalled() && !leadership.areAllDisksSlow;
      if (isStalled && this.#log.commit > this.durableIndex) this.#stepDownAndTransfer(leadership);
      else if ((isStalled && this.#writeTracker.isFailing) || !leadership.hasQuorum)
        this.#becomeFollower(this.#term, nobody);
    } else if (this.#electionTimer.hasExpired) {
      if (this.#canCampaign() && !this.#isDiskStalled()) this.#startPreVote();
      else this.#setLeader(nobody);
    } else if (this.#currentCampaign !== undefined && this.#electionTimer.isHeartbeatTick) {
      // Resend the vote requests. A request may have been lost, or ignored by a voter that had recently heard
      // from the old leader (Raft §5.5).
      this.#requestVotes(this.#currentCampaign);
    }
  }

  #isDiskStalled(): boolean {
    return this.#writeTracker.stalledTicks >= this.#settings.electionTicks;
  }

  /**
   * Returns whether this node may start an election. Normally only voters may. The exception is a node whose
   * log has an uncommitted entry that removes or demotes it. If no other node has that entry, this node has
   * the longest log and may be the only one that can win. Its own vote then doesn't count (Ongaro's thesis
   * §4.2.2).
   */
  #canCampaign(): boolean {
    if (this.#leadership !== undefined || this.isDamaged || this.isRestoring) return false;
    return isVoter(this.configuration, this.id) || isVoter(this.#log.committedConfiguration, this.id);
  }

  /**
   * Returns whether to ignore a vote request because this node recently heard from a leader that did not ask
   * for the election (thesis §4.2.3, §9.6).
   */
  #shouldIgnoreVoteRequest({ term, isTransfer }: RequestVote): boolean {
    if (isTransfer || term < this.#term) return false;
    if (this.#electionTimer.isLeaderLeaseActive) return true;
    if (term === this.#term) return false;
    return (
      this.#leadership !== undefined || (this.#leader !== nobody && this.#electionTimer.isWithinMinTimeout)
    );
  }

  #startPreVote(): void {
    this.#setLeader(nobody);
    this.#currentCampaign = new Campaign(true, false);
    this.#electionTimer.restartWithRandomTimeout();
    this.#requestVotes(this.#currentCampaign);
    this.#onVote(this.id, true);
  }

  #startElection(isTransfer: boolean): void {
    this.#term++;
    this.#votedFor = this.id;
    this.#setLeader(nobody);
    this.#currentCampaign = new Campaign(false, isTransfer);
    this.#electionTimer.restartWithRandomTimeout();
    // The candidate doesn't count its own vote yet. `persisted()` counts it once the vote is on disk.
    this.#requestVotes(this.#currentCampaign);
  }

  #requestVotes(campaign: Campaign): void {
    const { isPreVote, isTransfer } = campaign;
    const { last: lastIndex, lastTerm } = this.#log;
    const term = isPreVote ? this.#term + 1 : this.#term;
    for (const to of membersOf({ ...this.configuration, learners: [] })) {
      if (to === this.id || campaign.hasVoteFrom(to)) continue;
      const request: RequestVote = {
        kind: 'request-vote',
        from: this.id,
        to,
        term,
        isPreVote,
        isTransfer,
        lastIndex,
        lastTerm,
      };
      // In a real election, send the vote request only after the new term is on disk. Otherwise this node
      // could crash, forget the term, and request votes in the same term again with a different log. A
      // pre-vote doesn't change the term, so it is sent immediately.
      if (isPreVote) this.#sendQueue.send(request);
      else this.#sendQueue.sendAfterWrites(request);
    }
  }

  #onVote(from: PeerId, isGranted: boolean): void {
    const campaign = this.#currentCampaign;
    if (campaign === undefined) return;
    campaign.record(from, isGranted);
    const result = campaign.result(this.configuration);
    if (result === 'lost') this.#becomeFollower(this.#term, nobody);
    else if (result === 'won' && campaign.isPreVote) this.#startElection(false);
    else if (result === 'won') this.#becomeLeader();
  }

  #becomeLeader(): void {
    this.#currentCampaign = undefined;
    this.#leadership = new Leadership({ ...this.#parts, term: this.#term, reads: this.#localReads });
    this.#setLeader(this.id);
    this.#leadership.append({ kind: 'no-op', index: this.#log.last + 1, term: this.#term });
  }

  #becomeFollower(term: number, leader: PeerId): void {
    if (term > this.#term) {
      this.#term = term;
      this.#votedFor = nobody;
    }
    this.#currentCampaign = undefined;
    this.#leadership = undefined;
    this.#setLeader(leader);
    this.#electionTimer.restartWithRandomTimeout();
  }

  /** Sets the current leader. If it changes, reads that wait for the previous leader's reply are dropped. */
  #setLeader(leader: PeerId): void {
    if (leader !== this.#leader) this.#localReads.dropPending();
    this.#leader = leader;
  }

  /**
   * Replies to a message from an earlier term. A stale leader must learn the current term, or it could never
   * replicate to this node again.
   */
  #replyToStaleTerm(message: Message): void {
    if (isLeaders(message)) {
      const rejection = { index: 0, isRejected: true, hintIndex: 0, hintTerm: 0 };
      this.#sendAppendReply(message, rejection);
    } else if (message.kind === 'request-vote' && message.isPreVote) {
      this.#sendVoteReply(message, false);
    }
  }

  #dispatchMessage(message: Message): void {
    switch (message.kind) {
      case 'request-vote':
        return this.#onRequestVote(message);
      case 'vote-reply':
        return this.#onVoteReply(message);
      case 'append-entries':
        this.#onLeaderMessage(message.from, hasNewEntriesOrCommit(this.#log, message));
        this.#sendAppendReply(message, appendFromLeader(this.#log, this.#writeTracker, message));
        return this.#clearDamagedFlagIfRecovered();
      case 'heartbeat':
        return this.#onHeartbeat(message);
      case 'install-snapshot':
        this.#onLeaderMessage(message.from, message.snapshot.index > this.#log.commit);
        if (restoreFromSnapshot(this.#log, this.#writeTracker, message.snapshot))
          this.#readyTracker.onSnapshotRestored(message.snapshot);
        else if (this.needsSnapshot && message.snapshot.index >= this.#log.snapshot.index)
          this.#readyTracker.applySnapshot(message.snapshot);
        this.#sendAppendReply(message, createAcceptedResult(this.#log.commit));
        return this.#clearDamagedFlagIfRecovered();
      case 'append-reply':
        this.#leadership?.onAppendReply(message);
        return this.#maybeCommit();
      case 'heartbeat-reply':
        return this.#leadership?.onHeartbeatReply(message);
      case 'timeout-now':
        if (this.#canCampaign()) this.#startElection(true);
        return;
      case 'read-request':
        return this.#leadership?.onReadRequest(message);
      case 'read-reply':
        commitFromReadReply(this.#log, message);
        return this.#localReads.confirm(message.id, message.index);
    }
  }

  /**
   * Records a message from the leader of the current term. A message with nothing new doesn't reset the
   * election timer, because it may be a network duplicate.
   */
  #onLeaderMessage(leader: PeerId, hasNewData: boolean): void {
    assert(
      this.#leadership === undefined,
      `peer ${leader} and this node are both leaders in term ${this.#term}`,
    );
    if (!hasNewData && this.#lastLeaderContact.term === this.#term) return;
    if (this.#lastLeaderContact.term !== this.#term) this.#lastLeaderContact = { term: this.#term, round: 0 };
    if (this.#currentCampaign !== undefined) this.#becomeFollower(this.#term, leader);
    this.#setLeader(leader);
    this.#electionTimer.recordLeaderContact();
  }

  #onRequestVote(request: RequestVote): void {
    const { from, isPreVote, term } = request;
    const canVote = this.#votedFor === from || (this.#votedFor === nobody && this.#leader === nobody);
    const isGranted =
      (canVote || (isPreVote && term > this.#term)) &&
      !this.isDamaged &&
      this.#log.isCandidateUpToDate(request.lastIndex, request.lastTerm);
    if (isGranted && !isPreVote) {
      this.#votedFor = from;
      this.#electionTimer.resetElapsedTicks();
    }
    this.#sendVoteReply(request, isGranted);
  }

  #sendVoteReply({ from: to, isPreVote, term }: RequestVote, isGranted: boolean): void {
    // A granted vote carries the term that the candidate asked for. A rejection carries this node's term, so
    // that a candidate with an older term can catch up.
    const reply = { isPreVote, isGranted, term: isGranted ? term : this.#term };
    this.#sendQueue.sendAfterWrites({ kind: 'vote-reply', from: this.id, to, ...reply });
  }

  #onVoteReply({ from, isPreVote, isGranted, term }: VoteReply): void {
    if (this.#currentCampaign?.isPreVote !== isPreVote) return;
    const expected = isPreVote && isGranted ? this.#term + 1 : this.#term;
    if (term === expected) this.#onVote(from, isGranted);
  }

  #onHeartbeat({ from, commit, session, round }: Heartbeat): void {
    this.#onLeaderMessage(from, round > this.#lastLeaderContact.round);
    this.#lastLeaderContact.round = Math.max(this.#lastLeaderContact.round, round);
    commitFromHeartbeat(this.#log, commit, this.isDamaged);
    const reply = { from: this.id, to: from, term: this.#term, session, round };
    const { isDamaged } = this;
    const message: Message = {
      kind: 'heartbeat-reply',
      ...reply,
      isStalled: this.#isDiskStalled(),
      isDamaged,
    };
    // A heartbeat reply depends only on the term, so it need not wait for log entries to become durable.
    if (this.#writeTracker.durableTerm === this.#term) this.#sendQueue.send(message);
    else this.#sendQueue.sendAfterWrites(message);
    this.#clearDamagedFlagIfRecovered();
  }

  #sendAppendReply(
    { from: to, session }: { readonly from: PeerId; readonly session: number },
    answer: AppendResult,
  ): void {
    const header = { from: this.id, to, term: this.#term, session, isDamaged: this.isDamaged };
    this.#sendQueue.sendAfterWrites({ kind: 'append-reply', ...header, ...answer });
  }

  /**
   * Advances the leader's commit index, then leaves a committed joint configuration or steps down if this
   * node is no longer a voter.
   */
  #maybeCommit(): void {
    const leadership = this.#leadership;
    if (leadership === undefined || !leadership.maybeCommit()) return;
    if (this.#log.configIndex > this.#log.commit) return;
    if (isJoint(this.configuration)) {
      if (this.configuration.autoLeave) this.#appendConfig(leadership, leaveJoint(this.configuration));
    } else if (!isVoter(this.configuration, this.id)) {
      this.#stepDownAndTransfer(leadership);
    }
  }

  #appendConfig(leadership: Leadership, next: Configuration): Proposed {
    const index = this.#log.last + 1;
    leadership.append({ kind: 'config', index, term: this.#term, configuration: next });
    this.#maybeCommit();
    return { isAccepted: true, term: this.#term, firstIndex: index, lastIndex: index };
  }

  /** Steps down and hands over to the best successor. */
  #stepDownAndTransfer(leadership: Leadership): void {
    leadership.flush();
    const successor = leadership.bestSuccessor();
    if (successor !== nobody) leadership.sendTimeoutNow(successor);
    this.#becomeFollower(this.#term, nobody);
  }

  /** Clears `isDamaged` once this node has stored and committed all the entries that its disk had lost. */
  #clearDamagedFlagIfRecovered(): void {
    if (this.isDamaged && Math.min(this.#writeTracker.durable, this.#log.commit) >= this.#lastIndexLostOnDisk)
      this.#lastIndexLostOnDisk = 0;
  }

  #takeSoftState(): SoftState | undefined {
    const { role, leader, term, isDamaged } = this;
    const before = this.#lastReportedSoftState;
    const isSame = before?.role === role && before.leader === leader;
    if (isSame && before.term === term && before.isDamaged === isDamaged) return undefined;
    this.#lastReportedSoftState = { role, leader, term, isDamaged };
    return this.#lastReportedSoftState;
  }

  #createRefusal(reason: RefusalReason): Refusal {
    return { isAccepted: false, reason, leader: this.#leader };
  }
}
