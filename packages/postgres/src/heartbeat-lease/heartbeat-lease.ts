// Keeps this process's heartbeat lease, as described in docs/reference/ownership.md.
//
// The process renews the lease by updating its row, in which it also lists its witnesses: the processes that
// may revoke the lease. While the database doesn't respond, it asks all witnesses to extend the lease instead.

import { isActorError, type NodeId, type Timer, type Unsubscribe } from '@actor/core';
import {
  type ConsensusContext,
  type HeartbeatLease,
  type HeartbeatLeaseListener,
  type Moment,
  momentOf,
  pause,
} from '@actor/core/plugin';

import type { ClusterStore } from '../log/cluster-tables.ts';
import { ExtensionChannel, type ExtensionMessage } from './extension-channel.ts';
import type { ConfirmedHeartbeat } from './heartbeat-table.ts';
import { OwnLease } from './own-lease.ts';
import { PeerLeases } from './peer-leases.ts';

export interface HeartbeatLeaseOptions {
  readonly context: Pick<ConsensusContext, 'runtime' | 'logger' | 'channel' | 'nodeId'>;
  readonly table: ClusterStore['heartbeats'];
  readonly processId: string;
  readonly leaseMs: number;
}

const heartbeatIntervalMs = 1_000;
/** How long a heartbeat may stay unconfirmed before the witnesses are asked, and how often they are asked again. */
const extensionIntervalMs = 250;
const pendingRequestsMax = 32;
/** The interval between attempts if the table is missing or the role may not use it. */
const unusableRetryMs = 60_000;

export class PostgresHeartbeatLease implements HeartbeatLease {
  readonly processId: string;
  readonly #options: HeartbeatLeaseOptions;
  readonly #own: OwnLease;
  readonly #peers: PeerLeases;
  readonly #channel: ExtensionChannel;
  readonly #listeners = new Set<HeartbeatLeaseListener>();
  readonly #stopController = new AbortController();
  #wakeController = new AbortController();
  #loopPromise: Promise<void> | undefined;
  #lastBeat = 0;
  /** The last heartbeat that is known to be stored, or undefined if the row has to be created. */
  #confirmed: ConfirmedHeartbeat | undefined;
  #isRevoked = false;
  #hasWarnedOfTable = false;
  #wasExpired = false;
  #lastRequestNumber = 0;
  /** When each recent request for an extension was sent. */
  readonly #pendingRequests = new Map<number, Moment>();
  #extensionTimer: Timer | undefined;

