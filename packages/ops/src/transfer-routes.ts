// The routes of `actor-ops export` and `actor-ops import`. Each request moves one page or one batch.

import type { IncomingMessage } from 'node:http';
import type { ClusterManager, ExportRequest, ImportRequest } from '@actor/cluster';
import type { RequestAudit } from './audit-log.ts';
import { readJsonBody } from './json-body.ts';
import { type AdminResponse, errorResponse, jsonResponse, textResponse } from './response.ts';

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

const auditMessage = 'an operator requested a change';

export async function handleExport({ node, request, audit }: TransferCall): Promise<AdminResponse> {
  audit.add({ route: 'POST /export' });
  const read = await readBody<ExportRequest>(request, undefined);
  if ('status' in read) return audit.track(auditMessage, () => read);
  const { body } = read;
  audit.add(describeSelection(body));
  const readPage = async (): Promise<object | undefined> => {
    const page = await node.exportPage?.(body);
    audit.add({ records: page?.lines.length });
    return page;
  };
  return audit.track(auditMessage, () => respond(readPage), body.cursor !== undefined);
}

export async function handleImport({ node, request, audit }: TransferCall): Promise<AdminResponse> {
  audit.add({ route: 'POST /import' });
  const read = await readBody<ImportRequest>(request, batchMaxBytes);
  if ('status' in read) return audit.track(auditMessage, () => read);
  const { body } = read;
  const { exportId, replace, isCheck, phase } = body;
  audit.add(describeSelection(body.entity ?? body.selection ?? {}));
  // The node has not validated these fields yet.
  for (const [name, value] of Object.entries({ exportId, replace, isCheck, phase }))
    if (typeof value !== 'object') audit.add({ [name]: value });
  const writeBatch = async (): Promise<object | undefined> => {
    const result = await node.importBatch?.(body);
    if (result !== undefined) audit.add({ records: body.lines.length });
    if (result?.problem !== undefined) audit.add({ code: 'ACTOR_PAYLOAD_INVALID' });
    return result;
  };
  return audit.track(
    auditMessage,
    () => respond(writeBatch),
    body.entity === undefined && (phase === 'write' || phase === 'sweep'),
  );
}

function describeSelection({ type, id }: ExportRequest): Parameters<RequestAudit['add']>[0] {
  return {
    entities: typeof type === 'string' ? type : undefined,
    entity: typeof id === 'string' ? id : undefined,
  };
}

async function readBody<T>(
  request: IncomingMessage,
  maxBytes: number | undefined,
): Promise<{ readonly body: T } | AdminResponse> {
  // Browsers send this content type cross-site only after a CORS preflight, which this endpoint never approves.
  if (request.headers['content-type']?.split(';')[0]?.trim().toLowerCase() !== 'application/json')
    return textResponse(415, 'Send the request with the header "Content-Type: application/json".\n');
  const read = await readJsonBody(request, { maxBytes });
  return 'status' in read ? read : { body: read.body as T };
}

async function respond(answer: () => Promise<object | undefined>): Promise<AdminResponse> {
  try {
    const result = await answer();
    if (result !== undefined) return jsonResponse(200, result);
    return textResponse(501, 'This node does not support export and import.\n');
  } catch (error) {
    return errorResponse(error);
  }
}
