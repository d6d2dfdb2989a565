// Produces one page of an export. The node holds no state between pages: a cursor names a step and a position in it.

import { helperTypeOfWorkflow } from '../implied-kinds.ts';
import { type ExportStep, stepOfEntity, stepsOfType } from './export-steps.ts';
import { stepsOfMessages } from './message-reader.ts';
import { type ExportPage, type ExportRequest, type TransferScope } from './requests.ts';
import { type StoredType, transferRefused } from './stored-type.ts';
import { stepsOfUnnamedTombstones } from './unnamed-tombstones.ts';

interface Cursor {
  /** The value of {@link TransferScope.fingerprint} at the first page. */
  readonly fingerprint: string;
  readonly isConsistent: boolean;
  readonly step: number;
  readonly position?: unknown;
  /** The warnings so far, which the last page reports. */
  readonly warnings?: readonly string[] | undefined;
}

/** A page ends after the chunk that takes it over this size. */
const pageMinChars = 400_000;
/** A page also ends after this time, so that a scan that finds nothing doesn't outlast its request. */
const pageMaxMs = 2_000;

export async function readExportPage(scope: TransferScope, request: ExportRequest): Promise<ExportPage> {
  const { runtime, fingerprint, isInMaintenance, clusterName } = scope;
  const start: Cursor =
    request.cursor === undefined
      ? { fingerprint, isConsistent: isInMaintenance, step: 0 }
      : parseCursor(request.cursor);
  requireSameFingerprint(start.fingerprint, fingerprint);
  const { isConsistent } = start;
  const endMs = runtime.monotonicMs() + pageMaxMs;
  const page: string[] = [];
  let chars = 0;
  let { warnings } = start;
  for (const [step, read] of listSteps(scope, request).entries()) {
    if (step < start.step) continue;
    for await (const { lines, position, warning } of read(
      (step === start.step ? start.position : undefined) as never,
    )) {
      if (warning !== undefined) warnings = [...(warnings ?? []), warning];
      for (const line of lines) {
        page.push(line);
        chars += line.length;
      }
      if (chars < pageMinChars && page.length < (request.limit ?? Infinity) && runtime.monotonicMs() < endMs)
        continue;
      const cursor: Cursor = { fingerprint, isConsistent, step, position, warnings };
      return { clusterName, isConsistent, lines: page, cursor: JSON.stringify(cursor) };
    }
  }
  return { clusterName, isConsistent, lines: page, warnings };
}

export function requireSameFingerprint(before: string, now: string): void {
  if (before !== now)
    throw transferRefused(
      "This export can't be continued, because the cluster has changed since it began: a node has joined, left or restarted in maintenance mode, or the entity types differ. Delete the unfinished file, and export again.",
    );
}

function parseCursor(text: string): Cursor {
  try {
    const cursor = JSON.parse(text) as Cursor;
    if (Number.isSafeInteger(cursor.step)) return cursor;
  } catch {
    // The error below says more than a syntax error would.
  }
  throw transferRefused('cursor: must be the cursor of the previous page.');
}

function listSteps(scope: TransferScope, { type, id }: ExportRequest): readonly ExportStep[] {
  const { types, typesElsewhere, isInMaintenance } = scope;
  const selected = selectTypes(scope, type, id);
  const entities = selected.flatMap((one) => (id === undefined ? stepsOfType(one) : stepOfEntity(one, id)));
  const messages = stepsOfMessages({
    types,
    typesElsewhere: isInMaintenance ? typesElsewhere : [],
    includes: (ownerType, ownerId) =>
      type === undefined || (ownerType === type && (id ?? ownerId) === ownerId),
  });
  return [...entities, ...(id === undefined ? stepsOfUnnamedTombstones(selected) : []), ...messages];
}

function selectTypes(
  scope: TransferScope,
  type: string | undefined,
  id: string | undefined,
): readonly StoredType[] {
  const { types, typesElsewhere, requireType } = scope;
  if (type !== undefined) {
    const pages = id === undefined ? types.get(helperTypeOfWorkflow(type).name) : undefined;
    return pages === undefined ? [requireType(type)] : [requireType(type), requireType(pages.name)];
  }
  if (typesElsewhere.length > 0)
    throw transferRefused(
      `This node doesn't host ${typesElsewhere.join(', ')}. Export through a node that hosts all entity types, or export each type with --type.`,
    );
  if (types.size === 0) throw transferRefused('This node hosts no entity type that has a store.');
  return [...types.keys()].map(requireType);
}
