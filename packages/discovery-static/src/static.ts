// Implements Discovery on a fixed list of addresses. Registering does not change the list. By default a host
// name stays a name, which the transport resolves on each connection attempt. With the
// `resolve` option, each `discover` call expands a name to all of its addresses.

import { ActorError, formatAddress, type NodeAddress, type NodeInfo, parseAddress } from '@actor/core';
import {
  type Discovery,
  isError,
  messageOf,
  onAbort,
  optionRules as rules,
  OptionTable,
  pause,
  type PluginChange,
  type PluginContext,
  withTimeout,
} from '@actor/core/plugin';

/**
 * An entry of the address list: `host:port` or `[ipv6]:port` with an optional scheme, a parsed address, or a
 * node description.
 */
export type StaticAddress = string | NodeAddress | NodeInfo;

export interface StaticOptions {
  /**
   * Returns all IP addresses of a host name that stands for several nodes, such as a Kubernetes headless
   * service or a round-robin DNS record. For example, pass `(host) => dns.resolve4(host)`. It is called on
   * each `discover`, but never for IP addresses. It needs its own timeout:
   * `discover` waits for it until the signal aborts or `stop` is called.
   * @defaultValue none: a name is one node, and the transport resolves it on each connection attempt
   */
  readonly resolve?: ((host: string) => Promise<readonly string[]>) | undefined;
}

/** The parts of the plugin context that the discovery uses. */
export type StaticContext = Pick<PluginContext, 'runtime' | 'logger' | 'timing'>;

/** @internal */
export const staticOptions: OptionTable<StaticOptions, keyof StaticOptions> = new OptionTable({
  resolve: {
    rule: rules.callable,
    change: { restart: 'it determines whether the list contains all initial nodes' },
  },
});

/**
 * Returns a discovery that lists a fixed set of seed nodes.
 * @throws {@link ActorError} ACTOR_CONFIG_INVALID, naming the invalid entry or option.
 *
 * @example
 * ```ts
 * import { staticDiscovery } from '@actor/discovery-static';
 *
 * const discovery = staticDiscovery(['10.0.0.1:8081', '[fd00::2]:8081', 'actors.internal:8081']);
 * ```
 */
export function staticDiscovery(
  addresses: readonly StaticAddress[],
  options: StaticOptions = {},
): (context: StaticContext) => StaticDiscovery {
  const given: unknown = addresses;
  if (!Array.isArray(given)) throw configError('addresses', 'must be an array, such as ["10.0.0.1:8081"]');
  const nodes = addresses.map((entry, index) => toNode(entry, `addresses[${index}]`));
  staticOptions.check(options);
  return (context) => new StaticDiscovery(nodes, options, context);
}

/**
 * A discovery that returns a fixed list of addresses. Create it with {@link staticDiscovery}.
 *
 * @example
 * const discovery = staticDiscovery(['10.0.0.1:8081', '10.0.0.2:8081']);
 * const cluster = new ClusterManager({ ...config, discovery });
 */
export class StaticDiscovery implements Discovery {
  /**
   * Whether the list is known to contain all initial nodes. It is false with the `resolve` option, because
   * the addresses behind a host name change over time.
   */
  readonly complete: boolean;
  readonly #nodes: readonly NodeInfo[];
  readonly #resolveHost: StaticOptions['resolve'];
  readonly #context: StaticContext;
  readonly #stopController = new AbortController();
  /** The last successful result for each name, used as a fallback when the resolver fails. */
  readonly #lastAddressesByHost = new Map<string, readonly string[]>();

  constructor(nodes: readonly NodeInfo[], options: StaticOptions, context: StaticContext) {
    this.#nodes = nodes;
    this.#resolveHost = options.resolve;
    this.#context = context;
    this.complete = options.resolve === undefined;
  }

  start(options: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    return options.signal?.aborted === true ? Promise.reject(options.signal.reason) : Promise.resolve();
  }

