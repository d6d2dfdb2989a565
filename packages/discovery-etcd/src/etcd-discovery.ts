// Implements Discovery on etcd: each node writes its own key under a lease and reads the other keys. Safety
// never depends on etcd. A stale entry only causes a failed connection attempt, and a node that has joined
// its cluster no longer needs etcd.

import { ActorError, isActorError, type NodeId, type NodeInfo } from '@actor/core';
import {
  LogThrottle,
  pause,
  type Discovery,
  type PluginChange,
  type PluginContext,
} from '@actor/core/plugin';
import type { EtcdEndpoint } from './endpoint.ts';
import { EndpointPool } from './endpoint-pool.ts';
import { nodeKey, nodePrefix } from './node-key.ts';
import { nodesMax, NodeTable, valueMaxBytes } from './node-table.ts';
import { encodeNode } from './node-value.ts';
import { watchNodes } from './node-watch.ts';
import { etcdOptions, type EtcdSettings } from './options.ts';
import { Registration } from './registration.ts';

/** The parts of the plugin context that the discovery uses. */
export type EtcdContext = Pick<PluginContext, 'clusterName' | 'nodeId' | 'runtime' | 'logger'>;

const stopDeadlineMs = 5_000;
const warningIntervalMs = 60_000;
const loggedKeyMaxChars = 200;

/**
 * The discovery that `etcd()` creates. It registers one node in etcd and reads the other nodes.
 *
 * @example
 * const cluster = new ClusterManager({ ...config, discovery: etcd({ hosts: 'http://127.0.0.1:2379' }) });
 */
export class EtcdDiscovery implements Discovery {
  /**
   * Always false: nodes register one by one, so a discovered list may lack some of the cluster's initial
   * nodes.
   */
  readonly complete = false;
  readonly #settings: EtcdSettings;
  readonly #context: EtcdContext;
  readonly #endpoints: EndpointPool;
  readonly #prefix: string;
  readonly #warningThrottle: LogThrottle;
  readonly #registrations = new Map<NodeId, Registration>();
  readonly #stopController = new AbortController();
  #stopPromise: Promise<void> | undefined;

  /**
   * Creates a discovery over the given endpoints. `etcd()` passes one for each host; pass your own to use
   * another etcd client.
   */
  constructor(settings: EtcdSettings, endpoints: readonly EtcdEndpoint[], context: EtcdContext) {
    this.#settings = settings;
    this.#context = context;
    this.#endpoints = new EndpointPool(endpoints, settings, context.runtime);
    this.#prefix = nodePrefix(settings.namespace, context.clusterName);
    this.#warningThrottle = new LogThrottle(context.runtime, warningIntervalMs);
  }

