// The routes of `actor-ops export` and `actor-ops import`. Each request moves one page or one batch.

import type { IncomingMessage } from 'node:http';
import type { ExportRequest, ImportRequest } from '@actor/cluster';
import type { AdminNode } from './admin-node.ts';
import type { RequestAudit } from './audit-log.ts';
import { readJsonBody } from './json-body.ts';
import { type AdminResponse, errorResponse, jsonResponse } from './response.ts';

interface TransferCall {
  readonly node: Pick<AdminNode, 'exportPage' | 'importBatch'>;
  readonly request: IncomingMessage;
  readonly audit: RequestAudit;
}

/** A batch holds at least one entity, whose JSON can be several times as large as its stored form. */
const batchMaxBytes = 128 * 1024 * 1024;

const auditMessage = 'an operator requested a change';

export async function handleExport({ node, request, audit }: TransferCall): Promise<AdminResponse> {
  audit.add({ route: 'POST /export' });
  const read = await readJsonBody(request, { requiresType: true });
  if ('status' in read) return audit.track(auditMessage, () => read);
  const body: ExportRequest = read.body;
  audit.add(describeSelection(body));
  const readPage = async (): Promise<object> => {
    const page = await node.exportPage(body);
    audit.add({ records: page.lines.length });
    return page;
  };
  return audit.track(auditMessage, () => respond(readPage), body.cursor !== undefined);
}

export async function handleImport({ node, request, audit }: TransferCall): Promise<AdminResponse> {
  audit.add({ route: 'POST /import' });
  const read = await readJsonBody(request, { requiresType: true, maxBytes: batchMaxBytes });
  if ('status' in read) return audit.track(auditMessage, () => read);
  const body = read.body as ImportRequest;
  const { exportId, replace, isCheck, phase } = body;
  audit.add(describeSelection(body.entity ?? body.selection ?? {}));
  // The node has not validated these fields yet.
  for (const [name, value] of Object.entries({ exportId, replace, isCheck, phase }))
    if (typeof value !== 'object') audit.add({ [name]: value });
  const writeBatch = async (): Promise<object> => {
    const result = await node.importBatch(body);
    audit.add({ records: body.lines.length });
    if (result.problem !== undefined) audit.add({ code: 'ACTOR_PAYLOAD_INVALID' });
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

const respond = (answer: () => Promise<object>): Promise<AdminResponse> =>
  answer().then((result) => jsonResponse(200, result), errorResponse);
