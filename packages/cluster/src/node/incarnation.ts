// One incarnation of a node: the period from joining the cluster until the node stops or is declared dead. Each incarnation creates its own
// transport, membership, remoting and discovery, so that no state of an earlier one can leak into it. The actor system outlives it.

import {
  ActorError,
  formatAddress,
  isActorError,
  type Member,
  type Metadata,
  type NodeAddress,
  type NodeId,
} from '@actor/core';
import { type Membership, messageOf } from '@actor/core/plugin';
import type { Entities } from '../entity-engine/entities/entities.ts';
import {
  completesWithin,
  runShutdownSteps,
  type ShutdownStep,
  type WorkBudget,
} from '../primitives/shutdown.ts';
import { startComponents, stopComponents } from './component-order.ts';
import { Components } from './components.ts';
import { type DeathNotice, watchForSuccessor } from './death-notice.ts';
import type { IncarnationOptions } from './incarnation-options.ts';
import type { EntityTypeConfig } from '../entity-engine/context/entity-options.ts';
import type { CompleteConfig } from '../config/config.ts';

/**
 * The maximum fraction of a leaving node's handover time that it spends on telling the other nodes to forget
 * its registered services. The time is limited because a peer may never acknowledge that message.
 */
const serviceWithdrawalTimeFraction = 0.4;
/**
 * How long a leaving node waits for members to acknowledge its last pub/sub notice, which says that all
 * values it has published were delivered. If a member misses the notice, its subscribers are merely told that
 * they may have missed values.
 */
const topicFlushAckTimeoutMs = 250;

export class Incarnation {
  readonly options: IncarnationOptions;
  readonly components: Components;
  /** Resolves when the peers declare this incarnation dead. */
  readonly deathNoticePromise: Promise<DeathNotice>;
  readonly #hostingErrors: string[] = [];
  #resolveDeclaredDead: (notice: DeathNotice) => void = () => {};
  #metadata: Metadata;
  #hasEnded = false;

