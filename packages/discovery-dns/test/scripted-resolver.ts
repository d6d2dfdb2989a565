// A resolver with scripted responses, and a discovery that uses it on virtual time.

import { silentLogger, type Logger } from '@actor/core';
import { defaultTiming } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import {
  dns,
  DnsDiscovery,
  type AddressRecord,
  type DnsOptions,
  type DnsResolver,
  type SrvRecord,
} from '../src/index.ts';
import { resolveSettings } from '../src/options.ts';

/** A scripted response: records, an `Error` to reject with, or `undefined` to never respond. */
type ScriptedResponse<T> = readonly T[] | Error | undefined;

export const timing = defaultTiming;

export const srv = (target: string, port: number, rest: Partial<SrvRecord> = {}): SrvRecord => ({
  target,
  port,
  priority: 0,
  weight: 0,
  ...rest,
});

export class ScriptedResolver implements DnsResolver {
  srvRecords: ScriptedResponse<SrvRecord> = [];
  v4: ScriptedResponse<AddressRecord> = [];
  v6: ScriptedResponse<AddressRecord> = [];
  /** Responses for individual host names, which override `v4` and `v6`. */
  readonly hosts = new Map<string, ScriptedResponse<AddressRecord>>();
  /** The queries received, in order, as `SRV name`, `A name` or `AAAA name`. */
  readonly queries: string[] = [];
  /** The number of unanswered queries that were aborted. */
  aborted = 0;

  srv(name: string, { signal }: { readonly signal: AbortSignal }): Promise<readonly SrvRecord[]> {
    this.queries.push(`SRV ${name}`);
    return this.#respond(this.srvRecords, signal);
  }

  addresses(
    name: string,
    family: 4 | 6,
    { signal }: { readonly signal: AbortSignal },
  ): Promise<readonly AddressRecord[]> {
    this.queries.push(`${family === 4 ? 'A' : 'AAAA'} ${name}`);
    const ofFamily = family === 4 ? this.v4 : this.v6;
    return this.#respond(this.hosts.has(name) ? this.hosts.get(name) : ofFamily, signal);
  }

  #respond<T>(scripted: ScriptedResponse<T>, signal: AbortSignal): Promise<readonly T[]> {
    if (scripted === undefined) {
      signal.addEventListener('abort', () => (this.aborted += 1));
      return new Promise(() => {});
    }
    return scripted instanceof Error ? Promise.reject(scripted) : Promise.resolve(scripted);
  }
}

interface Warning {
  readonly message: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

export interface DiscoverySetup {
  readonly simulation: Simulation;
  readonly resolver: ScriptedResolver;
  readonly discovery: DnsDiscovery;
  readonly warnings: Warning[];
}

export const bySrv = { type: 'srv', name: '_actor._tcp.carts' } as const;
export const byAddress = { type: 'address', name: 'carts', port: 8081 } as const;

export function setUpDiscovery(
  options: DnsOptions = bySrv,
  discoveryIntervalMs: number = timing.discoveryIntervalMs,
): DiscoverySetup {
  const simulation = new Simulation();
  const resolver = new ScriptedResolver();
  const warnings: Warning[] = [];
  const logger: Logger = {
    ...silentLogger,
    warn: (fields: object | string, message?: string) =>
      void warnings.push({ message: String(message), fields: Object(fields) as Warning['fields'] }),
  };
  const context = { runtime: simulation.runtime('a'), logger, timing: { ...timing, discoveryIntervalMs } };
  const discovery =
    options.servers === undefined
      ? dns({ ...options, resolver })(context)
      : new DnsDiscovery({ ...resolveSettings(options), resolver }, context);
  return { simulation, resolver, discovery, warnings };
}
