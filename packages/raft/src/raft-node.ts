// Owns the components of Raft on one node, and starts and stops them in order: the disk, the bootstrap, and then the
// groups. Each component is undefined until its turn has come.
import {
  ActorError,
  type ConsensusGroup,
  type ProposeOptions,
  type StartOptions,
  type StateMachine,
} from '@actor/core';
import {
  type ConsensusContext,
  isError,
  messageOf,
  onAbort,
  type PluginChange,
  pluginStopOptions,
  proposeOptions,
} from '@actor/core/plugin';
import { configuration } from './core/configuration.ts';
import { BootstrapDriver } from './driver/bootstrap-driver.ts';
import { requireBootstrapExpect } from './driver/bootstrap-requirement.ts';
import { Disk } from './driver/disk.ts';
import type { GroupClient } from './driver/group-client.ts';
import { GroupHost } from './driver/group-host.ts';
import type { HostedGroup } from './driver/hosted-group.ts';
import { LeaderTracker, stoppedError } from './driver/leader-tracker.ts';
import { decodeConfiguration, encodeConfiguration } from './driver/log-codec.ts';
import { MemberIdResolver } from './driver/member-id-resolver.ts';
import { buildOwnReport } from './driver/own-report.ts';
import { PeerReports } from './driver/peer-reports.ts';
import { controlGroup } from './driver/replica.ts';
import type { InitialClusterState } from './members/bootstrap-message.ts';
import { formatMemberAddress } from './members/member-address.ts';
import {
  applyOptionChanges,
  type ResolvedRaftOptions,
  type TickTiming,
  toTickTiming,
  withElectionTimeout,
} from './options.ts';

interface CallOptionsReader<Options> {
  readonly read: (options: Options | undefined) => NoInfer<Options> & { readonly timeoutMs: number };
}

/** The objects that `start()` creates before the groups are opened. */
interface StartupComponents {
  readonly disk: Disk;
  readonly idResolver: MemberIdResolver;
  readonly reports: PeerReports;
  readonly memberAddress: string;
}

export class RaftNode {
  readonly leaderTracker: LeaderTracker;
  options: ResolvedRaftOptions;
  tickTiming: TickTiming;
  // These are set by `start()`.
  disk: Disk | undefined;
  bootstrapDriver: BootstrapDriver | undefined;
  peerReports: PeerReports | undefined;
  // These are set once the cluster has been bootstrapped.
  initialState: InitialClusterState | undefined;
  groupHost: GroupHost | undefined;
  controlGroup: HostedGroup | undefined;
  /** Set once the node has begun to stop. */
  stopPromise: Promise<void> | undefined;
  readonly #context: ConsensusContext;
  readonly #configuredTiming: TickTiming;
  readonly #stopController = new AbortController();
  #startPromise: Promise<void> | undefined;
  #controlGroupOpenPromise: Promise<void> | undefined;

  constructor(context: ConsensusContext, options: ResolvedRaftOptions) {
    this.#context = context;
    this.options = options;
    this.tickTiming = this.#configuredTiming = toTickTiming(options, context.timing);
    this.leaderTracker = new LeaderTracker(context);
  }

  /** Aborts when the node stops, or its start is cancelled. */
  get stopSignal(): AbortSignal {
    return this.#stopController.signal;
  }

