// Implements Discovery on Consul: a node registers itself as a service instance, and finds the others as the healthy instances.

import { ActorError, isActorError, type NodeId, type NodeInfo } from '@actor/core';
import { type Discovery, pause, type PluginChange, type PluginContext } from '@actor/core/plugin';
import { isDeepStrictEqual } from 'node:util';
import { AgentClient, type Signals } from './agent-client.ts';
import { Catalog } from './catalog.ts';
import type { Components } from './components.ts';
import type { Connection } from './connection.ts';
import { KnownNodes } from './known-nodes.ts';
import { consulOptions, type ConsulSettings } from './options.ts';
import { Registration } from './registration.ts';
import { encodeService } from './service-entry.ts';
import { retryDelayMs, RateLimiter } from './request-delays.ts';

/** The parts of the plugin context that the discovery uses. */
export type ConsulContext = Pick<PluginContext, 'clusterName' | 'nodeId' | 'runtime' | 'logger'>;

interface Abortable {
  readonly signal?: AbortSignal | undefined;
}

const stopDeadlineMs = 5_000;

export class ConsulDiscovery implements Discovery {
  /**
   * Always false: nodes register one by one, so a discovered list may lack some of the cluster's initial
   * nodes.
   */
  readonly complete = false;
  readonly #context: ConsulContext;
  readonly #components: Components;
  readonly #catalog: Catalog;
  readonly #registrations = new Map<NodeId, Registration>();
  readonly #deregistrations = new Set<Promise<void>>();
  /** Aborts reads when `stop` is called. */
  readonly #stopController = new AbortController();
  /** Aborts deregistrations when `stop` runs out of time. */
  readonly #stopDeadlineController = new AbortController();
  #stopPromise: Promise<void> | undefined;

  constructor(settings: ConsulSettings, connection: Connection, context: ConsulContext) {
    const { clusterName, runtime, logger } = context;
    // The default name has the `actor-` prefix so that it can't collide with the application's HTTP service
    // in Consul. A load balancer would otherwise send HTTP requests to the cluster port.
    const serviceName = settings.serviceName ?? `actor-${clusterName}`;
    this.#context = context;
    const client = new AgentClient(serviceName, connection, settings, runtime);
    // After a Consul outage, the catalog may lack running nodes until they have registered again. Keep
    // reporting the known nodes for one TTL. That is long enough, because each running node contacts its
    // agent three times per TTL.
    const known = new KnownNodes(settings.ttlMs);
    this.#components = { client, known, settings, runtime, logger };
    this.#catalog = new Catalog({ ...this.#components, clusterName, registrations: this.#registrations });
  }

  /** Sends one request, so that an invalid token fails the start. An unavailable agent only causes a warning. */
  async start({ signal }: Abortable = {}): Promise<void> {
    try {
      await this.#components.client.list([signal, this.#stopController.signal]);
    } catch (error) {
      if (signal?.aborted || !isActorError(error, 'ACTOR_DISCOVERY_UNAVAILABLE')) throw error;
      this.#context.logger.warn({ err: error }, 'Consul is unavailable; starting without it and retrying');
    }
  }

