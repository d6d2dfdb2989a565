// Reads the nodes from Consul's catalog, and compares each result with this process's own registrations. Consul returns an empty list
// without an error if it has lost its data or if the token lacks `node:read`. A node can detect both, because it must see itself.

import { ActorError, type NodeId } from '@actor/core';
import { LogThrottle } from '@actor/core/plugin';
import type { BlockingQuery, Signals } from './agent-client.ts';
import type { Components } from './components.ts';
import type { Registration } from './registration.ts';
import type { ServiceInstance, NamedNode } from './service-entry.ts';

export interface CatalogOptions extends Components {
  readonly clusterName: string;
  readonly registrations: ReadonlyMap<NodeId, Registration>;
}

export interface CatalogResult {
  readonly index: number;
  readonly nodes: readonly NamedNode[];
}

const invalidWarningIntervalMs = 60_000;
const loggedIdMaxChars = 200;

export class Catalog {
  readonly #options: CatalogOptions;
  /**
   * The listing status of each of this process's registrations:
   * - `listed`: Consul's catalog contains the registration.
   * - `lost`: the registration has disappeared from the catalog.
   * - `warned`: the node has registered again but is still missing, and a warning was logged.
   */
  readonly #listingStatusByRegistration = new WeakMap<Registration, 'listed' | 'lost' | 'warned'>();
  readonly #warningThrottle: LogThrottle;
  #lastConsulIndex = 0;

  constructor(options: CatalogOptions) {
    this.#options = options;
    this.#warningThrottle = new LogThrottle(options.runtime, invalidWarningIntervalMs);
  }

  /**
   * Reads the healthy nodes from the catalog.
   * @throws {@link ActorError} if the request fails, or if the list is empty although this process has
   * registered a node.
   */
  async read(signals: Signals, blocking?: BlockingQuery): Promise<CatalogResult> {
    const { client, known, registrations, runtime } = this.#options;
    // Capture the current state before sending the request, because the response may not reflect later
    // changes.
    const indexBefore = this.#lastConsulIndex;
    const accepted = [...registrations.values()].filter((each) => each.wasAccepted);
    const current = accepted.filter((each) => each.isAgentUpToDate);
    const { index, instances } = await client.list(signals, blocking).catch((error: unknown) => {
      if (!signals.some((signal) => signal?.aborted)) known.recordDisruption();
      throw error;
    });

    if (index < indexBefore) known.recordDisruption();
    this.#lastConsulIndex = index;
    const own = [...registrations.values()];
    for (const each of own)
      this.#checkRegistrationIsListed(each, instances, current.includes(each) && each.isAgentUpToDate);
    const nodes = known.update(this.#healthyNodes(instances), runtime.monotonicMs());
    if (nodes.length > 0 || !own.some((each) => accepted.includes(each))) return { index, nodes };
    throw new ActorError(
      'ACTOR_DISCOVERY_UNAVAILABLE',
      `Consul lists no healthy instance of "${client.serviceName}", although this node has registered. ` +
        'If this persists, check that the ACL token has node:read and that the agent is healthy.',
    );
  }

  #checkRegistrationIsListed(
    registration: Registration,
    instances: readonly ServiceInstance[],
    isExpected: boolean,
  ): void {
    const { client, known, logger } = this.#options;
    const { serviceId } = registration;
    const instance = instances.find((each) => each.serviceId === serviceId);
    const before = this.#listingStatusByRegistration.get(registration);
    if (instance !== undefined && instance.criticalCheck === undefined) {
      this.#listingStatusByRegistration.set(registration, 'listed');
      if (before === 'warned') logger.info({ serviceId }, 'Consul lists this node again');
    } else if (before === 'listed') {
      this.#listingStatusByRegistration.set(registration, 'lost');
      logger.info({ serviceId }, 'Consul stopped listing this node; registering again');
      known.recordDisruption();
      registration.refresh();
    } else if (isExpected && before !== 'warned') {
      this.#listingStatusByRegistration.set(registration, 'warned');
      logger.warn(
        { serviceId, serviceName: client.serviceName, check: instance?.criticalCheck },
        instance === undefined
          ? 'this node is registered in Consul but cannot see itself, so it may miss other nodes too; check that the ACL token has node:read'
          : 'a Consul health check of this node or its agent is critical, so other nodes cannot discover this node',
      );
    }
  }

  #healthyNodes(instances: readonly ServiceInstance[]): readonly NamedNode[] {
    const nodes: NamedNode[] = [];
    for (const { serviceId, clusterName, criticalCheck, node } of instances) {
      if (typeof node === 'string') this.#warnAboutInvalidInstance(serviceId, node);
      // Filter by cluster name, because several clusters can share one Consul service. They may have the same
      // `serviceName`, or names that differ only in letter case, which Consul ignores.
      else if (clusterName === this.#options.clusterName && criticalCheck === undefined) nodes.push(node);
    }
    return nodes;
  }

  #warnAboutInvalidInstance(serviceId: string, reason: string): void {
    const fields = { serviceId: serviceId.slice(0, loggedIdMaxChars), reason };
    this.#warningThrottle.run('invalid-instance', () =>
      this.#options.logger.warn(
        fields,
        'ignoring an instance of the Consul service that is not a valid node',
      ),
    );
  }
}