  start(options: StartOptions): Promise<void> {
    if (this.stopPromise !== undefined) return Promise.reject(stoppedError());
    return (this.#startPromise ??= this.#start(options));
  }

  stop(deadlineMs: number = pluginStopOptions.read({}).deadlineMs): Promise<void> {
    return (this.stopPromise ??= this.#stop(deadlineMs));
  }

  prepareChange({ options, agreed }: PluginChange): () => void {
    const next = applyOptionChanges(this.options, options);
    const tickTiming = withElectionTimeout(this.#configuredTiming, next, agreed.electionTimeoutMs);
    return () => {
      this.options = next;
      this.tickTiming = tickTiming;
      this.groupHost?.applyOptions(next, tickTiming);
    };
  }

  async #start({ signal }: StartOptions): Promise<void> {
    const context = this.#context;
    const { runtime, nodeId, addresses, logger } = context;
    const onFailure = (error: unknown): void => this.#onFatalError(error);
    const unlisten = signal && onAbort(signal, () => this.#stopController.abort());
    try {
      const { storage, peers } = this.options;
      const disk = await Disk.open({ context, storage, signal, onFailure });
      this.disk = disk;
      const initialState = disk.identity.founding?.charter;
      if (initialState === undefined) requireBootstrapExpect(this.options, context);
      signal?.throwIfAborted();
      if (this.stopPromise !== undefined) return;
      const memberAddress = formatMemberAddress({ nodeId, address: addresses.own() });
      const idResolver = new MemberIdResolver({ disk, context, peers });
      const reports = new PeerReports({
        nodeId: this.#context.nodeId,
        runtime,
        logger,
        own: () => buildOwnReport(disk, idResolver.memberIdClaim, this.groupHost?.buildGroupReports() ?? []),
        electionMs: () => 2 * this.tickTiming.electionTimeoutMs,
      });
      this.peerReports = reports;
      const openControlGroup = (chosen: InitialClusterState): Promise<void> =>
        (this.#controlGroupOpenPromise ??= this.#openControlGroup(chosen, {
          disk,
          idResolver,
          reports,
          memberAddress,
        }));
      this.bootstrapDriver = new BootstrapDriver({
        context,
        options: this.options,
        identity: disk.identity,
        reports,
        memberAddress,
        isLeaderless: () => this.controlGroup?.client.leader() === undefined,
        chosen: (chosen) => void (initialState === undefined && openControlGroup(chosen).catch(onFailure)),
        onReport: (peer, report) => this.groupHost?.checkPeerReport(peer, report),
      });
      this.bootstrapDriver.start();
      if (initialState === undefined) this.leaderTracker.start();
      // Opening the control group has to wait until this node has asked its peers whether its disk is
      // outdated. Their addresses come from discovery, which the cluster runs only after this `start()` has
      // resolved. Awaiting the group here would therefore block the start, so open it in the background.
      else if (idResolver.memberIdClaim !== 'running' && context.areCandidatesKnown?.() === false)
        openControlGroup(initialState).catch(onFailure);
      else await openControlGroup(initialState);
      signal?.throwIfAborted();
    } catch (error) {
      // A concurrent stop() is already waiting for this start, so calling it again here would deadlock.
      if (this.stopPromise === undefined) {
        this.#startPromise = undefined;
        await this.stop();
      }
      throw error;
    } finally {
      unlisten?.();
    }
  }

  /** Opens the control group, once the cluster's initial state is known. */
  async #openControlGroup(
    initialState: InitialClusterState,
    { disk, idResolver, reports, memberAddress }: StartupComponents,
  ): Promise<void> {
    const { signal } = this.#stopController;
    if (signal.aborted) return;
    this.initialState = initialState;
    await idResolver.resolveMemberId(reports, signal);
    if (signal.aborted) return;
    const { machine } = this.#context;
    const host = new GroupHost({
      context: this.#context,
      options: this.options,
      tickTiming: this.tickTiming,
      disk,
      clusterId: initialState.clusterId,
      memberAddress,
      onWatermarks: (watermarks) => this.bootstrapDriver?.shareWatermarks(watermarks),
      reports,
      onFailure: (error) => this.#onFatalError(error),
    });
    this.groupHost = host;
    const groupOptions = {
      number: controlGroup,
      machine,
      configuration: initialState.configuration,
      leaderTracker: this.leaderTracker,
    };
    this.controlGroup = await host.open(groupOptions);
  }

