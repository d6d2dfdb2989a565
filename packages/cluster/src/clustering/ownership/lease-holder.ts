// This node's side of consensus-based ownership: it keeps the node registered in the shard table, and has the
// lease of that registration renewed.

import { ActorError, isActorError, type Metadata } from '@actor/core';
import { clockDriftMax, pause } from '@actor/core/plugin';
import { completesWithin } from '../../primitives/shutdown.ts';
import { DuplicateDetector, type DuplicateDetectorOptions } from './duplicate-process.ts';
import { commitIdempotent } from './idempotent-command.ts';
import { LeaseRenewer, type LeaseRenewerOptions } from './lease-renewer.ts';
import { shardCountError } from './observed-ownership.ts';
import type { RegistrationResult } from './shard-table.ts';
import type { ChangedTypes, EntityTypeSpec } from './entity-type-spec.ts';
import { type Host, noStateVersion, stateVersionOf, type StoredFormat } from './host.ts';
import { eligibleHosts } from './placement.ts';
import { bindingOf, newerBinding, type StoreBinding, unknownBinding } from './store-binding.ts';
import { commandRetryMs, decode, encode, type TableCommand } from './table-command.ts';

export interface LeaseHolderOptions extends DuplicateDetectorOptions, LeaseRenewerOptions {
  readonly host: Omit<Host, 'id' | 'kinds'>;
  /**
   * The host id of this process's previous incarnation, if all its entities have stopped. Registering removes
   * that host from the shard table.
   */
  readonly replaces: number | undefined;
  /** Returns the cluster's settings for an entity type, from this node's copy of the shard table. */
  readonly getAgreedSpec: (type: string) => EntityTypeSpec | undefined;
  /** The entity types that this process has already registered. All its incarnations share the set. */
  readonly registered: Set<string>;
  /** Called when this node must rejoin with a new incarnation number. The lease holder has stopped by then. */
  readonly onIncarnationTaken: () => void;
  /** Called after an eviction, before this node registers again. */
  readonly onEvicted?: () => void;
  /** Returns true while this node must stay out of the shard table. */
  readonly isWithdrawn?: () => boolean;
}

/** The data that was last written to the shard table for this node. */
interface Registration {
  readonly kinds: readonly EntityTypeSpec[];
  readonly metadata: Metadata;
  readonly isLeaving: boolean;
  readonly supersedes: number;
  readonly declinedTypes: readonly string[];
  readonly bindingChanges: number;
  readonly formatVersions: Host['formatVersions'];
}

/** Limits the size of a registration, because an application can compute the names of its collections. */
const formatsPerTypeMax = 64;

/**
 * `leave` is retried for this long, or for a longer lease. By then a leader has evicted the host anyway, and without a
 * quorum, as when a whole cluster stops, no attempt can succeed.
 */
const leaveTimeoutMinMs = 5_000;

const isCollection = (format: string): format is `collection:${string}` => format.startsWith('collection:');

export class LeaseHolder {
  readonly renewer: LeaseRenewer;
  readonly #options: LeaseHolderOptions;
  readonly #duplicates: DuplicateDetector;
  readonly #stopController = new AbortController();
  readonly #entityTypes = new Map<string, EntityTypeSpec>();
  readonly #stateVersions = new Map<string, number>();
  #readerVersions: Host['readerVersions'];
  /** Each change replaces the object. */
  #formatVersions: NonNullable<Host['formatVersions']> = {};
  /** The entity types whose shards this node doesn't accept. Each change replaces the array. */
  #declinedTypes: readonly string[] = [];
  readonly #offeredBindings = new Map<string, StoreBinding>();
  #bindingChanges = 0;
  #metadata: Metadata;
  /** The most recent host id, which is kept after an eviction. */
  #lastHostId: number | undefined;
  #isLeaving = false;
  /** The host id that this node gave up when it withdrew. Its removal may be committed at any later time. */
  #abandonedHostId: number | undefined;
  #pendingRegistration: Promise<void> | undefined;
  readonly #rejectionsByEntityType = new Map<string, ActorError>();

