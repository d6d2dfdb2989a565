// Implements Discovery on DNS. An external system such as Kubernetes, Consul or a zone file maintains the
// records. A response is only a hint about where nodes may be, and the last known nodes remain in use while
// DNS is unavailable.

import { ActorError, formatAddress, type NodeInfo } from '@actor/core';
import { backoffMs, type Discovery, LogThrottle, pause, type PluginContext } from '@actor/core/plugin';
import { isIP } from 'node:net';
import {
  type LookupResult,
  nodesFromAddresses,
  nodesFromSrv,
  replaceHostsWithAddresses,
} from './lookup-result.ts';
import { withDeadline, type DeadlineOptions } from './deadline.ts';
import type { DnsSettings } from './options.ts';
import type { AddressRecord } from './resolver.ts';

/** The upper limit on a record's TTL. Without it, a TTL of one day would hide new nodes for a day. */
const ttlMaxMs = 60_000;
/** The longest delay between two queries while DNS is unavailable. */
const backoffMaxMs = 60_000;
/** The most nodes in a response. A longer list is truncated, with a warning. */
const recordsMax = 1_000;

/**
 * The number of SRV targets that are resolved concurrently. It is low because each target adds two listeners
 * to one abort signal, and Node warns about more than ten listeners.
 */
const concurrentTargetLookupsMax = 4;

/** The parts of the plugin context that the discovery uses. */
export type DnsContext = Pick<PluginContext, 'runtime' | 'logger' | 'timing'>;

/**
 * The discovery that `dns()` creates. It finds the other nodes by resolving DNS records.
 *
 * @example
 * const discovery = dns({ type: 'srv', name: '_actor._tcp.carts.shop.svc.cluster.local' });
 * const cluster = new ClusterManager({ ...config, discovery });
 */
export class DnsDiscovery implements Discovery {
  /**
   * Always false: DNS records appear as the nodes start, so a response may lack some of the cluster's initial
   * nodes.
   */
  readonly complete = false;
  readonly #settings: DnsSettings;
  readonly #context: DnsContext;
  readonly #warnings: LogThrottle;
  readonly #stopController = new AbortController();

  constructor(settings: DnsSettings, context: DnsContext) {
    this.#settings = settings;
    this.#context = context;
    this.#warnings = new LogThrottle(context.runtime, 60_000);
  }

  /** Sends no query, so that an unavailable name server doesn't prevent the node from starting. */
  start(options: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    return options.signal?.aborted === true ? Promise.reject(options.signal.reason) : Promise.resolve();
  }

