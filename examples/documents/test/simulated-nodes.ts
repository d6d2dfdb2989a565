// Gives each node of a `testCluster` a bridge, and lets a test connect sockets to the node of its choice.
import type { ClusterManager } from '@actor/cluster';
import { silentLogger, type StateStoreFactory } from '@actor/core';
import type { SimulatedRuntime } from '@actor/core/testkit';
import { expect } from 'vitest';
import { Bridge, type SocketTarget } from '../src/sockets/bridge.ts';
import type { SocketLimits } from '../src/sockets/limits.ts';
import { FakeSocket } from './fake-socket.ts';

const isDead = ({ system }: ClusterManager): boolean => (system.runtime as SimulatedRuntime).isDead;

export function simulatedNodes<H>(
  app: (cluster: ClusterManager, store: StateStoreFactory) => H,
  limits: SocketLimits = {},
) {
  const started: { cluster: ClusterManager; handles: H; bridge: Bridge }[] = [];
  return {
    host: (cluster: ClusterManager, store: StateStoreFactory): H & { cluster: ClusterManager } => {
      const { runtime } = cluster.system;
      const handles = app(cluster, store);
      started.push({ cluster, handles, bridge: new Bridge(runtime, silentLogger, limits) });
      return { ...handles, cluster };
    },
    /** Connects to the node with this number, from 1 to 3. The socket fails if that node isn't ready. */
    connect: (node: number, targetOf: (handles: H) => SocketTarget): FakeSocket => {
      const ready = started.filter(({ cluster }) => !isDead(cluster) && cluster.health().ready);
      const chosen = ready.find(({ cluster }) => cluster.self().nodeId === `node-${node}`);
      const { cluster, handles, bridge } = chosen ?? started.at(-1) ?? expect.unreachable();
      const socket = new FakeSocket(cluster.system.runtime);
      if (chosen) bridge.connect(socket, targetOf(handles));
      else socket.terminate();
      return socket;
    },
  };
}

/** Returns bytes in which a misplaced part shows. */
export const bytesOf = (length: number, seed = 0): Uint8Array => {
  const bytes = new Uint8Array(length);
  for (let at = 0; at < length; at += 97) bytes[at] = (at + seed) % 251;
  return bytes;
};
