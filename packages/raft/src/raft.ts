// The Raft consensus plugin. It replicates one state machine across all nodes of a cluster, plus any number
// of named groups that the application adds. This file is its API, and raft-node.ts starts and stops its components.
import {
  ActorError,
  type BackupOptions,
  type CapacityUsage,
  type Consensus,
  type ConsensusEvent,
  type ConsensusGroup,
  type ConsensusNode,
  type ConsensusStatus,
  type Feed,
  type FeedOptions,
  type GroupInspection,
  type NodeAddress,
  parseAddress,
  type NodeId,
  type ProposeOptions,
  type ReadOptions,
  type Receipt,
  type StartOptions,
  type StateMachine,
  type StopOptions,
} from '@actor/core';
import {
  type ConsensusContext,
  onAbort,
  optionsError,
  pause,
  type PluginChange,
  pluginStopOptions,
  proposeOptions,
  readOptions,
  startOptions,
} from '@actor/core/plugin';
import { BackupSource } from './backup/backup-source.ts';
import { openChannels } from './driver/channels.ts';
import { discardLog } from './driver/discard-log.ts';
import { requireReadLevel } from './driver/group-client.ts';
import { stoppedError } from './driver/leader-tracker.ts';
import { invalidOptionError, RaftNode } from './raft-node.ts';
import { readBootstrapTime } from './members/bootstrap-time.ts';
import { type ResolvedRaftOptions, resolveOptions, type RaftOptions } from './options.ts';

/** The guarantees that Raft provides with any options. */
export interface RaftGuarantees {
  readonly order: 'total';
  readonly reads: readonly ('linearizable' | 'lease' | 'stale')[];
  readonly leader: 'elected';
  readonly membership: 'agreed';
}

/** The result of a successful proposal: its log index and term, and the state machine's result. */
export type CommittedReceipt = Extract<Receipt, { readonly kind: 'committed' }>;

/**
 * Creates the Raft consensus plugin. Pass it to a cluster as `consensus`, or use it on its own to replicate a
 * state machine.
 *
 * @example
 * const host = pluginHost({ nodeId: 'a', clusterName: 'shop', transport: tcp({ secret }) });
 * await host.start();
 * const consensus = raft({ storage: fileStorage({ dir: './data' }) })({ ...host.context, machine });
 * await consensus.start();
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID listing every invalid option.
 */
export function raft(options: RaftOptions): (context: ConsensusContext) => RaftConsensus {
  const resolved = resolveOptions(options);
  return (context) => new RaftConsensus(context, resolved);
}

const pollIntervalMs = 20;
const forcedBootstrapWarning =
  'This node has forceBootstrap (FORCE_BOOTSTRAP with serve), so it waits only for bootstrapExpect nodes that have it too. Remove it once the cluster exists, or a start with an empty disk can create a second cluster.';

/**
 * The Raft plugin of one node. Create it with {@link raft}, or get it from a running cluster.
 *
 * @example
 * const consensus = cluster.plugin(RaftConsensus);
 * await consensus.propose(Buffer.from('blue'));
 * console.log(Buffer.from(await consensus.read()).toString()); // blue
 */
export class RaftConsensus implements Consensus<RaftGuarantees> {
  readonly guarantees: RaftGuarantees;
  readonly supportsMachineStorage = true;
  readonly #context: ConsensusContext;
  readonly #node: RaftNode;
  readonly #backups: BackupSource;
  readonly #namedGroups = new Map<string, Promise<ConsensusGroup>>();

