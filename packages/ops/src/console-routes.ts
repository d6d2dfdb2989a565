// The console's HTTP API: `POST /console/NAME` with a JSON body. Each request requires a permission. Outside
// development, a request for entity data is logged before it is handled, unless it repeats a recent read, and a request
// with side effects must repeat the id of its entity or dead letter in its `confirm` field. Requests with side effects
// are deduplicated by the request id in their `once` field.

import type { IncomingMessage } from 'node:http';
import type { ConsoleQuestions } from '@actor/cluster';
import { isActorError } from '@actor/core';
import type { AdminRight, AdminUser } from './access.ts';
import type { AdminNode } from './admin-node.ts';
import type { AuditFields, AuditLog, RequestAudit } from './audit-log.ts';
import { type AdminResponse, jsonResponse, textResponse } from './response.ts';
import { readJsonBody } from './json-body.ts';

type RequestName = keyof ConsoleQuestions;

export const consolePermissions: Readonly<Record<RequestName, AdminRight>> = {
  // Describing an entity type needs only `see`, because its message names and schemas are application code,
  // not user data.
  kind: 'see',
  find: 'read',
  count: 'read',
  entity: 'read',
  undoingRuns: 'read',
  history: 'read',
  reminders: 'read',
  errors: 'read',
  collection: 'read',
  pendingMessages: 'read',
  postponedMessages: 'read',
  deadLetters: 'read',
  findWork: 'read',
  call: 'call',
  reliableCall: 'call',
  remind: 'call',
  forget: 'call',
  resolveReminder: 'call',
  retryMessage: 'call',
  retryDeadLetter: 'call',
  deleteDeadLetter: 'call',
  eraseWork: 'call',
};

/** The field that `confirm` must repeat, what that field identifies, and the words of the audit log. */
const entityTarget = { field: 'id', noun: 'entity', action: 'calling an entity' };
const deadLetterTarget = { field: 'messageId', noun: 'message', action: 'changing a dead letter' };
const changeTargets: Partial<Record<RequestName, typeof entityTarget>> = {
  retryDeadLetter: deadLetterTarget,
  deleteDeadLetter: deadLetterTarget,
  eraseWork: { field: 'subject', noun: 'subject', action: "erasing a subject's work" },
};

export interface ConsoleRequest {
  readonly node: AdminNode;
  readonly request: IncomingMessage;
  readonly user: AdminUser;
  readonly audit: RequestAudit;
  readonly auditLog: AuditLog;
  readonly isDevelopment: boolean;
  /** The ids (`once` fields) of the most recent requests that the endpoint has accepted, oldest first. */
  readonly seenRequestIds: Set<string>;
}

const clientErrorCodePattern = /^ACTOR_(CONFIG_INVALID|PAYLOAD_INVALID|UNKNOWN_MESSAGE)$/;
const seenRequestIdsMax = 10_000;
const requestIdMaxChars = 100;

export async function handleConsoleRequest(
  name: RequestName,
  context: ConsoleRequest,
): Promise<AdminResponse> {
  const { request, user, audit, auditLog, isDevelopment, seenRequestIds } = context;
  const read = await readJsonBody(request, { requiresType: true });
  if ('status' in read) return read;
  const { confirm, once, ...question } = read.body as Readonly<Record<string, unknown>>;
  const permission = consolePermissions[name];
  const { field, noun, action } = changeTargets[name] ?? entityTarget;
  if (permission === 'call' && !isDevelopment && (confirm === undefined || confirm !== question[field]))
    return textResponse(428, `Nothing was sent. Repeat the ${noun} id in the "confirm" field.\n`);
  const refusal =
    permission === 'call' && once !== undefined ? rejectDuplicateRequest(once, seenRequestIds) : undefined;
  if (refusal !== undefined) return refusal;

  const ask = (): Promise<AdminResponse> => askNode(name, question, context);
  if (permission === 'see' || isDevelopment) return ask();
  audit.add({ console: name, ...pickAuditLogFields(name, question) });
  if (permission === 'call') return audit.track(`an operator is ${action}`, ask);
  if (!auditLog.isRepeatedRead(user.subject, [name, question]))
    audit.record('an operator is reading entity data');
  return ask();
}

async function askNode(
  name: RequestName,
  question: object,
  { node, user: { subject, may }, audit, isDevelopment }: ConsoleRequest,
): Promise<AdminResponse> {
  try {
    const response = await node.askConsole(name, { ...question, operator: subject } as never);
    // A call that has failed has status 200 too.
    if (name === 'call' || name === 'reliableCall') audit.add({ code: (response as { code?: string }).code });
    return jsonResponse(200, name === 'kind' ? { ...(response as object), may, isDevelopment } : response);
  } catch (error) {
    if (!isActorError(error)) throw error;
    audit.add({ code: error.code });
    const isOutcomeUnknown = consolePermissions[name] === 'call' && error.outcome === 'unknown';
    const message = `${error.message}${isOutcomeUnknown ? ' The request may still have been applied. Check the entity before you send it again.' : ''}`;
    return textResponse(clientErrorCodePattern.test(error.code) ? 400 : 503, `${message}\n`);
  }
}

/**
 * Records a request id. Returns an error response if the id is invalid or a duplicate, and undefined
 * otherwise.
 */
function rejectDuplicateRequest(once: unknown, seenRequestIds: Set<string>): AdminResponse | undefined {
  if (typeof once !== 'string' || once.length > requestIdMaxChars)
    return textResponse(400, `once: must be a string of at most ${requestIdMaxChars} characters.\n`);
  if (seenRequestIds.has(once))
    return textResponse(
      409,
      'This request was already received, and its response was lost. It may have been applied, so check the entity before you send it again.\n',
    );
  const [oldest = ''] = seenRequestIds.add(once);
  if (seenRequestIds.size > seenRequestIdsMax) seenRequestIds.delete(oldest);
  return undefined;
}

/** Returns the fields of a request that are safe to log. Payloads and search values are left out. */
function pickAuditLogFields(
  request: RequestName,
  { kind, id, message, name, store, messageId, subject, discards }: Readonly<Record<string, unknown>>,
): AuditFields {
  const named = request === 'collection' ? { collection: name } : { reminder: name };
  const workOf = request === 'findWork' || request === 'eraseWork' ? subject : undefined;
  const fields = Object.entries({
    entities: kind,
    entity: id,
    message,
    ...named,
    store,
    messageId,
    workOf,
    ...(request === 'resolveReminder' && { action: discards === true ? 'discard' : 'retry' }),
  });
  return Object.fromEntries(
    fields.flatMap(([key, value]) => (typeof value === 'string' ? [[key, value]] : [])),
  );
}
