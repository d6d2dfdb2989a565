// Fails over between the hosts of one etcd cluster. A request goes to the host that responded last, then to
// each of the others, and backs off with jitter after a round of failures. Both the time and the number of
// attempts are bounded.

import { ActorError, isActorError, type Runtime } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { EtcdEndpoint } from './endpoint.ts';
import type { EtcdSettings } from './options.ts';
import { retryDelayMs, withRequestTimeout } from './timeouts.ts';

export interface RequestOptions {
  readonly signal: AbortSignal;
  /**
   * How many more times to try all hosts after each of them has failed once.
   * @defaultValue 2
   */
  readonly retries?: number;
}

export class EndpointPool {
  readonly #endpoints: readonly EtcdEndpoint[];
  readonly #settings: EtcdSettings;
  readonly #runtime: Runtime;
  #currentIndex: number;

  constructor(all: readonly EtcdEndpoint[], settings: EtcdSettings, runtime: Runtime) {
    this.#endpoints = all;
    this.#settings = settings;
    this.#runtime = runtime;
    // A random first host spreads the load of nodes that start together.
    this.#currentIndex = Math.floor(runtime.random() * all.length);
  }

  /**
   * Runs the request on one host after another, and returns the first successful result.
   * @throws {@link ActorError} ACTOR_DISCOVERY_UNAVAILABLE if no host responded in any round.
   * ACTOR_UNAUTHENTICATED as soon as one host rejects this client, because all hosts share the same users.
   * The signal's reason if it aborts.
   */
  async request<T>(
    operation: string,
    body: (endpoint: EtcdEndpoint) => Promise<T>,
    options: RequestOptions,
  ): Promise<T> {
    const { signal, retries = 2 } = options;
    let cause: unknown;
    for (let round = 0; round <= retries; round += 1) {
      if (round > 0) await pause(this.#runtime, retryDelayMs(round, this.#runtime.random()), signal);
      for (const _ of this.#endpoints) {
        signal.throwIfAborted();
        const index = this.#currentIndex;
        const endpoint = this.#endpoints[index] as EtcdEndpoint;
        try {
          const ms = this.#settings.requestTimeoutMs;
          return await withRequestTimeout(body(endpoint), { runtime: this.#runtime, ms, signal });
        } catch (error) {
          signal.throwIfAborted();
          if (isActorError(error) && !error.retryable) throw error;
          cause = error;
          this.#failOver(index);
        }
      }
    }
    throw new ActorError(
      'ACTOR_DISCOVERY_UNAVAILABLE',
      `The etcd request "${operation}" failed on every host. Check that etcd is running and reachable at discovery.hosts.`,
      {
        details: { operation, hosts: this.#settings.hosts, rounds: retries + 1 },
        cause,
      },
    );
  }

  /** Closes all connections, which fails the requests in flight. A later request reconnects. */
  close(): void {
    for (const endpoint of this.#endpoints) endpoint.reset(true);
  }

  #failOver(index: number): void {
    // Resetting ends the host's watches, which would otherwise stay silent forever if the host hangs.
    this.#endpoints[index]?.reset();
    // A concurrent request may already have moved to the next host.
    if (this.#currentIndex === index) this.#currentIndex = (index + 1) % this.#endpoints.length;
  }
}