  stop(): Promise<void> {
    this.#stopController.abort(new ActorError('ACTOR_NODE_STOPPED', 'The DNS discovery has been stopped.'));
    return Promise.resolve();
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /**
   * Queries DNS and returns the nodes. SRV records are ordered by ascending priority and then by descending
   * weight, and addresses are sorted as strings. A name without records gives an empty list.
   * @throws {@link ActorError} ACTOR_DISCOVERY_UNAVAILABLE if no name server responded. `cause` is the last
   * failure.
   */
  async discover(options: { readonly signal?: AbortSignal | undefined } = {}): Promise<readonly NodeInfo[]> {
    const { signal } = options;
    const answer = await this.#lookup(
      signal === undefined ? [this.#stopController.signal] : [signal, this.#stopController.signal],
    );
    return answer.nodes;
  }

  /**
   * Polls DNS every `discoveryIntervalMs` and yields the nodes whenever the set changes. Yields nothing while DNS is
   * unavailable.
   */
  async *watch(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncIterable<readonly NodeInfo[]> {
    const signal =
      options.signal === undefined
        ? this.#stopController.signal
        : AbortSignal.any([options.signal, this.#stopController.signal]);
    let lastKey: string | undefined;
    let failures = 0;
    while (!signal.aborted) {
      const answer = await this.#lookup([signal]).catch((error: unknown) => {
        if (!signal.aborted) this.#warn('DNS lookup failed; using the last known addresses', { err: error });
        return undefined;
      });
      if (signal.aborted) return;
      failures = answer === undefined ? failures + 1 : 0;
      const key = answer === undefined ? lastKey : nodeSetKey(answer.nodes);
      if (answer !== undefined && key !== lastKey) yield answer.nodes;
      lastKey = key;
      await pause(this.#context.runtime, this.#nextPollDelayMs(answer, failures), signal);
    }
  }

  /** Does nothing, because the platform that runs the nodes maintains the DNS records. */
  register(): Promise<void> {
    return Promise.resolve();
  }

  /** Does nothing, because the platform that runs the nodes removes the DNS records. */
  deregister(): Promise<void> {
    return Promise.resolve();
  }

  #nextPollDelayMs(answer: LookupResult | undefined, failures: number): number {
    const { runtime, timing } = this.#context;
    const intervalMs = timing.discoveryIntervalMs;
    const minDelayMs =
      answer === undefined
        ? backoffMs({ minMs: intervalMs, maxMs: backoffMaxMs }, failures)
        : Math.min(answer.ttlMs, ttlMaxMs);
    return Math.max(intervalMs, minDelayMs) * (1 + runtime.random() / 4);
  }

  async #lookup(signals: readonly AbortSignal[]): Promise<LookupResult> {
    const { name } = this.#settings.question;
    const rethrowAborted = (): void => signals.forEach((signal) => signal.throwIfAborted());
    rethrowAborted();
    let answer: LookupResult;
    try {
      answer = await this.#query(signals);
    } catch (cause) {
      rethrowAborted();
      throw new ActorError(
        'ACTOR_DISCOVERY_UNAVAILABLE',
        `The DNS lookup of ${name} failed on every name server. Check that the name servers are reachable.`,
        {
          details: { name },
          cause,
        },
      );
    }
    rethrowAborted();
    this.#warnAboutDroppedRecords(answer);
    return answer;
  }

  async #query(signals: readonly AbortSignal[]): Promise<LookupResult> {
    const { question, resolver, timeoutMs } = this.#settings;
    const limits = { ms: timeoutMs, runtime: this.#context.runtime, signals };
    const { name } = question;
    if (question.type === 'srv') {
      const answer = nodesFromSrv(
        await withDeadline(limits, (signal) => resolver.srv(name, { signal })),
        recordsMax,
      );
      return question.asksForTargets ? this.#resolveTargets(answer, limits) : answer;
    }
    // Each address family has its own timeout, because many name servers never respond for one of the
    // families.
    const queries = question.families.map((family) =>
      withDeadline(limits, (signal) => resolver.addresses(name, family, { signal })),
    );
    return nodesFromAddresses(
      this.#mergeAddressFamilies(await Promise.allSettled(queries)),
      question.port,
      recordsMax,
    );
  }

  /**
   * Resolves the SRV targets to addresses. A target that isn't resolved in time keeps its name, which the
   * transport resolves when it connects.
   */
  async #resolveTargets(answer: LookupResult, limits: DeadlineOptions): Promise<LookupResult> {
    const { resolver } = this.#settings;
    const hosts = new Set(answer.nodes.map(({ address }) => address.host).filter((host) => isIP(host) === 0));
    const found = new Map<string, readonly AddressRecord[]>();
    const pendingHosts = hosts.values();
    const resolvePending = async (signal: AbortSignal): Promise<void> => {
      for (const host of pendingHosts) {
        const queries = ([4, 6] as const).map((family) => resolver.addresses(host, family, { signal }));
        const outcomes = await Promise.allSettled(queries);
        if (signal.aborted) return;
        const records = outcomes.flatMap((each) => (each.status === 'fulfilled' ? each.value : []));
        found.set(host, records);
      }
    };
    const resolveAll = (signal: AbortSignal): Promise<unknown> =>
      Promise.all(Array.from({ length: concurrentTargetLookupsMax }, () => resolvePending(signal)));
    await withDeadline(limits, resolveAll).catch((error: unknown) => {
      this.#warn('failed to resolve some targets of the SRV records', { err: error });
    });
    return replaceHostsWithAddresses(answer, found, recordsMax);
  }

  /**
   * Merges the results of the IPv4 and IPv6 queries. If one query failed, the result of the other is used
   * only if it has records; otherwise the failure is thrown.
   */
  #mergeAddressFamilies(
    outcomes: readonly PromiseSettledResult<readonly AddressRecord[]>[],
  ): readonly AddressRecord[] {
    const records = outcomes.flatMap((outcome) => (outcome.status === 'fulfilled' ? outcome.value : []));
    const failed = outcomes.find((outcome) => outcome.status === 'rejected');
    if (failed === undefined) return records;
    if (records.length === 0) throw failed.reason;
    this.#warn('DNS responded for only one address family; set `family` to query only that one', {
      err: failed.reason,
      name: this.#settings.question.name,
    });
    return records;
  }

  /** Logs each message at most once a minute, so that a long outage doesn't flood the log. Variable data belongs in `fields`. */
  #warn(message: string, fields: Readonly<Record<string, unknown>>): void {
    this.#warnings.run(message, (suppressed) =>
      this.#context.logger.warn({ ...fields, suppressed }, message),
    );
  }

  #warnAboutDroppedRecords({ ignored, cutOff }: LookupResult): void {
    const { name } = this.#settings.question;
    if (ignored.length > 0) {
      const examples = ignored.slice(0, 3).map((text) => text.slice(0, 100));
      this.#warn('ignored DNS records that are not valid node addresses', {
        name,
        ignored: ignored.length,
        examples,
      });
    }
    if (cutOff > 0)
      this.#warn('DNS returned too many nodes; the list was truncated', {
        name,
        cutOff,
        recordsMax,
      });
  }
}

/**
 * Returns a key that is equal for equal sets of nodes, so that a change of priorities alone is not reported.
 */
function nodeSetKey(nodes: readonly NodeInfo[]): string {
  return nodes
    .map(({ address }) => formatAddress(address))
    .toSorted()
    .join();
}