  constructor(options: LeaseHolderOptions) {
    this.#options = options;
    this.#metadata = options.host.metadata;
    this.renewer = new LeaseRenewer(options, () => this.#onEvicted());
    this.#duplicates = new DuplicateDetector(options);
  }

  /** This node's host id in the shard table, or undefined while it isn't registered. */
  get id(): number | undefined {
    return this.renewer.hostId;
  }

  /** True if this node may act as an owner. */
  get isHeld(): boolean {
    return this.renewer.remainingMs > 0;
  }

  /** True once the node has stopped accepting shards. */
  get isLeaving(): boolean {
    return this.#isLeaving;
  }

  /**
   * Registers an entity type. @throws {@link ActorError} ACTOR_CONFIG_INVALID if the cluster uses a different
   * shard count for it.
   */
  async addEntityType(
    spec: EntityTypeSpec,
    stateVersion = 1,
    readerVersion: number = stateVersion,
  ): Promise<void> {
    // Version 1 is the default, and is omitted to keep the registration small.
    if (stateVersion > 1) this.#stateVersions.set(spec.name, stateVersion);
    if (readerVersion < stateVersion)
      this.#readerVersions = { ...this.#readerVersions, [spec.name]: readerVersion };
    this.#rejectionsByEntityType.delete(spec.name);
    this.#entityTypes.set(spec.name, spec);
    try {
      await this.#register();
    } catch (error) {
      this.#entityTypes.delete(spec.name);
      throw error;
    }
    const refusal = this.#rejectionsByEntityType.get(spec.name);
    if (refusal !== undefined) throw refusal;
  }

  setAcceptsShards(type: string, isAccepting: boolean): void {
    const others = this.#declinedTypes.filter((name) => name !== type);
    this.#declinedTypes = isAccepting ? others : [...others, type];
    // Without an id, the next registration is still to come or in flight, and will include the change.
    if (this.id !== undefined && this.#entityTypes.has(type)) this.#registerInBackground();
  }

  /** See {@link Ownership.announceFormat}. */
  announceFormat(type: string, format: StoredFormat, version: number): void {
    const known = this.#formatVersions[type];
    if (version <= (known?.[format] ?? 0) || Object.keys(known ?? {}).length >= formatsPerTypeMax) return;
    this.#formatVersions = { ...this.#formatVersions, [type]: { ...known, [format]: version } };
    if (this.id !== undefined && this.#entityTypes.has(type)) this.#registerInBackground();
  }

  /**
   * Announces the collections that other hosts of this version have used, because their items outlast those hosts.
   * A higher version doesn't adopt them, because it may be a rollback to code that can't read them.
   */
  adoptCollections(hosts: Iterable<Host>, changed: ChangedTypes): void {
    for (const host of hosts) {
      const { appVersion, formatVersions = {} } = host;
      if (appVersion !== this.#options.host.appVersion) continue;
      for (const type of changed ?? Object.keys(formatVersions)) {
        if (stateVersionOf(host, type) !== (this.#stateVersions.get(type) ?? 1)) continue;
        for (const [format, version] of Object.entries(formatVersions[type] ?? {}))
          if (isCollection(format)) this.announceFormat(type, format, version);
      }
    }
  }

  /** See {@link StoreBindings.offer}. */
  async offerBinding(type: string, binding: StoreBinding): Promise<void> {
    this.#offeredBindings.set(type, binding);
    const agreed = bindingOf(this.#options.getAgreedSpec(type));
    if (!this.#entityTypes.has(type) || binding.generation <= agreed.generation) return;
    this.#bindingChanges += 1;
    await this.#register();
  }

  /** Resolves once this node is registered in the shard table, even if it hosts no entity types. */
  async ensureRegistered(): Promise<void> {
    if (this.id === undefined) await this.#register();
  }

  /** Updates this node's metadata in the shard table. */
  updateMetadata(metadata: Metadata): void {
    this.#metadata = metadata;
    if (this.#entityTypes.size > 0) this.#registerInBackground();
  }

  /** Checks whether another process has registered under this node's id. Call it whenever the table changes. */
  checkForDuplicates(): void {
    if (this.#stopController.signal.aborted) return;
    const action = this.#duplicates.check(this.#lastHostId);
    if (action === 'register') this.#registerInBackground();
    if (action !== 'rejoin') return;
    // Forget the shared host id now. The next incarnation must not remove a host whose lease the other process holds.
    this.stop();
    this.#options.onIncarnationTaken();
  }

  /**
   * Registers this node with no entity types, so that its shards move away. The lease is still renewed, so
   * that entities can finish their work.
   */
  handOver(): void {
    this.#isLeaving = true;
    if (this.id !== undefined) this.#registerInBackground();
    this.#options.onLeaseChanged();
  }

  get hasEntityTypes(): boolean {
    return this.#entityTypes.size > 0;
  }

  /** Returns true if the hosts can run each of this node's entity types, and read the states that it stores. */
  canBeReplacedBy(hosts: readonly Host[]): boolean {
    return [...this.#entityTypes.values()].every((spec) =>
      eligibleHosts(this.#options.getAgreedSpec(spec.name) ?? spec, hosts).some(
        (other) =>
          stateVersionOf(other, spec.name) >=
          (this.#readerVersions?.[spec.name] ?? this.#stateVersions.get(spec.name) ?? 1),
      ),
    );
  }

  /**
   * Gives up the lease, and then leaves the shard table. There is no graceful handover, because that needs a working
   * store and table, which an impaired node may lack.
   */
  withdraw(): void {
    if (!this.#stopController.signal.aborted) void this.#withdraw();
  }

  /** Registers this node again after a withdrawal. */
  resume(): void {
    this.#registerInBackground();
  }

  async #withdraw(): Promise<void> {
    const { runtime, leaseMs } = this.#options;
    const { signal } = this.#stopController;
    const host = this.id;
    if (host === undefined) return;
    this.#abandonedHostId = host;
    if (this.isHeld) this.#options.lostLeases?.add(1);
    this.renewer.stop();
    // Entities and lock holders get as much time to stop as after an expired lease.
    await pause(runtime, leaseMs * clockDriftMax, signal);
    if (signal.aborted) return;
    const command = { do: 'leave', host, isWithdrawal: true } satisfies TableCommand;
    // If the proposal fails, the leader evicts the host.
    await commitIdempotent(this.#options, command, { signal }).catch(() => {});
  }

  /** Removes this node from the shard table, with retries that end by `untilMs`. Call it after all entities have stopped. */
  async leave(untilMs: number): Promise<void> {
    const { consensus, runtime, leaseMs, isWithdrawn } = this.#options;
    const remainingMs = (): number => untilMs - runtime.monotonicMs();
    // The result of a registration in flight has the host id to remove.
    const pending = this.id === undefined ? this.#pendingRegistration : undefined;
    if (pending !== undefined && consensus.leader() !== undefined && isWithdrawn?.() !== true)
      // After a lease, the leader evicts the host anyway.
      await completesWithin(runtime, Math.min(remainingMs() / 2, leaseMs), () => pending.catch(() => {}));
    const host = this.id;
    this.stop();
    const timeoutMs = Math.min(remainingMs(), Math.max(leaveTimeoutMinMs, leaseMs));
    if (host !== undefined) await commitIdempotent(this.#options, { do: 'leave', host }, { timeoutMs });
  }

  stop(): void {
    this.#stopController.abort(new ActorError('ACTOR_NODE_STOPPED', 'The node has been stopped.'));
    this.renewer.stop();
  }

  #onEvicted(): void {
    this.#options.logger.warn(
      {},
      'this node was evicted and its entities moved to other nodes; registering again',
    );
    this.#options.onEvicted?.();
    this.#registerInBackground();
  }

  #register(): Promise<void> {
    this.#pendingRegistration ??= this.#registerUntilCurrent();
    return this.#pendingRegistration;
  }

  /**
   * Registers this node repeatedly until the table is up to date, including entity types that were added in
   * the meantime.
   */
  async #registerUntilCurrent(): Promise<void> {
    try {
      let registered: Registration | undefined;
      do registered = await this.#proposeRegistration();
      while (registered === undefined || !this.#isUpToDate(registered));
    } finally {
      // Clear this synchronously, so that the next caller starts a new registration.
      this.#pendingRegistration = undefined;
    }
  }

  #isUpToDate({
    kinds,
    metadata,
    isLeaving,
    supersedes,
    declinedTypes,
    bindingChanges,
    formatVersions,
  }: Registration): boolean {
    if (this.#stopController.signal.aborted) return true;
    if (bindingChanges !== this.#bindingChanges || formatVersions !== this.#formatVersions) return false;
    if (supersedes !== this.#duplicates.supersedes || declinedTypes !== this.#declinedTypes) return false;
    const names = new Set(kinds.map(({ name }) => name));
    const hasTypes = isLeaving || [...this.#entityTypes.keys()].every((name) => names.has(name));
    return hasTypes && metadata === this.#metadata && isLeaving === this.#isLeaving;
  }

  /**
   * Returns the entity types to register, with their settings. A type's local settings are sent only the
   * first time that this process registers it. Later registrations repeat the cluster's settings, so that
   * they don't overwrite newer settings from other nodes.
   */
  #entityTypesToRegister(): readonly EntityTypeSpec[] {
    const { getAgreedSpec, registered } = this.#options;
    if (this.#isLeaving) return [];
    return [...this.#entityTypes.values()].map((typeSpec) => {
      const agreed = getAgreedSpec(typeSpec.name);
      const spec = (registered.has(typeSpec.name) ? agreed : undefined) ?? typeSpec;
      if (typeSpec.binding === undefined) return spec;
      const offered = this.#offeredBindings.get(typeSpec.name) ?? typeSpec.binding;
      return { ...spec, binding: newerBinding(agreed ? bindingOf(agreed) : unknownBinding, offered) };
    });
  }

  /**
   * Proposes one registration, with retries. Resolves to undefined if the table rejected the registration
   * because an entity type has a conflicting shard count.
   */
  async #proposeRegistration(): Promise<Registration | undefined> {
    const { consensus, runtime, replaces, leaseMs, registered } = this.#options;
    const { signal } = this.#stopController;
    for (; ; await pause(runtime, commandRetryMs, signal)) {
      signal.throwIfAborted();
      if (this.#options.isWithdrawn?.() === true) continue;
      const isLeaving = this.#isLeaving;
      const types = this.#entityTypesToRegister();
      const metadata = this.#metadata;
      const declinedTypes = this.#declinedTypes;
      const versions = new Map(this.#stateVersions);
      for (const name of declinedTypes) versions.set(name, noStateVersion);
      const stateVersions = versions.size === 0 ? undefined : Object.fromEntries(versions);
      const { supersedes } = this.#duplicates;
      const formatVersions = this.#formatVersions;
      const registration = {
        kinds: types,
        metadata,
        isLeaving,
        supersedes,
        declinedTypes,
        bindingChanges: this.#bindingChanges,
        formatVersions,
      };
      const readerVersions = this.#readerVersions;
      const host = {
        ...this.#options.host,
        metadata,
        stateVersions,
        readerVersions,
        formatVersions,
        supersedes,
      };
      const command = { do: 'enter', host, kinds: types, replaces } satisfies TableCommand;
      try {
        const receipt = await consensus.propose(encode(command), { signal, timeoutMs: leaseMs });
        // If this incarnation stopped in the meantime, it must not start renewing the lease.
        if (receipt.kind !== 'committed' || signal.aborted) return registration;
        const result = decode<RegistrationResult>(receipt.result);
        if ('outlivedBy' in result) this.#assertMayRetry(result.outlivedBy, receipt.term);
        else if ('conflict' in result || this.#mayUse(result.host)) {
          if (!this.#applyRegistrationResult(result)) return undefined;
          for (const { name } of types) registered.add(name);
          return registration;
        }
      } catch (error) {
        if (!isActorError(error) || !error.retryable) throw error;
      }
    }
  }

  #mayUse(hostId: number): boolean {
    return this.#options.isWithdrawn?.() !== true && hostId !== this.#abandonedHostId;
  }

  /** @throws {@link ActorError} ACTOR_NAME_TAKEN if the newer incarnation that is registered must be alive. */
  #assertMayRetry(incarnation: number, term: number): void {
    const { host } = this.#options;
    if (this.#duplicates.shouldRetry(incarnation, term, commandRetryMs)) return;
    const message = `A newer incarnation of the node ${host.nodeId} is already registered. Check that no other process uses the same node id.`;
    throw new ActorError('ACTOR_NAME_TAKEN', message, { details: { incarnation } });
  }

  /** Applies the result of a registration. Returns false if an entity type was rejected. */
  #applyRegistrationResult(entry: Exclude<RegistrationResult, { outlivedBy: number }>): boolean {
    if ('conflict' in entry) {
      const { name, shards } = entry.conflict;
      this.#entityTypes.delete(name);
      this.#rejectionsByEntityType.set(name, shardCountError(name, shards));
      return false;
    }
    this.#duplicates.recordRegistration();
    if (entry.host === this.id) return true;
    this.#lastHostId = entry.host;
    this.renewer.start(entry.host, entry.version ?? 0);
    this.#options.onLeaseChanged();
    return true;
  }

  #registerInBackground(): void {
    const { logger } = this.#options;
    this.#register().catch((error: unknown) => {
      if (!this.#stopController.signal.aborted)
        logger.error({ err: error }, 'failed to register in the shard table; this node cannot run entities');
    });
  }
}
