// Keeps one node registered in etcd by running the steps that LeaseState decides, until `end` is called. The
// registration survives outages and data loss of etcd.

import { ActorError, type Logger, type Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { EtcdEndpoint, EtcdEntry } from './endpoint.ts';
import type { EndpointPool } from './endpoint-pool.ts';
import { LeaseState } from './lease-state.ts';
import type { EtcdSettings } from './options.ts';
import { retryDelayMs } from './timeouts.ts';

export interface RegistrationOptions {
  readonly endpoints: EndpointPool;
  readonly settings: EtcdSettings;
  readonly runtime: Runtime;
  readonly logger: Logger;
}

interface WriteWaiter {
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export class Registration {
  readonly #options: RegistrationOptions;
  readonly #leaseState = new LeaseState();
  readonly #endController = new AbortController();
  #entry: EtcdEntry;
  readonly #waiters: WriteWaiter[] = [];
  #wakeController = new AbortController();
  #loggedLeaseLossCount = 0;
  readonly #leaseLoopPromise: Promise<void>;

  constructor(entry: EtcdEntry, options: RegistrationOptions) {
    this.#entry = entry;
    this.#options = options;
    this.#leaseLoopPromise = this.#runLoop();
  }

  get key(): string {
    return this.#entry.key;
  }

  /** Resolves when the value is stored in etcd. If it rejects, the write is retried in the background. */
  write(value: string): Promise<void> {
    this.#entry = { key: this.#entry.key, value };
    this.#leaseState.markStale();
    return new Promise((resolve, reject) => {
      this.#waiters.push({ resolve, reject });
      this.#wakeController.abort();
    });
  }

  /** Writes the key again if a listing at `revision` shows that it was deleted. */
  rewriteIfDeleted(revision: number): void {
    if (!this.#leaseState.recordMissingKey(revision)) return;
    this.#options.logger.warn({ key: this.key }, 'the registration was deleted from etcd; writing it again');
    this.#wakeController.abort();
  }

  /**
   * Revokes the lease, which deletes the key unless another process has overwritten it.
   * @throws {@link ActorError} ACTOR_DISCOVERY_UNAVAILABLE if etcd is unavailable. The lease then expires
   * with its TTL.
   */
  async end(signal: AbortSignal): Promise<void> {
    this.#endController.abort(new ActorError('ACTOR_NODE_STOPPED', 'The node was deregistered from etcd.'));
    await this.#leaseLoopPromise;
    const { lease } = this.#leaseState;
    if (lease === undefined) return;
    await this.#options.endpoints.request('revoke', (endpoint) => endpoint.revoke(lease), { signal });
  }

  async #runLoop(): Promise<void> {
    const { runtime, logger } = this.#options;
    const { signal } = this.#endController;
    let consecutiveFailures = 0;
    while (!signal.aborted) {
      try {
        await this.#runNextStep();
        if (consecutiveFailures > 0) logger.info({ key: this.key }, 'etcd is available again');
        consecutiveFailures = 0;
      } catch (error) {
        if (signal.aborted) break;
        consecutiveFailures += 1;
        const level = consecutiveFailures === 1 ? 'warn' : 'debug';
        logger[level]({ err: error, key: this.key }, 'failed to update the registration in etcd; retrying');
        for (const { reject } of this.#waiters.splice(0)) reject(error);
        const ms = retryDelayMs(consecutiveFailures, runtime.random());
        await pause(runtime, ms, signal, this.#nextWakeSignal());
      }
    }
    for (const { reject } of this.#waiters.splice(0)) reject(signal.reason);
  }

  async #runNextStep(): Promise<void> {
    const { endpoints, settings, runtime } = this.#options;
    const step = this.#leaseState.nextStep(runtime.monotonicMs());
    this.#logLeaseLoss();
    // The lease is timed from just before the request is sent, because etcd can't have started its timer
    // earlier.
    let sentMs = 0;
    const request = <T>(operation: string, send: (endpoint: EtcdEndpoint) => Promise<T>): Promise<T> => {
      const sendTimed = (endpoint: EtcdEndpoint): Promise<T> => {
        sentMs = runtime.monotonicMs();
        return send(endpoint);
      };
      return endpoints.request(operation, sendTimed, { signal: this.#endController.signal });
    };
    switch (step.kind) {
      case 'grant': {
        const { lease, ttlMs } = await request('grant', (endpoint) => endpoint.grant(settings.leaseTtlMs));
        this.#leaseState.recordGrant(lease, ttlMs, sentMs);
        break;
      }
      case 'put': {
        const entry = this.#entry;
        const revision = await request('put', (endpoint) => endpoint.put(entry, step.lease));
        if (revision === undefined) this.#leaseState.recordLeaseLoss();
        else if (entry === this.#entry) this.#onWritten(revision);
        break;
      }
      case 'renew': {
        const ttlMs = await request('keep-alive', (endpoint) => endpoint.keepAlive(step.lease));
        this.#leaseState.recordRenewal(ttlMs, sentMs);
        break;
      }
      case 'wait':
        await pause(runtime, step.ms, this.#endController.signal, this.#nextWakeSignal());
    }
  }

  #onWritten(revision: number): void {
    this.#leaseState.recordWrite(revision);
    for (const { resolve } of this.#waiters.splice(0)) resolve();
  }

  #logLeaseLoss(): void {
    if (this.#leaseState.lostLeaseCount === this.#loggedLeaseLossCount) return;
    this.#loggedLeaseLossCount = this.#leaseState.lostLeaseCount;
    this.#options.logger.warn({ key: this.key }, 'the etcd lease was lost; registering again');
  }

  /**
   * Returns the signal that wakes the registration loop from its next sleep. The signal aborts when there is
   * new work, such as a changed value to write. If it has already aborted, a new one is created, because the
   * lease state already records that work.
   */
  #nextWakeSignal(): AbortSignal {
    if (this.#wakeController.signal.aborted) this.#wakeController = new AbortController();
    return this.#wakeController.signal;
  }
}
