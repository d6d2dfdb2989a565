// The in-memory network ("fabric") of the memory transport, which maps addresses to transports. Transports
// share a fabric explicitly and there is no global one, so two tests in one process can't interfere. The
// fabric never loses, delays or reorders frames; use the testkit's fault network to inject faults.

import { ActorError, formatAddress, type NodeAddress, parseAddress } from '@actor/core';
import type { LinkOwner, MemoryLink } from './link.ts';

/** The interface that a bound transport exposes to the fabric. */
export interface MemoryEndpoint extends LinkOwner {
  readonly clusterName: string;
  /** Performs the handshake check. Returns the error that refuses the link, or undefined to accept it. */
  refuses(other: MemoryEndpoint): ActorError | undefined;
  /** Hands this endpoint its end of a newly created link. */
  attach(link: MemoryLink): void;
  /** Simulates a process crash: nothing is flushed, and no local listener is notified. */
  vanish(): void;
}

/**
 * An in-process network on which memory transports find each other by address. Create it with {@link
 * memoryFabric}.
 *
 * @example
 * const fabric = memoryFabric();
 * const cluster = new ClusterManager({ ...config, host: 'a', port: 1, transport: memory({ fabric }) });
 * await cluster.start();
 * fabric.crash('a:1');
 */
export class MemoryFabric {
  readonly #endpoints = new Map<string, MemoryEndpoint>();
  /** Endpoints that are stopping. They accept no new links, but their links still deliver queued frames. */
  readonly #stoppingEndpoints = new Set<MemoryEndpoint>();
  #nextPort = 1;

  /**
   * Returns the address to bind. For port 0 it picks a free port.
   * @throws {@link ActorError} ACTOR_BIND_FAILED if the address is in use or the host has no free port.
   */
  claim({ host, port }: NodeAddress): NodeAddress {
    if (port !== 0) {
      if (this.#endpoints.has(formatAddress({ host, port })))
        throw bindFailedError({ host, port }, 'is already in use');
      return { host, port };
    }
    for (let attempt = 0; attempt < 65_535; attempt += 1) {
      const free = { host, port: this.#nextPort };
      this.#nextPort = (this.#nextPort % 65_535) + 1;
      if (!this.#endpoints.has(formatAddress(free))) return free;
    }
    throw bindFailedError({ host, port }, 'has no free port left');
  }

  bind(endpoint: MemoryEndpoint): void {
    this.#endpoints.set(formatAddress(endpoint.identity.address), endpoint);
  }

  /** Frees the address of an endpoint that still has frames to flush. Call `unbind` when it has finished. */
  retire(endpoint: MemoryEndpoint): void {
    this.unbind(endpoint);
    this.#stoppingEndpoints.add(endpoint);
  }

  unbind(endpoint: MemoryEndpoint): void {
    this.#stoppingEndpoints.delete(endpoint);
    const key = formatAddress(endpoint.identity.address);
    if (this.#endpoints.get(key) === endpoint) this.#endpoints.delete(key);
  }

  find(address: NodeAddress): MemoryEndpoint | undefined {
    return this.#endpoints.get(formatAddress(address));
  }

  /**
   * Simulates a crash of the transport at the address, including one that is stopping. Its queues are lost,
   * its listeners get no further events, its peers see link-down, and the address becomes free immediately.
   * Returns false if there is no such transport.
   */
  crash(address: string | NodeAddress): boolean {
    const key = formatAddress(parseAddress(address));
    const stopping = [...this.#stoppingEndpoints].filter(
      ({ identity }) => formatAddress(identity.address) === key,
    );
    const endpoint = this.#endpoints.get(key);
    const crashing = endpoint === undefined ? stopping : [...stopping, endpoint];
    for (const each of crashing) each.vanish();
    return crashing.length > 0;
  }
}

/**
 * Creates an isolated in-memory network, for the `fabric` option of `memory()`.
 *
 * @example
 * ```ts
 * import { memory, memoryFabric } from '@actor/transport-memory';
 *
 * const fabric = memoryFabric();
 * export const transport = memory({ fabric });
 * ```
 */
export function memoryFabric(): MemoryFabric {
  return new MemoryFabric();
}

function bindFailedError(address: NodeAddress, why: string): ActorError {
  return new ActorError('ACTOR_BIND_FAILED', `${formatAddress(address)} ${why} in this fabric.`, {
    details: { host: address.host, port: address.port },
  });
}
