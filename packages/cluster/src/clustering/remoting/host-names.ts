// A cache of the IP addresses behind host names. It lets remoting recognise a member under another name without dialling anything.

import { isIP } from 'node:net';
import type { Logger, Runtime } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { completesWithin } from '../../primitives/shutdown.ts';
import { setNewest } from '../../primitives/bounded-map.ts';

export interface HostNamesOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** When false, only `localhost` is resolved. */
  readonly usesDns: boolean;
}

interface LookupResult {
  readonly ips: readonly string[];
  /** The value of the cache's invalidation counter (`generation`) when the lookup started. */
  readonly generation: number;
}

interface HostCacheEntry {
  /** The last successful lookup. It outlasts failures, so that an outage of DNS does not cut off a member. */
  readonly result: LookupResult | undefined;
  /** Why the last lookup failed, if it did. */
  readonly failure: string | undefined;
  /** The value of the cache's invalidation counter (`generation`) when the last lookup started. */
  readonly generation: number;
  readonly endedMs: number;
}

const ttlMs = 10_000;
/**
 * The age at which a cached lookup is refreshed in the background. Refreshing before the entry expires keeps
 * messages from waiting for DNS.
 */
const refreshAfterMs = ttlMs / 2;
const lookupTimeoutMs = 2_000;
const cachedHostsMax = 1_024;
const loopbackIps = ['127.0.0.1', '::1'];

export class HostNames {
  readonly #options: HostNamesOptions;
  /** The cached lookups by host name, oldest first. */
  readonly #entries = new Map<string, HostCacheEntry>();
  readonly #pendingLookups = new Map<string, Promise<void>>();
  readonly #stopController = new AbortController();
  #generation = 0;

  constructor(options: HostNamesOptions) {
    this.#options = options;
  }

  /**
   * The cache's invalidation counter, which `expireAll` increments. Lookups that started at a lower value are
   * expired.
   */
  get generation(): number {
    return this.#generation;
  }

  isDnsName(host: string): boolean {
    const { runtime, usesDns } = this.#options;
    if (!usesDns || runtime.lookupHost === undefined) return false;
    return isIP(host) === 0 && host.toLowerCase() !== 'localhost';
  }

  /**
   * Returns true if the two hosts share an IP address.
   * @param since - The lowest cache generation to trust. Lookups that started before it are ignored.
   */
  isSameHost(one: string, other: string, since: number): boolean {
    const ips = this.#ipsOf(other, since);
    return this.#ipsOf(one, since).some((ip) => ips.includes(ip));
  }

  /** Returns why the last lookup of the host failed, or undefined if it did not. */
  failureOf(host: string): string | undefined {
    return this.#entries.get(host)?.failure;
  }

  /** Returns true if a message that depends on these hosts must wait for a DNS lookup. */
  isAnyExpired(hosts: readonly string[]): boolean {
    return this.#oldestLookupMs(hosts) + ttlMs <= this.#options.runtime.monotonicMs();
  }

  /**
   * Returns a function that reports whether the lookups cached now for these hosts have since expired or
   * become due for a refresh.
   */
  createStalenessCheck(hosts: readonly string[]): () => boolean {
    const { runtime } = this.#options;
    const generation = this.#generation;
    const dueMs = this.#oldestLookupMs(hosts) + refreshAfterMs;
    return () => generation !== this.#generation || (dueMs !== Infinity && dueMs <= runtime.monotonicMs());
  }

  /** Looks up the hosts that are unknown, expired or due for a refresh. Never rejects. */
  async refresh(hosts: readonly string[]): Promise<void> {
    const due = hosts.filter((host) => this.createStalenessCheck([host])());
    await Promise.all(due.map((host) => this.#pendingLookups.get(host) ?? this.#startLookup(host)));
  }

  /** Expires all entries and running lookups, because a new member may have taken over a name or an IP address. */
  expireAll(): void {
    this.#generation += 1;
  }

  stop(): void {
    this.#stopController.abort();
  }

  #ipsOf(host: string, since: number): readonly string[] {
    const name = host.toLowerCase();
    if (name === 'localhost') return loopbackIps;
    const result = this.#entries.get(host)?.result;
    return result !== undefined && result.generation >= since ? result.ips : [name];
  }

  /**
   * Returns the time at which the oldest cached lookup of these hosts finished. Returns -Infinity if a host
   * has no valid lookup, and Infinity if no host is a DNS name.
   */
  #oldestLookupMs(hosts: readonly string[]): number {
    const times = hosts
      .filter((host) => this.isDnsName(host))
      .map((host) => this.#entries.get(host))
      .map((entry) => (entry?.generation === this.#generation ? entry.endedMs : -Infinity));
    return Math.min(...times);
  }

  #startLookup(host: string): Promise<void> {
    const generation = this.#generation;
    const lookup = this.#lookUp(host).then(({ ips, failure }) => {
      const result = ips === undefined ? this.#entries.get(host)?.result : { ips, generation };
      this.#pendingLookups.delete(host);
      const endedMs = this.#options.runtime.monotonicMs();
      setNewest(this.#entries, host, { result, failure, generation, endedMs }, cachedHostsMax);
    });
    this.#pendingLookups.set(host, lookup);
    return lookup;
  }

  async #lookUp(host: string): Promise<{ readonly ips?: readonly string[]; readonly failure?: string }> {
    const { runtime, logger } = this.#options;
    let ips: readonly string[] = [];
    const ask = async (): Promise<void> => void (ips = (await runtime.lookupHost?.(host)) ?? []);
    try {
      if (await completesWithin(runtime, lookupTimeoutMs, ask, { signal: this.#stopController.signal }))
        return { ips };
      logger.warn({ host, timeoutMs: lookupTimeoutMs }, 'the DNS lookup of a host timed out');
      return { failure: `no answer within ${lookupTimeoutMs} ms` };
    } catch (error) {
      logger.debug({ host, err: error }, 'the DNS lookup of a host failed');
      return { failure: messageOf(error) };
    }
  }
}