  /** @internal Use `raft()`. */
  constructor(context: ConsensusContext, options: ResolvedRaftOptions) {
    this.#context = context;
    this.#node = new RaftNode(context, options);
    const reads = options.lease
      ? (['linearizable', 'lease', 'stale'] as const)
      : (['linearizable', 'stale'] as const);
    this.guarantees = { order: 'total', reads, leader: 'elected', membership: 'agreed' };
    this.#backups = new BackupSource({
      context,
      waitForGroups: (limits) =>
        this.#node.withControlClient(
          proposeOptions,
          limits,
          async () => this.#node.groupHost?.groups ?? new Map(),
        ),
      electionTimeoutMs: () => this.#node.tickTiming.electionTimeoutMs,
      bootstrapTime: () => this.foundedUs ?? this.foundedMs ?? 0,
    });
    openChannels(context);
  }

  /**
   * Opens the log and starts looking for peers. It doesn't wait for a leader, but proposals and reads do. If
   * the start fails, the plugin is stopped.
   * @throws {@link ActorError} ACTOR_STORAGE_LOCKED, ACTOR_STORAGE_FOREIGN, ACTOR_STORAGE_IO,
   * ACTOR_STORAGE_CORRUPT.
   */
  start(options: StartOptions = {}): Promise<void> {
    const issues = startOptions.issues(options);
    if (issues.length > 0) return Promise.reject(optionsError(issues));
    return this.#node.start(startOptions.read(options));
  }

  /**
   * Removes this node from all groups. Call it before `stop()` when the node is shutting down permanently. If
   * no quorum responds in time, it logs a warning and resolves anyway. The node rejoins if it is started
   * again.
   * @example
   * await consensus.leave();
   * await consensus.stop();
   */
  async leave(options: StopOptions = {}): Promise<void> {
    const { deadlineMs } = pluginStopOptions.read(options);
    if (this.#node.stopPromise !== undefined || (await this.#node.groupHost?.leave(deadlineMs)) !== false)
      return;
    const { nodeId, logger } = this.#context;
    const effect = this.nodes().some((member) => member.nodeId === nodeId && member.isVoter)
      ? 'it counts as a voter until an observer replaces it'
      : 'it may remain an observer until a leader removes it';
    logger.warn({ deadlineMs }, `no quorum confirmed that this node left, so ${effect}`);
  }

  /**
   * Stops Raft on this node. With a log on disk, the node remains a voter and counts toward the quorum size,
   * unless an observer can replace it. With an in-memory log, it gives up its vote as in `leave`.
   */
  stop(options: StopOptions = {}): Promise<void> {
    const issues = pluginStopOptions.issues(options);
    if (issues.length === 0) return this.#node.stop(pluginStopOptions.read(options).deadlineMs);
    return this.#node.stopPromise ?? Promise.reject(optionsError(issues));
  }

  /** Stops at once, and erases this node's log. The cluster calls this method. See {@link Consensus}. */
  async discard(): Promise<void> {
    void this.#node.groupHost?.stopImmediately(stoppedError('unknown'));
    await this.stop();
    await discardLog(
      this.#node.options.storage(this.#context),
      this.#context,
      this.#node.initialState?.clusterId ?? '',
    );
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  prepareChange(change: PluginChange): () => void {
    return this.#node.prepareChange(change);
  }

  /**
   * Commits a value, and resolves when the state machine has applied it. If this plugin was obtained with
   * `cluster.plugin(RaftConsensus)`, the state machine is a built-in register. It holds one byte array, which
   * each proposal replaces and `read` returns.
   * @throws {@link ActorError} See {@link ConsensusGroup.propose}.
   * @example
   * const { index, result } = await consensus.propose(Buffer.from('hello'));
   */
  propose(value: Uint8Array, options?: ProposeOptions): Promise<CommittedReceipt> {
    return this.#node.withControlClient(proposeOptions, options, (client, rest) =>
      client.propose(value, rest),
    );
  }

  /**
   * Returns the state machine's reply to `query`. On `cluster.plugin(RaftConsensus)`, it returns the last
   * committed value, which is empty before the first proposal. Reads are linearizable by default.
   * @example
   * const latest = await consensus.read();
   * const local = await consensus.read({ level: 'stale' });
   * @throws {@link ActorError} See {@link ConsensusGroup.read}.
   */
  async read(options?: ReadOptions): Promise<Uint8Array> {
    // Validate the read level here only while the cluster is still bootstrapping. After that, the group's
    // client validates it.
    if (this.#node.controlGroup === undefined)
      requireReadLevel(this.guarantees.reads, readOptions.read(options).level);
    return this.#node.withControlClient(readOptions, options, (client, rest) => client.read(rest));
  }

  /**
   * Opens a client session and returns its id. A proposal that carries a session id and a serial number is
   * applied only once, however often it is retried.
   *
   * @example
   * const id = await consensus.openSession();
   * await consensus.propose(value, { session: { id, serial: 1 } });
   */
  openSession(options?: Pick<ProposeOptions, 'signal' | 'timeoutMs'>): Promise<number> {
    return this.#node.withControlClient(proposeOptions, options, (client, timeout) =>
      client.openSession(timeout),
    );
  }

  status(): ConsensusStatus {
    return this.#node.leaderTracker.status;
  }

  leader(): NodeId | undefined {
    return this.#node.controlGroup?.client.leader();
  }

  events(options?: FeedOptions): Feed<ConsensusEvent> {
    return this.#node.leaderTracker.events(options);
  }

  get clusterId(): string | undefined {
    return this.#node.initialState?.clusterId;
  }

  get foundedMs(): number | undefined {
    return readBootstrapTime(this.#node.initialState?.foundedMs).ms;
  }

  /**
   * The time at which the cluster was bootstrapped, in microseconds since 1970. It is undefined if the cluster
   * has stored no such time. See {@link Consensus}.
   */
  get foundedUs(): number | undefined {
    return readBootstrapTime(this.#node.initialState?.foundedMs).us;
  }

  /** Whether a node that knew no other address bootstrapped the cluster. See {@link Consensus}. */
  get isProvisional(): boolean {
    return this.#node.disk?.identity.founding?.charter?.isProvisional === true;
  }

  /** Whether this node took part in the bootstrap with its current log. See {@link Consensus}. */
  get isFounder(): boolean {
    return this.#node.disk?.identity.isFounder === true;
  }

  /** Whether this node's log survives a restart. It is undefined until the log is open. */
  get isDurable(): boolean | undefined {
    return this.#node.disk?.log.durable;
  }

  /** The connected nodes that belong to a separately bootstrapped cluster. */
  get foreignNodeIds(): readonly NodeId[] {
    return this.#node.peerReports?.foreignNodeIds ?? [];
  }

  /** Sentences about the addresses that this node waits for, or about an option that is unsafe to keep. */
  get warnings(): readonly string[] {
    if (this.#node.options.forceBootstrap) return [forcedBootstrapWarning];
    return [this.#node.bootstrapDriver?.waitWarning ?? []].flat();
  }

  /** Whether this node's disk says that the cluster is paused. See {@link Consensus}. */
  get isPauseStored(): boolean {
    return this.#node.disk?.identity.isPaused === true;
  }

  /** Records on this node's disk whether the cluster is paused. The cluster calls this method. */
  async storePause(isPaused: boolean): Promise<void> {
    const signal = this.#node.stopSignal;
    // The journal of a stopped node never completes a write.
    if (signal.aborted) return;
    await new Promise<void>((resolve) => {
      const unlisten = onAbort(signal, resolve);
      void Promise.resolve(this.#node.disk?.identity.savePause(isPaused)).then(resolve).finally(unlisten);
    });
  }

  /** Leaves the leadership and the vote in each group to other nodes while this node is impaired. The cluster calls this method. */
  setImpaired(isImpaired: boolean): void {
    this.#node.groupHost?.setImpaired(isImpaired);
  }

  /** Returns how long this node has been waiting for a write to its log. The cluster calls this method. */
  logWaitMs(): number {
    return this.#node.groupHost?.logWaitMs ?? 0;
  }

  nodes(): readonly ConsensusNode[] {
    return this.#node.controlGroup?.members.list() ?? [];
  }

  /**
   * Returns the status of each Raft group on this node. The array is empty before the cluster is bootstrapped
   * and after the node stops.
   */
  inspect(): readonly GroupInspection[] {
    return this.#node.leaderTracker.status === 'stopped' ? [] : (this.#node.groupHost?.inspect() ?? []);
  }

  capacity(): readonly CapacityUsage[] {
    return [...(this.#node.disk?.capacity() ?? []), ...(this.#node.groupHost?.capacity() ?? [])];
  }

  /**
   * Whether this node has finished joining all of its Raft groups, so that another node can safely be
   * stopped. See {@link Consensus}.
   */
  get isSettled(): boolean {
    return this.#node.groupHost?.joinedGroupCount === 1 + this.#namedGroups.size;
  }

  /**
   * The current health problem, if any: ACTOR_STORAGE_FULL while this node's disk is full,
   * ACTOR_STORAGE_CORRUPT while a group waits for the leader's copy of its stored state, or ACTOR_NO_QUORUM
   * while a peer follows a different leader or too few nodes may vote to bootstrap the cluster.
   */
  get trouble(): ActorError | undefined {
    const shortage = this.#node.leaderTracker.isQuorumLost
      ? this.#node.bootstrapDriver?.voterShortage
      : undefined;
    return (
      this.#node.disk?.writeError ??
      this.#node.groupHost?.stateError ??
      this.#node.peerReports?.conflict ??
      shortage
    );
  }

  /**
   * Adds a node to the cluster, and resolves once it is a member. The node must be running and must not have
   * a cluster yet, so start it with `peers` or `bootstrapExpect`.
   * @example
   * await consensus.addNode('d', '10.0.0.4:7000');
   * @throws {@link ActorError} ACTOR_NO_ROUTE if the address is unreachable; ACTOR_CONFIG_INVALID if it is
   * invalid, or a different node is there; ACTOR_NO_QUORUM if the change was not confirmed in time.
   */
  async addNode(nodeId: NodeId, address: string | NodeAddress): Promise<void> {
    const found = await this.#context.addresses.connect(parseAddress(address));
    if (found.nodeId !== nodeId)
      throw invalidOptionError(
        'nodeId',
        nodeId,
        `the node at that address is ${found.nodeId}, not ${nodeId}`,
      );
    await this.#node.withControlClient(proposeOptions, undefined, (client, timeout) =>
      client.commit({ kind: 'unbar', nodeId }, timeout),
    );
    await this.#pollUntil(`node ${nodeId} to join the cluster`, () => this.#hasMember(nodeId));
  }

  /**
   * Removes a node from every group. The node can't rejoin until `addNode` is called for it.
   * @example
   * await consensus.removeNode('d');
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if it is the only node that may vote; ACTOR_NO_QUORUM if
   * the removal was not confirmed in time. The node is then removed as soon as the others have a quorum without it.
   */
  async removeNode(nodeId: NodeId): Promise<void> {
    await this.#node.withControlClient(proposeOptions, undefined, async (client, timeout) => {
      if (this.nodes().every((member) => member.nodeId === nodeId))
        throw invalidOptionError('nodeId', nodeId, `${nodeId} can't be removed because it is the only node`);
      if (!this.nodes().some((member) => member.nodeId !== nodeId && this.#mayVote(member)))
        throw invalidOptionError(
          'nodeId',
          nodeId,
          `${nodeId} can't be removed because no other node may vote`,
        );
      await client.commit({ kind: 'bar', nodeId }, timeout);
    });
    await this.#pollUntil(`node ${nodeId} to be removed from the cluster`, () => !this.#hasMember(nodeId));
  }

  /**
   * Opens a named Raft group with its own state machine, and creates the group if it doesn't exist.
   * @example
   * const counters = await consensus.replicate('counters', machine);
   * await counters.propose(Buffer.from('increment'));
   * @throws {@link ActorError} ACTOR_NAME_TAKEN if the group is already open on this node, or any error of
   * `propose`.
   */
  replicate(name: string, machine: StateMachine): Promise<ConsensusGroup> {
    if (this.#namedGroups.has(name)) {
      const reason = `The Raft group "${name}" is already open on this node. Call replicate() only once for each name.`;
      return Promise.reject(new ActorError('ACTOR_NAME_TAKEN', reason, { details: { name } }));
    }
    const group = this.#node.openGroup(name, machine);
    this.#namedGroups.set(name, group);
    group.catch(() => this.#namedGroups.delete(name));
    return group;
  }

  /**
   * Streams a backup of all groups as of one instant, for `restoreBackup`. It includes every proposal that was
   * acknowledged before the first chunk is requested. In a cluster, `cluster.backup()` writes it to a file.
   * @example
   * await pipeline(consensus.backup(), createWriteStream('shop.backup', { mode: 0o600 }));
   * @throws {@link ActorError} ACTOR_NO_QUORUM; ACTOR_CONFIG_INVALID if a group is not open on this node;
   * ACTOR_PROPOSAL_DROPPED during another backup of this node; ACTOR_ASK_TIMEOUT.
   */
  backup(options?: BackupOptions): AsyncIterable<Uint8Array> {
    return this.#backups.stream(options);
  }

  #mayVote({ nodeId, isVoter }: ConsensusNode): boolean {
    if (isVoter) return true;
    if (this.#node.groupHost?.isPermanentObserver(nodeId) === true) return false;
    // Observers need not be connected to each other, so this node may not know that the member is one too.
    return (
      this.#context.isPermanentObserver !== true ||
      this.#node.peerReports?.connectedNodeIds.includes(nodeId) === true
    );
  }

  #hasMember(nodeId: NodeId): boolean {
    return this.nodes().some((member) => member.nodeId === nodeId);
  }

  async #pollUntil(what: string, isTrue: () => boolean): Promise<void> {
    const { runtime, timing } = this.#context;
    const untilMs = runtime.monotonicMs() + timing.leaderTimeoutMs;
    while (!isTrue()) {
      if (runtime.monotonicMs() > untilMs)
        throw new ActorError(
          'ACTOR_NO_QUORUM',
          `Timed out waiting for ${what}. The change may still take effect.`,
        );
      await pause(runtime, pollIntervalMs);
    }
  }
}
