// Keeps a process from replacing a running node of the same name. Under a supervisor, the two would otherwise end
// each other for ever. A node that doesn't answer can't be told from a crashed predecessor, so it is replaced.

import { formatAddress, type NodeInfo, silentLogger } from '@actor/core';
import { type PluginContext, pluginHost, withTimeout } from '@actor/core/plugin';
import { TcpTransport } from '@actor/transport-tcp';
import type { NodeConfig } from '../backend.ts';
import { exitWithError } from '../exit.ts';

const answerTimeoutMs = 2_000;

/** Asks the nodes that the discovery lists, and ends the process if they or their peers have this node's name. */
export async function requireUnusedName(
  config: NodeConfig & { readonly clusterName: string },
): Promise<void> {
  const { clusterName, nodeName, nodeId = nodeName, discovery } = config;
  // The host is never started, so it listens on no port. A handshake only needs a valid address.
  const listen = { host: '127.0.0.1', port: 1 };
  // The node's own start reports what the plugins would log here.
  const { transport, context } = pluginHost({
    clusterName,
    nodeId,
    listen,
    transport: config.transport,
    logger: silentLogger,
  });
  if (!(transport instanceof TcpTransport) || discovery === undefined) return;
  const checks = (await discoverOnce(discovery, context)).map(async ({ address }) => {
    const taken = await transport.findNodeWithOwnId(address, answerTimeoutMs);
    if (taken !== undefined)
      exitWithError(
        `The running node at ${formatAddress(taken)} is also named "${nodeId}". Set NODE_NAME to a different name on each node.`,
      );
  });
  await Promise.all(checks);
}

/** Returns no nodes if the discovery fails. The node's own start reports that failure. */
async function discoverOnce(
  create: NonNullable<NodeConfig['discovery']>,
  context: PluginContext,
): Promise<readonly NodeInfo[]> {
  const discovery = create(context);
  const limit = { runtime: context.runtime, timeoutMs: answerTimeoutMs, onTimeout: () => [] };
  const discover = async () => {
    await discovery.start();
    return discovery.discover();
  };
  const nodes = await withTimeout(discover, limit).catch(() => []);
  await withTimeout(() => discovery.stop(), { ...limit, onTimeout: () => {} }).catch(() => {});
  return nodes;
}
