// The route that upgrades the stores of a cluster.

import type { ClusterChangeOptions, ClusterUpgrade } from '@actor/cluster';
import { isActorError } from '@actor/core';
import { type AdminResponse, jsonResponse, textResponse } from './response.ts';

export interface UpgradingNode {
  upgrade?(options: ClusterChangeOptions): Promise<ClusterUpgrade>;
}

/** Upgrades the cluster, and responds with the {@link ClusterUpgrade}. */
export async function handleUpgrade(node: UpgradingNode, query: URLSearchParams): Promise<AdminResponse> {
  const timeoutMs = query.has('timeoutMs') ? Number(query.get('timeoutMs')) : undefined;
  try {
    const upgrade = await node.upgrade?.({ timeoutMs });
    if (upgrade === undefined) return textResponse(501, 'This node does not support cluster upgrades.\n');
    return jsonResponse(200, upgrade);
  } catch (error) {
    if (!isActorError(error)) throw error;
    return textResponse(error.code === 'ACTOR_CONFIG_INVALID' ? 400 : 503, `${error.message}\n`);
  }
}
