// The routes that act on a node or on the whole cluster: settings, leaving, the upgrade, the pause and backups.
// Changed settings may contain secrets, so no response or audit line repeats their values.

import type { IncomingMessage } from 'node:http';
import { isActorError } from '@actor/core';
import type { AdminNode } from './admin-node.ts';
import type { RequestAudit } from './audit-log.ts';
import { readJsonBody } from './json-body.ts';
import { type AdminResponse, errorResponse, jsonResponse, textResponse } from './response.ts';

interface ChangeRequest {
  readonly node: AdminNode;
  readonly request: IncomingMessage;
  readonly query: URLSearchParams;
  readonly audit: RequestAudit;
}

const readTimeout = (query: URLSearchParams): { readonly timeoutMs: number | undefined } => ({
  timeoutMs: query.has('timeoutMs') ? Number(query.get('timeoutMs')) : undefined,
});

/** Requires the name of this node, because a forwarded port may lead to a different node than the operator expects. */
function rejectOtherNode({ node, query }: ChangeRequest, route: string): AdminResponse | undefined {
  const [{ nodeId }, requested] = [node.inspect(), query.get('node')];
  if (requested === null)
    return textResponse(400, `The "node" parameter is missing. Use POST /${route}?node=NAME.\n`);
  return requested === nodeId ? undefined : textResponse(409, `This is node ${nodeId}, not ${requested}.\n`);
}

/** Changes the settings of this node. */
export async function changeNodeSettings(call: ChangeRequest): Promise<AdminResponse> {
  const { node } = call;
  const { nodeId } = node.inspect();
  const rejection = rejectOtherNode(call, 'settings');
  if (rejection !== undefined) return rejection;
  return readAndApplyChanges(call, (changes) => {
    node.reconfigure(changes);
    return textResponse(200, `${nodeId} applied the new settings. They last until its process exits.\n`);
  });
}

/**
 * Changes cluster-wide settings. Responds with the `ClusterChange`, and with status 202 if some members
 * have not applied it yet.
 */
export function changeClusterSettings(call: ChangeRequest): Promise<AdminResponse> {
  const { node, query } = call;
  return readAndApplyChanges(call, async (changes) => {
    const change = await node.reconfigureCluster(changes, readTimeout(query));
    return jsonResponse(change.pending.length === 0 ? 200 : 202, change);
  });
}

async function readAndApplyChanges(
  { request, audit }: ChangeRequest,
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
    audit.add({ changed: settingNames(changes) });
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

/** The default timeouts, which are the same as those of `stopOnSignal`. */
const defaultLeaveTimeouts = { drainMs: '5000', deadlineMs: '20000' };

/**
 * Makes the node leave its cluster, and responds once it has left. The process deliberately keeps running. If it
 * exited, a supervisor would restart it, and the node would rejoin.
 * @param query - `node` must be the name of this node. `drainMs` and
 * `deadlineMs` are passed to `ClusterManager.leave`.
 */
export async function handleLeave(call: ChangeRequest): Promise<AdminResponse> {
  const { node, query } = call;
  const { nodeId } = node.inspect();
  const rejection = rejectOtherNode(call, 'leave');
  if (rejection !== undefined) return rejection;
  const readDuration = (name: keyof typeof defaultLeaveTimeouts): number =>
    Number(query.get(name) ?? defaultLeaveTimeouts[name]);
  try {
    await node.leave({ drainMs: readDuration('drainMs'), deadlineMs: readDuration('deadlineMs') });
  } catch (error) {
    if (isActorError(error, 'ACTOR_CONFIG_INVALID')) return textResponse(400, `${error.message}\n`);
    throw error;
  }
  const message =
    'has left the cluster. Its process is idle, and you can stop it now. If you restart it, the node rejoins.';
  return textResponse(200, `${nodeId} ${message}\n`);
}

export const handleUpgrade = ({ node, query }: ChangeRequest): Promise<AdminResponse> =>
  node
    .upgrade(readTimeout(query))
    // The CLI of the previous release rejects a response without `stores`.
    .then((upgrade) => jsonResponse(200, { ...upgrade, stores: [] }), errorResponse);

/** Ends the cluster's pause. The status is 202 if members are pending. */
export const handleResume = ({ node, query }: ChangeRequest): Promise<AdminResponse> =>
  node
    .resume(readTimeout(query))
    .then((result) => jsonResponse(result.pending.length === 0 ? 200 : 202, result), errorResponse);

export async function handleBackup({ node, query, audit }: ChangeRequest): Promise<AdminResponse> {
  try {
    const chunks = node.streamBackup(readTimeout(query))[Symbol.asyncIterator]();
    // The node captures its state for the first chunk. A failure up to then can still get an error status.
    const first = await chunks.next();
    return { status: 200, type: 'application/octet-stream', body: '', stream: relay(first, chunks, audit) };
  } catch (error) {
    if (isActorError(error)) audit.add({ code: error.code });
    return errorResponse(error);
  }
}

async function* relay(
  first: IteratorResult<Uint8Array>,
  rest: AsyncIterator<Uint8Array>,
  audit: RequestAudit,
): AsyncGenerator<Uint8Array> {
  let [next, bytes] = [first, 0];
  try {
    for (; next.done !== true; next = await rest.next()) {
      yield next.value;
      bytes += next.value.length;
    }
  } catch (error) {
    if (isActorError(error)) audit.add({ code: error.code });
    throw error;
  } finally {
    audit.add({ bytes });
    audit.record(next.done === true ? 'sent a backup' : 'the transfer of a backup was interrupted');
    await rest.return?.();
  }
}