  constructor(options: IncarnationOptions) {
    this.options = options;
    this.#metadata = options.currentConfig().metadata;
    this.deathNoticePromise = new Promise((resolve) => (this.#resolveDeclaredDead = resolve));
    this.components = new Components(options, {
      members: () => this.members(),
      metadata: () => this.#metadata,
      announce: () => this.#publishMetadata(),
      onDeclaredDead: (notice) => this.declareDead(notice),
    });
  }

  /** The membership plugin. @throws {@link ActorError} ACTOR_NODE_NOT_STARTED before the incarnation has started. */
  get membership(): Membership {
    const { membership } = this.components;
    if (membership !== undefined) return membership;
    throw new ActorError('ACTOR_NODE_NOT_STARTED', 'The node has not been started. Call start() first.');
  }

  /** The entity runtime. @throws {@link ActorError} ACTOR_NODE_NOT_STARTED before the incarnation has started. */
  get entities(): Entities {
    const { entities } = this.components;
    if (entities !== undefined) return entities;
    throw new ActorError(
      'ACTOR_NODE_NOT_STARTED',
      'The node is still starting. Wait for start() to resolve.',
    );
  }

  /** True once the incarnation is stopping or has been declared dead. It can't reach other nodes from then on. */
  get hasEnded(): boolean {
    return this.#hasEnded;
  }

  get number(): number {
    return this.options.incarnation;
  }

  /** The metadata that the application has set for this node. */
  get metadata(): Metadata {
    return this.#metadata;
  }

  /** The error message for each entity type that this node failed to host. */
  get hostingErrors(): readonly string[] {
    return this.#hostingErrors;
  }

  /** The address of this node with its scheme, such as `tcp://127.0.0.1:8081`. */
  get url(): string {
    return `${this.components.host.transport.kind}://${formatAddress(this.address())}`;
  }

  /** Returns the address that peers connect to. @throws {@link ActorError} ACTOR_NODE_NOT_STARTED before the incarnation has started. */
  address(): NodeAddress {
    return this.components.host.address();
  }

  /** Starts all components, and stops them again if one fails. @throws {@link ActorError} ACTOR_BIND_FAILED, or the error of a plugin. */
  async start(): Promise<void> {
    const { host, links } = this.components;
    try {
      host.transport.onLink((peer, isUp) => links.recordChange(peer, isUp));
      host.transport.onDialFailed?.((to, error) => this.options.foreignNodes.onDialFailed(to, error));
      watchForSuccessor(host.transport, this.options.config.runtime, (by) =>
        this.declareDead({ by, incarnation: this.number, successor: 'somewhere' }),
      );
      await startComponents(this);
    } catch (error) {
      await this.stop(1_000);
      throw error;
    }
  }

  /** Joins the cluster through any address that responds. Once the promise resolves, messages can be sent to every member. */
  async join(addresses: readonly NodeAddress[], signal?: AbortSignal): Promise<void> {
    await this.membership.join(addresses, signal === undefined ? {} : { signal });
    this.members();
  }

  /**
   * Returns the current members. It also registers them with remoting, so that a caller can send to a new
   * member before its `member-up` event has been dispatched.
   */
  members(): readonly Member[] {
    const members = this.membership.members();
    for (const member of members) {
      if (member.nodeId !== this.options.config.nodeId) this.components.remoting?.peerUp(member);
    }
    return members;
  }

  /** Registers this node with the discovery plugin, unless it is already registered. */
  async register(): Promise<void> {
    const { nodeId, address, incarnation, metadata } = this.membership.self();
    await this.components.discovery?.register({ nodeId, address, incarnation, metadata });
  }

  /**
   * Replaces this node's metadata, and publishes it.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the metadata and the list of entity types together are too large. Nothing changes then.
   */
  setMetadata(metadata: Metadata): void {
    const previous = this.#metadata;
    this.#metadata = metadata;
    try {
      this.#publishMetadata();
    } catch (error) {
      this.#metadata = previous;
      throw error;
    }
    this.components.observedOwnership?.handleMetadataChange();
    this.components.coordination?.ownership.updateMetadata(metadata);
  }

  /** Applies the current config and entity options to the built-in components. The caller has already reconfigured the plugins. */
  reconfigure(): void {
    const { currentConfig, timing, types } = this.options;
    const { gossip, suspectTimeoutMs, remoting: limits } = currentConfig();
    const { membership, remoting, entities, coordination } = this.components;
    const options = { suspectTimeoutMs };
    if (gossip === undefined) membership?.prepareChange?.({ options, timing, agreed: {} })();
    remoting?.setFlowLimits(limits);
    coordination?.reconfigure();
    for (const entityType of types()) entities?.applyOptions(entityType);
  }

  /** Starts hosting an entity type in the background. A failure is logged, and makes the node report that it is not ready. */
  hostEntityType(entityType: EntityTypeConfig): void {
    this.components.entities?.host(entityType).catch((error: unknown) => {
      const { logger } = this.options.config;
      // Hosting an entity type waits for a quorum. If the node stops during that wait, the rejection is
      // expected and is not logged.
      if (this.#hasEnded || isActorError(error, 'ACTOR_NODE_STOPPED')) return;
      logger.error({ err: error, entities: entityType.name }, 'failed to host an entity type on this node');
      this.#hostingErrors.push(messageOf(error));
    });
  }

  /** Sends a request of the console, an export or an import to another node. */
  askPeer(nodeId: NodeId, name: string, question: object, timeoutMs: number): Promise<unknown> {
    return this.components.console.ask(nodeId, name, question, timeoutMs);
  }

  /** See {@link ClusterManager.locate}. */
  locate(address: string): NodeId | undefined {
    const recipient = address.includes('://') ? this.components.localSystem?.resolve(address) : undefined;
    if (recipient === undefined) return undefined;
    return recipient.locate === undefined ? this.options.config.nodeId : recipient.locate();
  }

  /**
   * Removes this node's actors from the service directory, and waits for the running work of its entities.
   */
  async finishWork(budget: WorkBudget): Promise<void> {
    this.components.directorySync?.withdrawActors();
    await this.components.entities?.finishWork(budget);
  }

  /** Moves this node's entities and their queued messages to other nodes, and removes its services from the directory. */
  async handOver(deadlineMs: number): Promise<void> {
    const { runtime } = this.options.config;
    const { directorySync, entities, membership } = this.components;
    await Promise.all([
      completesWithin(runtime, deadlineMs * serviceWithdrawalTimeFraction, () =>
        directorySync?.withdrawAllRegistrations(),
      ),
      entities?.leave(deadlineMs, membership?.members().length === 1),
    ]);
  }

  /** Leaves the cluster gracefully: delivers the outgoing messages, and then notifies the peers, which see `member-left`. */
  async leave(deadlineMs: number): Promise<void> {
    const { runtime, logger } = this.options.config;
    const steps = leavingSteps(this.components, this.options.config);
    await runShutdownSteps(steps, { deadlineMs, runtime, logger });
  }

  /**
   * Stops all components. Watchers of remote actors are notified that those actors are gone, and pending asks fail. Never rejects.
   * @param mode - `for-now` if the node will rejoin as a new incarnation
   */
  async stop(deadlineMs: number, mode: 'for-now' | 'for-good' = 'for-good'): Promise<void> {
    this.#hasEnded = true;
    await stopComponents(this, deadlineMs, mode);
  }

  /** Ends this incarnation, and resolves `deathNoticePromise`. Only the first notice counts. */
  declareDead(notice: DeathNotice): void {
    this.#hasEnded = true;
    this.#resolveDeclaredDead(notice);
  }

  /** Publishes the application's metadata for this node, together with the entity types that the node hosts. */
  #publishMetadata(): void {
    const { membership, observedOwnership, discovery } = this.components;
    membership?.setMetadata({ ...this.#metadata, ...observedOwnership?.types });
    discovery?.markRegistrationStale();
  }
}

/**
 * Returns the steps with which an incarnation leaves the cluster gracefully: deregister from discovery, flush the
 * outgoing messages, and notify the members.
 */
function leavingSteps(components: Components, config: CompleteConfig): readonly ShutdownStep[] {
  const { discovery, remoting, directorySync, membership } = components;
  const { nodeId, runtime } = config;
  let isFlushed = false;
  const flush = async (ms: number): Promise<void> => {
    directorySync?.beginFlush();
    isFlushed = await completesWithin(runtime, ms, async (signal) => remoting?.flushed({ signal }));
  };
  const announce = async (ms: number): Promise<void> => {
    if (isFlushed)
      await completesWithin(runtime, Math.min(ms, topicFlushAckTimeoutMs), async () =>
        directorySync?.announceFlushed(),
      );
  };
  return [
    { name: 'deregister', share: 0.2, run: async () => discovery?.deregister(nodeId) },
    { name: 'flush', share: 0.5, run: flush },
    { name: 'announce', share: 0.3, run: announce },
    { name: 'leave', share: 0.9, run: async () => membership?.leave() },
  ];
}
