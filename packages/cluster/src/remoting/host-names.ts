// A cache of the IP addresses behind host names. It lets remoting recognise a member under another name without dialling anything.

import { isIP } from 'node:net';
import type { Logger, Runtime } from '@actor/core';
import { within } from '../shutdown.ts';

export interface HostNamesOptions {
  readonly runtime: Runtime;
  readonly logger: Logger;
  /** When false, only `localhost` is resolved. */
  readonly usesDns: boolean;
}

interface Entry {
  /** Empty when no lookup has succeeded. */
  readonly ips: readonly string[];
  expiresMs: number;
}

const ttlMs = 10_000;
const lookupTimeoutMs = 2_000;
const entriesMax = 1_024;
const loopback = ['127.0.0.1', '::1'];

export class HostNames {
  readonly #options: HostNamesOptions;
  /** The oldest first. An expired entry is used until its replacement arrives. */
  readonly #entries = new Map<string, Entry>();
  readonly #lookups = new Map<string, Promise<void>>();
  readonly #stopped = new AbortController();

  constructor(options: HostNamesOptions) {
    this.#options = options;
  }

  /** Whether the two hosts share an IP address, as far as that is known now. */
  isSameHost(one: string, other: string): boolean {
    const ips = this.#ipsOf(other);
    return this.#ipsOf(one).some((ip) => ips.includes(ip));
  }

  /** Whether none of the hosts needs a lookup. */
  areFresh(hosts: readonly string[]): boolean {
    return !hosts.some((host) => this.#needsLookup(host));
  }

  /** Looks up the hosts that are unknown or expired. Never rejects. */
  async refresh(hosts: readonly string[]): Promise<void> {
    const stale = hosts.filter((host) => this.#needsLookup(host));
    await Promise.all(stale.map((host) => this.#lookups.get(host) ?? this.#start(host)));
  }

  /** Expires all entries, because the name of a new member may have changed a moment ago. */
  expire(): void {
    for (const entry of this.#entries.values()) entry.expiresMs = -Infinity;
  }

  stop(): void {
    this.#stopped.abort();
  }

  #ipsOf(host: string): readonly string[] {
    const name = host.toLowerCase();
    return name === 'localhost' ? loopback : (this.#entries.get(host)?.ips ?? [name]);
  }

  #needsLookup(host: string): boolean {
    const { runtime, usesDns } = this.#options;
    if (!usesDns || runtime.lookupHost === undefined) return false;
    if (isIP(host) !== 0 || host.toLowerCase() === 'localhost') return false;
    return (this.#entries.get(host)?.expiresMs ?? -Infinity) <= runtime.monotonicMs();
  }

  #start(host: string): Promise<void> {
    const lookup = this.#lookUp(host).then((ips) => {
      this.#lookups.delete(host);
      this.#entries.delete(host);
      this.#entries.set(host, { ips, expiresMs: this.#options.runtime.monotonicMs() + ttlMs });
      for (const oldest of this.#entries.keys())
        if (this.#entries.size > entriesMax) this.#entries.delete(oldest);
    });
    this.#lookups.set(host, lookup);
    return lookup;
  }

  /** When a lookup fails, the last result stays: an outage of DNS must not cut off a member. */
  async #lookUp(host: string): Promise<readonly string[]> {
    const { runtime, logger } = this.#options;
    let ips = this.#entries.get(host)?.ips ?? [];
    const ask = async (): Promise<void> => void (ips = (await runtime.lookupHost?.(host)) ?? []);
    try {
      if (!(await within(runtime, lookupTimeoutMs, ask, { signal: this.#stopped.signal })))
        logger.warn({ host, timeoutMs: lookupTimeoutMs }, 'The DNS lookup of a host has timed out.');
    } catch (error) {
      logger.debug({ host, err: error }, 'The DNS lookup of a host has failed.');
    }
    return ips;
  }
}
