// The routes that change settings, either of this node or of the whole cluster. The changes arrive as JSON in
// the request body. They may contain secrets, so no response or audit line repeats their values.

import type { IncomingMessage } from 'node:http';
import type { ClusterChange, ClusterChangeOptions, NodeChanges } from '@actor/cluster';
import { type AgreedSettings, isActorError } from '@actor/core';
import type { RequestAudit } from './audit-log.ts';
import { type AdminResponse, errorResponse, jsonResponse, textResponse } from './response.ts';
import { readJsonBody } from './json-body.ts';

export interface ReconfigurableNode {
  inspect(): { readonly nodeId: string };
  reconfigure?(changes: NodeChanges): void;
  reconfigureCluster?(changes: AgreedSettings, options: ClusterChangeOptions): Promise<ClusterChange>;
}

interface SettingsRequest {
  readonly node: ReconfigurableNode;
  readonly request: IncomingMessage;
  readonly query: URLSearchParams;
  readonly audit: RequestAudit;
}

const notSupportedResponse = textResponse(501, 'This node does not support changing its settings.\n');

/**
 * Changes the settings of this node. The `node` query parameter must name this node, because a certificate
 * belongs to one node and a forwarded port may lead to another.
 */
export async function changeNodeSettings(call: SettingsRequest): Promise<AdminResponse> {
  const { node, query } = call;
  const { nodeId } = node.inspect();
  const requestedNodeId = query.get('node');
  if (requestedNodeId === null)
    return textResponse(400, 'The "node" parameter is missing. Use POST /settings?node=NAME.\n');
  if (requestedNodeId !== nodeId)
    return textResponse(409, `This is node ${nodeId}, not ${requestedNodeId}.\n`);
  return readAndApplyChanges(call, (changes) => {
    if (node.reconfigure === undefined) return notSupportedResponse;
    node.reconfigure(changes);
    return textResponse(200, `${nodeId} applied the new settings. They last until its process exits.\n`);
  });
}

/**
 * Changes cluster-wide settings. Responds with the {@link ClusterChange}, and with status 202 if some members
 * have not applied it yet.
 */
export function changeClusterSettings(call: SettingsRequest): Promise<AdminResponse> {
  const { node, query } = call;
  const timeoutMs = query.has('timeoutMs') ? Number(query.get('timeoutMs')) : undefined;
  return readAndApplyChanges(call, async (changes) => {
    const change = await node.reconfigureCluster?.(changes, { timeoutMs });
    if (change === undefined) return notSupportedResponse;
    return jsonResponse(change.pending.length === 0 ? 200 : 202, change);
  });
}

async function readAndApplyChanges(
  { request, audit }: SettingsRequest,
  apply: (changes: object) => AdminResponse | Promise<AdminResponse>,
): Promise<AdminResponse> {
  // JSON can't represent Infinity, so accept the string "Infinity" for a duration setting.
  const reviver = (name: string, value: unknown): unknown =>
    value === 'Infinity' && name.endsWith('Ms') ? Infinity : value;
  const read = await readJsonBody(request, {
    reviver,
    expected: 'a JSON object with the settings to change',
  });
  if ('status' in read) return read;
  const changes = read.body;
  try {
    const response = await apply(changes);
    if (response !== notSupportedResponse) audit.add({ changed: settingNames(changes) });
    return response;
  } catch (error) {
    if (!isActorError(error) || error.outcome !== 'unknown') return errorResponse(error);
    // The names in an invalid change are not logged, because a mistyped command can turn a secret into a name.
    audit.add({ maybeChanged: settingNames(changes) });
    return errorResponse(error, ' The change may still be applied. It is safe to retry.');
  }
}

/** Returns names such as `askTimeoutMs`, `transport.secret` or `entities.cart`. Metadata is replaced as a whole. */
function settingNames(changes: object): readonly string[] {
  return Object.entries(changes).flatMap(([name, value]: [string, unknown]) =>
    name !== 'metadata' && typeof value === 'object' && value !== null && !Array.isArray(value)
      ? Object.keys(value).map((option) => `${name}.${option}`)
      : name,
  );
}
