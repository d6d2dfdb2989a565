// The route that streams a backup of the node.

import { type BackupOptions, isActorError } from '@actor/core';
import type { RequestAudit } from './audit-log.ts';
import { type AdminResponse, errorResponse, textResponse } from './response.ts';

export interface BackupNode {
  streamBackup?(options: BackupOptions): AsyncIterable<Uint8Array>;
}

interface BackupRequest {
  readonly node: BackupNode;
  readonly query: URLSearchParams;
  readonly audit: RequestAudit;
}

export async function handleBackup({ node, query, audit }: BackupRequest): Promise<AdminResponse> {
  const timeoutMs = query.has('timeoutMs') ? Number(query.get('timeoutMs')) : undefined;
  try {
    const chunks = node.streamBackup?.({ timeoutMs })[Symbol.asyncIterator]();
    if (chunks === undefined) return textResponse(501, 'This node does not support backups.\n');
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