  stop(): Promise<void> {
    this.#stopController.abort(
      new ActorError('ACTOR_NODE_STOPPED', 'The static discovery has been stopped.'),
    );
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  prepareChange({ options }: PluginChange): () => void {
    // This rejects a change of `resolve`, which is the only option.
    staticOptions.changed({ resolve: this.#resolveHost }, options);
    return () => {};
  }

  async discover(options: { readonly signal?: AbortSignal | undefined } = {}): Promise<readonly NodeInfo[]> {
    options.signal?.throwIfAborted();
    const resolve = this.#resolveHost;
    if (resolve === undefined) return this.#nodes;
    const lookups = Promise.all(this.#nodes.map((node) => this.#resolveNode(node, resolve)));
    const results = await withTimeout(lookups, {
      runtime: this.#context.runtime,
      timeoutMs: Infinity,
      onTimeout: () => [],
      signals: [options.signal, this.#stopController.signal],
    });
    const failed = results.filter((result) => result instanceof Error);
    const found = results.flatMap((result) => (result instanceof Error ? [] : result));
    if (found.length === 0 && failed.length > 0) {
      throw new ActorError(
        'ACTOR_DISCOVERY_UNAVAILABLE',
        "None of the host names in the discovery's address list could be resolved.",
        {
          details: { hosts: this.#nodes.map((node) => node.address.host) },
          cause: failed[0],
        },
      );
    }
    return uniqueByAddress(found);
  }

  async *watch(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncIterable<readonly NodeInfo[]> {
    const signal =
      options.signal === undefined
        ? this.#stopController.signal
        : AbortSignal.any([options.signal, this.#stopController.signal]);
    let last: string | undefined;
    while (!signal.aborted) {
      const nodes = await this.discover({ signal }).catch((error: unknown) => {
        if (!signal.aborted) {
          this.#context.logger.warn({ err: error }, 'failed to resolve the host names; retrying');
        }
        return undefined;
      });
      const key = nodes === undefined ? last : nodeSetKey(nodes);
      if (signal.aborted) return;
      if (nodes !== undefined && key !== last) yield nodes;
      last = key;
      const { runtime, timing } = this.#context;
      if (this.#resolveHost !== undefined) await pause(runtime, timing.discoveryIntervalMs, signal);
      // Without `resolve`, the list can't change.
      else if (!signal.aborted) await new Promise<void>((resolve) => onAbort(signal, resolve));
    }
  }

  /** Does nothing, because every node uses its own list, which other nodes can't change. */
  register(): Promise<void> {
    return Promise.resolve();
  }

  /** Does nothing, because `register` does not change the list. */
  deregister(): Promise<void> {
    return Promise.resolve();
  }

  async #resolveNode(
    node: NodeInfo,
    resolve: (host: string) => Promise<readonly string[]>,
  ): Promise<readonly NodeInfo[] | Error> {
    const { host, port } = node.address;
    if (isIp(host)) return [node];
    try {
      this.#lastAddressesByHost.set(host, await resolve(host));
    } catch (error) {
      const why = isError(error) ? error : new Error(messageOf(error));
      if (!this.#lastAddressesByHost.has(host)) return why;
      this.#context.logger.warn(
        { err: why, host },
        'failed to resolve a host name; using its last known addresses',
      );
    }
    // Return only the addresses. The entry's node id and metadata describe a single node, but its host name
    // can resolve to several nodes.
    return (this.#lastAddressesByHost.get(host) ?? []).map((ip) => ({ address: { host: ip, port } }));
  }
}

function toNode(entry: StaticAddress, path: string): NodeInfo {
  if (typeof entry === 'string') return { address: assertDialable(parseAddress(entry, path), path) };
  const node = 'address' in entry ? entry : { address: entry };
  const { host, port } = node.address;
  // Formatting and parsing validates an address object as strictly as a string.
  const address = assertDialable(parseAddress(formatAddress({ host, port }), path), path);
  return { ...node, address };
}

function assertDialable(address: NodeAddress, path: string): NodeAddress {
  if (address.port === 0)
    throw configError(path, `"${formatAddress(address)}" has port 0; use a port from 1 to 65535`);
  return address;
}

/**
 * Returns a key that is equal for equal sets of nodes, because round-robin DNS changes the order on each
 * query.
 */
function nodeSetKey(nodes: readonly NodeInfo[]): string {
  return nodes
    .map(({ address }) => formatAddress(address))
    .toSorted()
    .join();
}

function uniqueByAddress(nodes: readonly NodeInfo[]): readonly NodeInfo[] {
  return [...new Map(nodes.map((node) => [formatAddress(node.address), node])).values()];
}

function isIp(host: string): boolean {
  return host.includes(':') || /^\d{1,3}(?:\.\d{1,3}){3}$/.test(host);
}

function configError(path: string, why: string): ActorError {
  return new ActorError('ACTOR_CONFIG_INVALID', `${path}: ${why}.`, { details: { path } });
}
