// Defines a simulated client's access to its test. It names neither the gateway's package nor the client's, so that an
// application without a gateway installs neither.

import type { Duplex } from 'node:stream';
import type { ClusterManager, NodePart } from '@actor/cluster';
import type { SimulatedRuntime } from '@actor/core/testkit';
import type { ErrorLog } from './error-log.ts';

/** A gateway of `@actor/gateway`. */
export interface TestGateway extends NodePart<ClusterManager> {
  upgrade(request: object, socket: Duplex, head: Buffer): boolean;
}

/** The gateway of one process. */
export interface GatewayEndpoint {
  readonly gateway: TestGateway;
  readonly runtime: SimulatedRuntime;
  /** The open connections, which are reset when the process ends. */
  readonly sockets: Set<{ reset(): void }>;
}

export interface GatewayAccess {
  /** The clock of the clients. */
  readonly runtime: SimulatedRuntime;
  readonly log: ErrorLog;
  /** Returns the time that one message takes in one direction. */
  readonly delayMs: () => number;
  /** Returns the gateways of the nodes that are serving. */
  readonly endpoints: () => readonly GatewayEndpoint[];
}

/** Has an entry for each `TestCluster` handle whose code has a gateway. */
export const gatewayAccessByTest: WeakMap<object, GatewayAccess> = new WeakMap();