  constructor(options: HeartbeatLeaseOptions) {
    const { context, table, processId, leaseMs } = options;
    this.processId = processId;
    this.#options = options;
    this.#own = new OwnLease(context.runtime, leaseMs);
    this.#peers = new PeerLeases({
      ...context,
      table,
      processId,
      isConnected: (nodeId) => this.#channel.isConnected(nodeId),
    });
    this.#channel = new ExtensionChannel(context, {
      onMessage: (nodeId, message) => this.#onMessage(nodeId, message),
      onDisconnected: (nodeId) => this.#onDisconnected(nodeId),
    });
  }

  get remainingMs(): number {
    return this.#isRevoked ? 0 : this.#own.remainingMs;
  }

  get graceRemainingMs(): number {
    return this.#isRevoked ? 0 : this.#own.graceRemainingMs;
  }

  subscribe(listener: HeartbeatLeaseListener): Unsubscribe {
    this.#listeners.add(listener);
    return () => this.#listeners.delete(listener);
  }

  revocableInMs(processId: string): number {
    return this.#peers.revocableInMs(processId);
  }

  revoke(processId: string): Promise<boolean> {
    return this.#peers.revoke(processId);
  }

  start(): void {
    this.#loopPromise = this.#runLoop();
  }

  /** Stops renewing the lease, and deletes its row after the current heartbeat has finished. */
  async stop(): Promise<void> {
    this.#stopController.abort();
    this.#channel.stop();
    this.#extensionTimer?.cancel();
    await this.#loopPromise;
    if (this.#confirmed !== undefined)
      await this.#options.table.delete({ processId: this.processId, beat: this.#lastBeat });
  }

  async #runLoop(): Promise<void> {
    const { runtime } = this.#options.context;
    const { signal } = this.#stopController;
    while (!signal.aborted) {
      this.#wakeController = new AbortController();
      const startMs = runtime.monotonicMs();
      // After a stall, there is no time to wait for the database before asking the witnesses.
      const askInMs = this.#own.remainingMs < heartbeatIntervalMs ? 0 : extensionIntervalMs;
      this.#extensionTimer ??= runtime.after(askInMs, () => this.#requestExtensions());
      const intervalMs = await this.#sendHeartbeat().then(
        () => heartbeatIntervalMs,
        (error: unknown) => this.#handleFailure(error),
      );
      const delayMs = Math.max(intervalMs / 10, intervalMs - (runtime.monotonicMs() - startMs));
      await pause(runtime, delayMs, signal, this.#wakeController.signal);
    }
  }

  async #sendHeartbeat(): Promise<void> {
    const { context, table, processId, leaseMs } = this.#options;
    const isNewRow = this.#confirmed === undefined;
    if (isNewRow) await table.insert({ processId, nodeId: context.nodeId, leaseMs });
    // A new row gets witnesses only with its second heartbeat, when `renew` can tell it from a later row.
    const witnesses = this.#peers.running.filter(
      ({ nodeId }) => !isNewRow && this.#channel.isConnected(nodeId),
    );
    const sent = momentOf(context.runtime);
    this.#warnIfExpired();
    if (this.#own.addWitnesses(witnesses, sent)) this.#notifyListeners();
    const beat = (this.#lastBeat += 1);
    const row = { processId, beat, witnesses: witnesses.map((witness) => witness.processId) };
    const result = await table.renew(row, this.#confirmed);
    if (result === undefined) return;
    this.#peers.update(result);
    this.#confirmed = result.isRenewed ? { beat, floor: result.floor } : undefined;
    if (!result.isRenewed) {
      if (isNewRow) return;
      this.#change(() => (this.#isRevoked = true));
      this.#wakeController.abort();
      return;
    }
    this.#extensionTimer?.cancel();
    this.#extensionTimer = undefined;
    this.#hasWarnedOfTable = false;
    if (this.#isRevoked) for (const listener of this.#listeners) listener.onRevoked();
    this.#change(() => {
      this.#isRevoked = false;
      this.#own.confirmHeartbeat(witnesses, sent);
    });
  }

  /** Returns the time until the next attempt. The consensus heartbeat reports an unavailable database. */
  #handleFailure(error: unknown): number {
    if (!isActorError(error) || error.retryable) return heartbeatIntervalMs;
    const hasLease = this.#own.witnesses.length > 0;
    const effect = hasLease
      ? "this node's entities stop if another node stops before that is fixed"
      : 'if this node crashes, its entities are unavailable until leaseMs has passed';
    if (!this.#hasWarnedOfTable)
      this.#options.context.logger.warn({ err: error }, `can't use the table cluster_heartbeat; ${effect}`);
    this.#hasWarnedOfTable = true;
    return this.#lastBeat === 0 ? unusableRetryMs : heartbeatIntervalMs;
  }

  #requestExtensions(): void {
    const { runtime } = this.#options.context;
    const { witnesses } = this.#own;
    this.#extensionTimer = undefined;
    if (witnesses.length === 0) return;
    this.#extensionTimer = runtime.after(extensionIntervalMs, () => this.#requestExtensions());
    const number = (this.#lastRequestNumber += 1);
    this.#pendingRequests.set(number, momentOf(runtime));
    this.#pendingRequests.delete(number - pendingRequestsMax);
    for (const { nodeId, processId } of witnesses)
      this.#channel.send(nodeId, { kind: 'request', number, from: this.processId, to: processId });
  }

  #onDisconnected(nodeId: NodeId): void {
    this.#peers.recordDisconnect(nodeId);
    this.#change(() => this.#own.recordDisconnect(nodeId));
    // The peer may have crashed. Its lease is counted from the moment this process reads its last heartbeat.
    this.#wakeController.abort();
  }

  #onMessage(nodeId: NodeId, { kind, number, from, to }: ExtensionMessage): void {
    if (to !== this.processId) return;
    if (kind === 'request') {
      if (this.#peers.extend(from)) this.#channel.send(nodeId, { kind: 'grant', number, from: to, to: from });
      return;
    }
    const sent = this.#pendingRequests.get(number);
    if (sent !== undefined) this.#change(() => this.#own.extend(from, sent));
  }

  #warnIfExpired(): void {
    const { context, leaseMs } = this.#options;
    const isExpired = this.#own.remainingMs === 0;
    if (isExpired && !this.#wasExpired)
      context.logger.warn(
        { leaseMs },
        "this node's heartbeat lease expired, which pauses its entities; they restart if its event loop is blocked for longer than stallTimeoutMs",
      );
    this.#wasExpired = isExpired;
  }

  #change(apply: () => void): void {
    this.#warnIfExpired();
    apply();
    this.#notifyListeners();
  }

  #notifyListeners(): void {
    for (const listener of this.#listeners) listener.onChange();
  }
}