  /** Ends all watches, and deregisters all nodes within the deadline. */
  stop({ deadlineMs }: { readonly deadlineMs?: number | undefined } = {}): Promise<void> {
    return (this.#stopPromise ??= this.#stop(deadlineMs ?? stopDeadlineMs));
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  prepareChange({ options }: PluginChange): () => void {
    const { settings, client } = this.#components;
    const next = consulOptions.changed(settings, options);
    const hasNewCredentials = next.token !== settings.token || next.tls !== settings.tls;
    return () => {
      Object.assign(settings, next);
      if (!hasNewCredentials) return;
      client.reconnect();
      // Register again with the new token. The agent keeps using the token that registered a service to
      // update the catalog, and the old token may be revoked soon.
      for (const registration of this.#registrations.values()) registration.refresh();
    };
  }

  async discover({ signal }: Abortable = {}): Promise<readonly NodeInfo[]> {
    const { nodes } = await this.#catalog.read([signal, this.#stopController.signal]);
    return nodes;
  }

  watch({ signal }: Abortable = {}): AsyncIterable<readonly NodeInfo[]> {
    return watchNodes(this.#catalog, this.#components, [signal, this.#stopController.signal]);
  }

  /** Keeps the node registered until `deregister` or `stop`. If the first attempt fails, it rejects and retries in the background. */
  async register(node: NodeInfo): Promise<void> {
    this.#stopController.signal.throwIfAborted();
    const { nodeId = this.#context.nodeId } = node;
    const service = encodeService(this.#context.clusterName, { ...node, nodeId });
    let registration = this.#registrations.get(nodeId);
    if (registration === undefined) {
      registration = new Registration(
        { ID: this.#newServiceId(nodeId), ...service },
        { ...this.#components, deadline: this.#stopDeadlineController.signal },
      );
      this.#registrations.set(nodeId, registration);
    } else {
      registration.refresh({ ID: registration.serviceId, ...service });
    }
    await registration.waitUntilAccepted();
  }

  /** Removes a registration that this discovery made. If that fails, the registration expires with its TTL. */
  async deregister(nodeId: NodeId): Promise<void> {
    const ending = this.#registrations.get(nodeId)?.end();
    if (ending === undefined) return;
    this.#registrations.delete(nodeId);
    this.#components.known.forget(nodeId);
    this.#deregistrations.add(ending);
    try {
      await ending;
    } finally {
      this.#deregistrations.delete(ending);
    }
  }

  async #stop(deadlineMs: number): Promise<void> {
    const { runtime, logger } = this.#context;
    this.#stopController.abort(
      new ActorError('ACTOR_NODE_STOPPED', 'The Consul discovery has been stopped.'),
    );
    const timer = runtime.after(deadlineMs, () => {
      const message = `Consul did not confirm the deregistration within ${deadlineMs} ms.`;
      this.#stopDeadlineController.abort(new ActorError('ACTOR_DISCOVERY_UNAVAILABLE', message));
    });
    const ending = [...this.#registrations.keys()].map((nodeId) =>
      this.deregister(nodeId).catch((error: unknown) => {
        logger.warn(
          { err: error },
          'failed to deregister from Consul; the registration expires with its TTL',
        );
      }),
    );
    await Promise.allSettled([...ending, ...this.#deregistrations]);
    timer.cancel();
    this.#components.client.close();
  }

  /**
   * Returns a unique Consul service id for the node. The id has a random suffix, because a restarted node may
   * register while its old process is still shutting down. With equal ids, the old process would deregister
   * the new one.
   */
  #newServiceId(nodeId: NodeId): string {
    const suffix = Buffer.from(this.#context.runtime.randomBytes(4)).toString('hex');
    // Replace slashes and other special characters, because the id is used in URL paths. Consul redirects a
    // path that contains "/../" or "//", even if the slashes are percent-encoded.
    return `${this.#components.client.serviceName}-${nodeId}-${suffix}`.replace(/[^\w.-]/g, '_');
  }
}

/**
 * How long a blocking query waits for a change. With Consul's jitter of up to 1/16, it stays under the 60 s idle
 * timeout of many proxies.
 */
const watchWaitMs = 55_000;

/**
 * Follows the nodes with blocking queries, by the rules in https://developer.hashicorp.com/consul/api-docs/features/blocking.
 *
 * Yields the nodes, and again after each change, until a signal aborts. It yields nothing while Consul is unavailable.
 */
async function* watchNodes(
  catalog: Catalog,
  { known, runtime, logger }: Components,
  signals: Signals,
): AsyncGenerator<readonly NodeInfo[]> {
  const isAborted = (): boolean => signals.some((signal) => signal?.aborted);
  const limiter = new RateLimiter();
  let reported: readonly NodeInfo[] | undefined;
  /** The index of the next blocking query. Zero makes the query return immediately. */
  let index = 0;
  let failures = 0;
  while (!isAborted()) {
    const delayMs = limiter.takeToken(runtime.monotonicMs());
    if (delayMs > 0) await pause(runtime, delayMs, ...signals);
    // A node that is missing from the catalog after an outage is still reported until its grace period ends.
    // Consul doesn't know about that deadline, so the query must return by then. Wait at least 1 ms, because
    // Consul treats a wait of zero as five minutes.
    const untilExpiryMs = Math.ceil(known.nextExpiryMs - runtime.monotonicMs());
    const waitMs = Math.max(1, Math.min(watchWaitMs, untilExpiryMs));
    let nodes: readonly NodeInfo[] | undefined;
    try {
      const result = await catalog.read(signals, index === 0 ? undefined : { index, waitMs });
      const resultIndex = Math.max(1, result.index);
      index = resultIndex < index ? 0 : resultIndex;
      nodes = result.nodes;
      if (failures > 0) logger.info('watching Consul again');
      failures = 0;
    } catch (error) {
      if (isAborted()) return;
      // Reset the index, so that the next query returns immediately. A blocking query waits until Consul's
      // index exceeds the given one, but the result can change without that. For example, Consul may have
      // lost its data, or the ACL token may have gained a permission.
      index = 0;
      failures += 1;
      logger[failures === 1 ? 'warn' : 'debug']({ err: error }, 'failed to watch Consul; retrying');
      await pause(runtime, retryDelayMs(failures, runtime.random()), ...signals);
    }
    if (nodes === undefined || isDeepStrictEqual(nodes, reported)) continue;
    reported = nodes;
    yield nodes;
  }
}
