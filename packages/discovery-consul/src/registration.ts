// Keeps one node registered with the agent and its TTL check passing. One loop sends all requests, so they cannot overtake each other.
// After any failure the loop registers again: that is idempotent, and the agent may have lost its state.

import { ActorError } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { Components } from './components.ts';
import { retryDelayMs } from './request-delays.ts';
import type { ServiceDefinition } from './service-entry.ts';

export interface RegistrationOptions extends Components {
  /** Cancels all requests, including the final deregistration. */
  readonly deadline: AbortSignal;
}

interface RegistrationWaiter {
  readonly resolve: () => void;
  readonly reject: (error: unknown) => void;
}

export class Registration {
  readonly #options: RegistrationOptions;
  readonly #heartbeatLoopPromise: Promise<void>;
  #service: ServiceDefinition;
  /**
   * Incremented whenever the node must register again. The agent is up to date when `#sentRegistrationVersion` equals
   * this value.
   */
  #registrationVersion = 1;
  #sentRegistrationVersion = 0;
  #waiters: RegistrationWaiter[] = [];
  #wakeController = new AbortController();
  #isEnded = false;

  constructor(service: ServiceDefinition, options: RegistrationOptions) {
    this.#service = service;
    this.#options = options;
    this.#heartbeatLoopPromise = this.#runLoop();
  }

  get serviceId(): string {
    return this.#service.ID;
  }

  /** Whether the agent has accepted the registration at least once. */
  get wasAccepted(): boolean {
    return this.#sentRegistrationVersion > 0;
  }

  /** Whether the agent has the current registration, as far as this node knows. */
  get isAgentUpToDate(): boolean {
    return this.#sentRegistrationVersion === this.#registrationVersion;
  }

  /** Resolves when the agent has accepted the registration. Rejects if the next attempt fails; the loop keeps trying. */
  waitUntilAccepted(): Promise<void> {
    return new Promise((resolve, reject) => this.#waiters.push({ resolve, reject }));
  }

  /** Registers again without delay, optionally with a new definition. */
  refresh(service: ServiceDefinition = this.#service): void {
    this.#service = service;
    this.#registrationVersion += 1;
    this.#wakeController.abort();
  }

  /** Stops the loop and deregisters. It waits for a request in flight, which could otherwise recreate the registration. */
  async end(): Promise<void> {
    this.#isEnded = true;
    this.#wakeController.abort();
    await this.#heartbeatLoopPromise;
    await this.#options.client.deregister(this.serviceId, [this.#options.deadline]);
  }

  async #runLoop(): Promise<void> {
    const { settings, runtime, logger, known } = this.#options;
    const { serviceId } = this;
    let failures = 0;
    while (!this.#isEnded) {
      this.#wakeController = new AbortController();
      let delayMs = settings.ttlMs / 3;
      try {
        await this.#registerAndHeartbeat();
        if (failures > 0) logger.info({ serviceId }, 'the node is registered in Consul again');
        failures = 0;
      } catch (error) {
        if (this.#isEnded) break;
        failures += 1;
        this.#registrationVersion += 1;
        known.recordDisruption();
        const level = failures === 1 ? 'warn' : 'debug';
        logger[level]({ err: error, serviceId }, 'failed to update the registration in Consul; retrying');
        for (const { reject } of this.#waiters.splice(0)) reject(error);
        // Retry at least once per heartbeat interval. With a longer backoff, the health check could expire
        // even though the agent is available again.
        delayMs = Math.min(delayMs, retryDelayMs(failures, runtime.random()));
      }
      await pause(runtime, delayMs, this.#wakeController.signal);
    }
    const ended = new ActorError('ACTOR_NODE_STOPPED', 'The node was deregistered while it was registering.');
    for (const { reject } of this.#waiters.splice(0)) reject(ended);
  }

  async #registerAndHeartbeat(): Promise<void> {
    const { client, deadline } = this.#options;
    const version = this.#registrationVersion;
    if (!this.isAgentUpToDate) await client.register(this.#service, [deadline]);
    // Always send a heartbeat, even right after registering. Registering again doesn't reset an existing
    // health check, which may be in the critical state.
    await client.heartbeat(this.serviceId, [deadline]);
    this.#sentRegistrationVersion = version;
    if (this.isAgentUpToDate) for (const { resolve } of this.#waiters.splice(0)) resolve();
  }
}