  async #stop(deadlineMs: number): Promise<void> {
    this.#stopController.abort();
    await this.#startPromise?.catch(() => {});
    // Stop the Raft groups before the bootstrap driver, because they still need it while they stop. A
    // stopping leader hands over to another node. This node follows the new leader only after receiving its
    // status report, and those reports arrive through the bootstrap driver.
    await this.groupHost?.stop(deadlineMs);
    this.bootstrapDriver?.stop();
    this.leaderTracker.stop();
    await this.#controlGroupOpenPromise?.catch(() => {});
    await this.disk?.close();
  }

  /**
   * Stops the node after a disk failure or a broken invariant. Acknowledged entries remain on the other
   * nodes.
   */
  #onFatalError(cause: unknown): void {
    if (this.stopPromise !== undefined) return;
    const error = isError(cause) ? cause : new Error(messageOf(cause));
    this.#context.logger.error({ err: error }, 'Raft stopped on this node after a fatal error');
    this.leaderTracker.publish({ kind: 'failed', error });
    const reason = new ActorError(
      'ACTOR_NODE_STOPPED',
      'Raft stopped on this node after a fatal error. See the cause for details.',
      {
        cause,
        outcome: 'unknown',
      },
    );
    void this.groupHost?.stopImmediately(reason);
    this.stop().catch(() => {});
  }

  /** Opens a named group, and creates it if it doesn't exist. */
  async openGroup(name: string, machine: StateMachine): Promise<ConsensusGroup> {
    // A node reads the groups' initial members from the control group's snapshot file, before any machine is open.
    if (this.#context.machine.storage !== undefined)
      throw invalidOptionError('name', name, "named groups need the plugin's own machine to be in memory");
    const [host, named] = await this.withControlClient(proposeOptions, undefined, async (client, timeout) => {
      const { core, replica } = this.#requiredControlGroup.group;
      if (replica.group(name) === undefined) {
        const { voters, places } = core.committedConfiguration;
        const initialConfiguration = encodeConfiguration(configuration(voters, [], places));
        await client.commit({ kind: 'make-group', name, configuration: initialConfiguration }, timeout);
      }
      // This node may not have applied the command that created the group yet.
      await client.catchUp(timeout ?? {});
      return [this.groupHost, replica.group(name)];
    });
    if (named === undefined || host === undefined) throw stoppedError();
    const initialConfiguration = decodeConfiguration(named.configuration);
    const leaderTracker = new LeaderTracker(this.#context);
    const { client } = await host.open({
      number: named.number,
      machine,
      configuration: initialConfiguration,
      leaderTracker,
    });
    return client;
  }

  get #requiredControlGroup(): HostedGroup {
    if (this.controlGroup === undefined) throw stoppedError();
    return this.controlGroup;
  }

  /**
   * Runs `body` with the client of the control group. Before the cluster is bootstrapped, it validates the
   * options and then waits for a leader.
   */
  withControlClient<O extends Pick<ProposeOptions, 'signal' | 'timeoutMs'>, T>(
    table: CallOptionsReader<O>,
    options: NoInfer<O> | undefined,
    body: (client: GroupClient, options: O | undefined) => Promise<T>,
  ): Promise<T> {
    return this.controlGroup === undefined
      ? this.#runAfterBootstrap(table, options, body)
      : body(this.controlGroup.client, options);
  }

  async #runAfterBootstrap<O extends Pick<ProposeOptions, 'signal' | 'timeoutMs'>, T>(
    table: CallOptionsReader<O>,
    given: O | undefined,
    body: (client: GroupClient, options: O) => Promise<T>,
  ): Promise<T> {
    const options = table.read(given);
    if (this.#startPromise === undefined && this.stopPromise === undefined)
      throw new ActorError('ACTOR_NODE_NOT_STARTED', 'Raft has not been started. Call start() first.');
    const { runtime } = this.#context;
    const { timeoutMs, signal } = options;
    const untilMs = runtime.monotonicMs() + timeoutMs;
    await this.leaderTracker.waitForLeader({ timeoutMs, signal });
    return body(this.#requiredControlGroup.client, {
      ...options,
      timeoutMs: Math.max(1, untilMs - runtime.monotonicMs()),
    });
  }
}

export const invalidOptionError = (path: string, value: unknown, reason: string): ActorError =>
  new ActorError('ACTOR_CONFIG_INVALID', `${path}: ${reason}.`, { details: { path, value } });
