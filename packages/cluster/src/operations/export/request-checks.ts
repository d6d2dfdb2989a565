// Validates export and import requests, which arrive as JSON from the admin endpoint or from another node.

import type { ExportRequest, ImportLine, ImportRequest } from './requests.ts';
import { transferRefused } from './stored-type.ts';

const isText = (value: unknown): boolean => typeof value === 'string';
const isToken = (value: unknown): boolean => typeof value === 'string' && /^[\w-]{1,64}$/.test(value);
const isCount = (value: unknown): boolean => Number.isSafeInteger(value) && Number(value) > 0;

function requireAll(checks: Readonly<Record<string, boolean>>): void {
  const failed = Object.keys(checks).find((message) => checks[message] === false);
  if (failed !== undefined) throw transferRefused(failed);
}

export function requireExportRequest(request: ExportRequest): ExportRequest {
  const { type, id, cursor, limit, includesUnhosted = false, isCancel = false } = request;
  requireAll({
    'type, id and cursor must be strings.': [type, id, cursor].every(
      (value) => value === undefined || isText(value),
    ),
    'id: needs a type.': id === undefined || type !== undefined,
    'limit: must be a positive integer.': limit === undefined || isCount(limit),
    'includesUnhosted and isCancel must be true or false.':
      typeof includesUnhosted === 'boolean' && typeof isCancel === 'boolean',
    'isCancel: needs a cursor.': !isCancel || cursor !== undefined,
  });
  return request;
}

export function requireImportRequest(request: Partial<ImportRequest>): ImportRequest {
  const { exportId, digest, attemptId, entity, replace, isCheck, lines } = request;
  const {
    phase,
    selection,
    replacesMessages = false,
    isRemoval = false,
    absentReceivers = [],
    cursor,
  } = request;
  const isLine = (line: Partial<ImportLine> | null): boolean =>
    isCount(line?.number) && isCount(line?.position) && isText(line?.text);
  requireAll({
    'exportId, digest and attemptId must have 1 to 64 letters, digits, "-" or "_".': [
      exportId,
      digest,
      attemptId,
    ].every(isToken),
    'entity: must have a type and an id.':
      entity === undefined || (isText(entity?.type) && isText(entity.id)),
    'replace and isCheck must be true or false.':
      typeof replace === 'boolean' && typeof isCheck === 'boolean',
    'optionalTypes: must be an array of strings.':
      request.optionalTypes === undefined ||
      (Array.isArray(request.optionalTypes) && request.optionalTypes.every(isText)),
    'lines: must be an array of objects with a number, a position and a text.':
      Array.isArray(lines) && lines.every(isLine),
    'phase: must be begin, write, sweep, end or abandon. With an entity, it must be sweep.':
      phase === undefined ||
      (entity === undefined ? ['begin', 'write', 'sweep', 'end', 'abandon'] : ['sweep']).includes(phase),
    'selection.type, selection.id and cursor must be strings.':
      selection !== null &&
      [selection?.type, selection?.id, cursor].every((value) => value === undefined || isText(value)),
    'absentReceivers: must be an array of strings.':
      Array.isArray(absentReceivers) && absentReceivers.every(isText),
    'isRemoval: must be true or false.': typeof isRemoval === 'boolean',
    'replacesMessages: must be true or false. True needs replace and a phase, and excludes an entity.':
      replacesMessages === false ||
      (replacesMessages === true && replace === true && phase !== undefined && entity === undefined),
  });
  return request as ImportRequest;
}
