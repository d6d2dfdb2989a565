// The routes of `actor-ops export` and `actor-ops import`. Each request moves one page or one batch.

import type { IncomingMessage } from 'node:http';
import type { ClusterManager, ExportRequest, ImportRequest } from '@actor/cluster';
import { isActorError } from '@actor/core';
import type { RequestAudit } from './audit-log.ts';
import { readJsonBody } from './json-body.ts';
import { type AdminResponse, jsonResponse, textResponse } from './response.ts';

export type TransferringNode = Partial<
  Pick<ClusterManager, 'exportPage' | 'importBatch' | 'isInMaintenance'>
>;

interface TransferCall {
  readonly node: TransferringNode;
  readonly request: IncomingMessage;
  readonly audit: RequestAudit;
}

/** A batch holds at least one entity, whose JSON can be several times as large as its stored form. */
const batchMaxBytes = 128 * 1024 * 1024;

export const handleExport = (call: TransferCall): Promise<AdminResponse> =>
  serve(call, undefined, async (body: ExportRequest) => {
    call.audit.add(describeSelection(body));
    const page = await call.node.exportPage?.(body);
    call.audit.add({ records: page?.lines.length });
    return page;
  });

export const handleImport = (call: TransferCall): Promise<AdminResponse> =>
  serve(call, batchMaxBytes, async (body: ImportRequest) => {
    call.audit.add(describeSelection(body.entity ?? body.selection ?? {}));
    const result = await call.node.importBatch?.(body);
    const { exportId, replace, isCheck, phase, lines } = body;
    if (result !== undefined) call.audit.add({ exportId, replace, isCheck, phase, records: lines.length });
    if (result?.problem !== undefined) call.audit.add({ code: 'ACTOR_PAYLOAD_INVALID' });
    return result;
  });

function describeSelection({ type, id }: ExportRequest): Parameters<RequestAudit['add']>[0] {
  return {
    entities: typeof type === 'string' ? type : undefined,
    entity: typeof id === 'string' ? id : undefined,
  };
}

async function serve(
  { request }: TransferCall,
  maxBytes: number | undefined,
  answer: (body: never) => Promise<object | undefined>,
): Promise<AdminResponse> {
  // Browsers send this content type cross-site only after a CORS preflight, which this endpoint never approves.
  if (request.headers['content-type']?.split(';')[0]?.trim().toLowerCase() !== 'application/json')
    return textResponse(415, 'Send the request with the header "Content-Type: application/json".\n');
  const body = await readJsonBody(request, undefined, maxBytes);
  if (body === 'too-large') return textResponse(413, 'The request body is too large.\n');
  if (body === 'no-object') return textResponse(400, 'The request body must be a JSON object.\n');
  try {
    const result = await answer(body as never);
    if (result !== undefined) return jsonResponse(200, result);
    return textResponse(501, 'This node does not support export and import. Upgrade its @actor/cluster.\n');
  } catch (error) {
    if (!isActorError(error)) throw error;
    return textResponse(error.code === 'ACTOR_CONFIG_INVALID' ? 400 : 503, `${error.message}\n`);
  }
}
