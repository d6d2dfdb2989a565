// The routes that upgrade a cluster, and that end its pause.

import type { ClusterChangeOptions, ClusterResume, ClusterUpgrade } from '@actor/cluster';
import { type AdminResponse, errorResponse, jsonResponse, textResponse } from './response.ts';

export interface UpgradingNode {
  upgrade?(options: ClusterChangeOptions): Promise<ClusterUpgrade>;
}

/** Upgrades the cluster, and responds with the {@link ClusterUpgrade}. */
export async function handleUpgrade(node: UpgradingNode, query: URLSearchParams): Promise<AdminResponse> {
  const timeoutMs = query.has('timeoutMs') ? Number(query.get('timeoutMs')) : undefined;
  try {
    const upgrade = await node.upgrade?.({ timeoutMs });
    if (upgrade === undefined) return textResponse(501, 'This node does not support cluster upgrades.\n');
    // The CLI of release 4187d223 rejects a response without `stores`.
    return jsonResponse(200, { ...upgrade, stores: [] });
  } catch (error) {
    return errorResponse(error);
  }
}

export interface ResumingNode {
  resume?(options: ClusterChangeOptions): Promise<ClusterResume>;
}

/** Resumes the cluster, and responds with the {@link ClusterResume}. The status is 202 if members are pending. */
export async function handleResume(node: ResumingNode, query: URLSearchParams): Promise<AdminResponse> {
  const timeoutMs = query.has('timeoutMs') ? Number(query.get('timeoutMs')) : undefined;
  try {
    const result = await node.resume?.({ timeoutMs });
    if (result === undefined) return textResponse(501, 'This node does not support pauses.\n');
    return jsonResponse(result.pending.length === 0 ? 200 : 202, result);
  } catch (error) {
    return errorResponse(error);
  }
}