  /**
   * Sends one request, so that invalid credentials fail the start. An unavailable etcd only causes a warning
   * and is retried later.
   * @throws {@link ActorError} ACTOR_UNAUTHENTICATED if etcd rejects this client, or the signal's reason if
   * it aborts.
   */
  async start(options: { readonly signal?: AbortSignal | undefined } = {}): Promise<void> {
    options.signal?.throwIfAborted();
    try {
      await this.#endpoints.request('start', (endpoint) => endpoint.list(this.#prefix, 1), {
        signal: this.#withStopSignal(options.signal),
        retries: 0,
      });
    } catch (error) {
      if (!isActorError(error, 'ACTOR_DISCOVERY_UNAVAILABLE')) throw error;
      this.#context.logger.warn({ err: error }, 'etcd is unavailable; starting without it and retrying');
    }
  }

  /** Ends all watches, and deregisters all nodes within `deadlineMs`. */
  stop(options: { readonly deadlineMs?: number | undefined } = {}): Promise<void> {
    this.#stopPromise ??= this.#stop(options.deadlineMs ?? stopDeadlineMs);
    return this.#stopPromise;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  /**
   * Validates changed options and returns a function that applies them. New credentials cause a reconnect,
   * and the node keeps its lease.
   */
  prepareChange({ options }: PluginChange): () => void {
    const next = etcdOptions.changed(this.#settings, options);
    const hasNewCredentials =
      next.auth !== this.#settings.auth || next.credentials !== this.#settings.credentials;
    return () => {
      // All components share this settings object and read it at each use.
      Object.assign(this.#settings, next);
      if (hasNewCredentials) this.#endpoints.close();
    };
  }

  async discover(options: { readonly signal?: AbortSignal | undefined } = {}): Promise<readonly NodeInfo[]> {
    options.signal?.throwIfAborted();
    const signal = this.#withStopSignal(options.signal);
    const listing = await this.#endpoints.request(
      'list',
      (endpoint) => endpoint.list(this.#prefix, nodesMax),
      { signal },
    );
    const table = this.#createTable();
    table.reset(listing);
    if (listing.count === listing.entries.length) {
      const keys = new Set(listing.entries.map(({ key }) => key));
      for (const each of this.#registrations.values())
        if (!keys.has(each.key)) each.rewriteIfDeleted(listing.revision);
    }
    return table.nodes();
  }

  async *watch(
    options: { readonly signal?: AbortSignal | undefined } = {},
  ): AsyncIterable<readonly NodeInfo[]> {
    yield* watchNodes({
      prefix: this.#prefix,
      table: this.#createTable(),
      endpoints: this.#endpoints,
      runtime: this.#context.runtime,
      logger: this.#context.logger,
      signal: this.#withStopSignal(options.signal),
    });
  }

  /**
   * Writes the node's key and keeps it in etcd until `deregister` or `stop`, even across outages and data
   * loss.
   * @throws {@link ActorError} ACTOR_DISCOVERY_UNAVAILABLE if the key could not be written yet, or
   * ACTOR_UNAUTHENTICATED if etcd rejects this client; in both cases the write is retried in the background.
   * ACTOR_CONFIG_INVALID if the entry is too large.
   */
  async register(node: NodeInfo): Promise<void> {
    this.#stopController.signal.throwIfAborted();
    const { nodeId = this.#context.nodeId } = node;
    const value = encodeNode({ ...node, nodeId });
    if (Buffer.byteLength(value) > valueMaxBytes) {
      throw new ActorError(
        'ACTOR_CONFIG_INVALID',
        `The node's etcd entry exceeds ${valueMaxBytes} bytes. Shorten the node's metadata.`,
        { details: { path: 'metadata', valueMaxBytes } },
      );
    }
    let registration = this.#registrations.get(nodeId);
    if (registration === undefined) {
      const { runtime, logger } = this.#context;
      const options = { endpoints: this.#endpoints, settings: this.#settings, runtime, logger };
      registration = new Registration({ key: nodeKey(this.#prefix, nodeId), value }, options);
      this.#registrations.set(nodeId, registration);
    }
    await registration.write(value);
  }

  /**
   * Removes a registration that this discovery made, unless another process has registered the same node
   * since.
   * @throws {@link ActorError} ACTOR_DISCOVERY_UNAVAILABLE if etcd is unavailable. The entry then expires
   * with its lease.
   */
  async deregister(nodeId: NodeId): Promise<void> {
    const registration = this.#registrations.get(nodeId);
    this.#registrations.delete(nodeId);
    await registration?.end(this.#stopController.signal);
  }

  async #stop(deadlineMs: number): Promise<void> {
    const { runtime, logger } = this.#context;
    const deadline = new AbortController();
    const ending = Promise.allSettled(
      [...this.#registrations.values()].map((registration) => registration.end(deadline.signal)),
    );
    this.#stopController.abort(new ActorError('ACTOR_NODE_STOPPED', 'The etcd discovery has been stopped.'));
    const done = new AbortController();
    const ended = ending.then((outcomes) => {
      done.abort();
      return outcomes;
    });
    await pause(runtime, deadlineMs, done.signal);
    deadline.abort(
      new ActorError(
        'ACTOR_NODE_STOPPED',
        'The stop deadline passed before etcd confirmed the deregistration.',
      ),
    );
    for (const outcome of await ended)
      if (outcome.status === 'rejected')
        logger.warn(
          { err: outcome.reason as unknown },
          'failed to deregister from etcd; the registration expires with its lease',
        );
    this.#registrations.clear();
    this.#endpoints.close();
  }

  #createTable(): NodeTable {
    const ignored = (key: string, why: string): void => this.#warnAboutInvalidEntry(key, why);
    return new NodeTable({ prefix: this.#prefix, nodesMax, valueMaxBytes, ignored });
  }

  /** Any client with write access can create keys that are not valid nodes, so the warning is throttled. */
  #warnAboutInvalidEntry(key: string, why: string): void {
    this.#warningThrottle.run('foreign-entry', (suppressed) => {
      const fields = { key: key.slice(0, loggedKeyMaxChars), why, suppressed };
      this.#context.logger.warn(fields, 'ignoring an etcd entry that is not a valid node');
    });
  }

  #withStopSignal(signal: AbortSignal | undefined): AbortSignal {
    return signal === undefined
      ? this.#stopController.signal
      : AbortSignal.any([signal, this.#stopController.signal]);
  }
}
