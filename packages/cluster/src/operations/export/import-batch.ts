// Serves one request of an import. A batch of records is imported one entity type after the other. It can be repeated at
// any time: the ledger of each type says which records to skip.

import { yieldIfDue } from '@actor/core/internal';
import { type NewMessage, taggedJsonSize } from '@actor/core/plugin';
import type { EntityKey } from '../../entity-engine/context/entity-parts.ts';
import { hashEntityKey } from '../../entity-engine/collections/item-names.ts';
import { ImportLedger } from './import-ledger.ts';
import { atLine, ImportTally, LineError, type ParsedLine } from './import-lines.ts';
import {
  beginImport,
  countStoredStates,
  openTypes,
  requireLatestAttempt,
  typesOfImport,
  typesToClose,
} from './import-phases.ts';
import { MessageSweep } from './message-sweep.ts';
import type { DataRecord, MessageRecord } from './records.ts';
import type { ImportLine, ImportRequest, ImportResult, TransferScope } from './requests.ts';
import type { StoredType } from './stored-type.ts';
import { requireQueue, TypeImport } from './type-import.ts';

export async function importBatch(scope: TransferScope, request: ImportRequest): Promise<ImportResult> {
  const tally = new ImportTally();
  try {
    const more = await runPhase(scope, request, tally);
    return { ...tally.result, ...more };
  } catch (error) {
    if (!(error instanceof LineError)) throw error;
    return { repeated: 0, omitted: [], problem: { line: error.line, cause: error.message } };
  }
}

async function runPhase(
  scope: TransferScope,
  request: ImportRequest,
  tally: ImportTally,
): Promise<Partial<ImportResult> | void> {
  const { phase, selection, attemptId, isCheck } = request;
  const types = typesToClose(scope, request);
  if (phase === 'begin') {
    await new MessageSweep(scope, request, tally).requireNoKeptReceiver();
    return beginImport(types, request);
  }
  if (phase === 'abandon') return { abandonedTypes: isCheck ? [] : await openTypes(types) };
  if (phase !== undefined && !isCheck) await requireLatestAttempt(types, attemptId);
  if (phase === 'sweep') return { cursor: await new MessageSweep(scope, request, tally).run() };
  if (phase !== 'end') return importLines(scope, request, tally);
  if (selection?.id === undefined) await countStoredStates(typesOfImport(scope, request), tally);
  if (!isCheck) await openTypes(types);
}

async function importLines(scope: TransferScope, request: ImportRequest, tally: ImportTally): Promise<void> {
  const states = new Map<string, ParsedLine<Exclude<DataRecord, MessageRecord>>[]>();
  const messages = new Map<string, ParsedLine<MessageRecord>[]>();
  for (const line of request.lines) {
    await yieldIfDue(scope.runtime);
    const { number, position } = line;
    const record = await atLine(line, () => parse(scope, request, line));
    if (record.record === 'message') addTo(messages, { number, position, record });
    else if (isUnhosted(scope, request, record.type))
      tally.omit(`entities of the type "${record.type}", which no node hosts, here or where it was exported`);
    else {
      if (!states.has(record.type)) await atLine(line, () => requireSameState(scope, request, record.type));
      addTo(states, { number, position, record });
    }
  }
  for (const [name, lines] of states)
    await new TypeImport({ type: scope.requireType(name), request, tally }).run(lines);
  for (const [name, lines] of messages) await importMessages(scope, request, { name, lines }, tally);
}

function requireSameState(scope: TransferScope, { outlines }: ImportRequest, type: string): void {
  const mismatch = scope.requireType(type).typeStore.record.describeMismatch(outlines?.[type]);
  if (mismatch !== undefined) throw new Error(mismatch);
}

const isUnhosted = (
  { types, typesElsewhere }: TransferScope,
  { optionalTypes = [] }: ImportRequest,
  type: string,
): boolean => optionalTypes.includes(type) && !types.has(type) && !typesElsewhere.includes(type);

function addTo<L extends ParsedLine>(linesByType: Map<string, L[]>, line: L): void {
  const lines = linesByType.get(line.record.type) ?? [];
  linesByType.set(line.record.type, lines);
  lines.push(line);
}

function parse({ types }: TransferScope, { entity }: ImportRequest, { text }: ImportLine): DataRecord {
  // All types of a node read lines in the same way.
  const [anyType] = types.values();
  if (anyType === undefined) throw new Error('this node hosts no entity type that has a store');
  const record = anyType.codec.parseLine(text);
  if (entity !== undefined && !isPartOf(record, entity))
    throw new Error(`the record is not part of ${entity.type}/${entity.id}`);
  return record;
}

function isPartOf(record: DataRecord, { type, id }: EntityKey): boolean {
  if (record.type !== type || record.record === 'message') return false;
  return record.record === 'reply'
    ? record.entity === hashEntityKey(`${type}/${id}`)
    : 'id' in record && record.id === id;
}

/**
 * Inserts the messages of one entity type into its own store, where they stay ahead of the messages that it sends
 * later. If that is impossible, any queue will do, because the cluster scans them all.
 */
async function importMessages(
  scope: TransferScope,
  request: ImportRequest,
  { name, lines }: { readonly name: string; readonly lines: readonly ParsedLine<MessageRecord>[] },
  tally: ImportTally,
): Promise<void> {
  const { exportId, digest, attemptId, isCheck, replacesMessages = false } = request;
  const [first] = lines;
  if (first === undefined) return;
  const type = await atLine(first, () => findQueueHolder(scope, name));
  const ledger = await ImportLedger.open(type, `${name}:import:${exportId}`);
  const messages: { position: number; message: NewMessage }[] = [];
  const startsAgain = replacesMessages && ledger.progress.attemptId !== attemptId;
  const left = startsAgain ? lines : tally.skipImported(lines, ledger.progress, 'messages', digest);
  for (const line of left)
    messages.push({
      position: line.position,
      message: await atLine(line, () => toMessage(type, line.record)),
    });
  if (isCheck) return;
  if (replacesMessages)
    await new MessageSweep(scope, request, tally).removeCopies(left.map(({ record }) => record));
  await ledger.send(request, messages);
}

async function findQueueHolder(
  { types, typesElsewhere, requireType }: TransferScope,
  name: string,
): Promise<StoredType> {
  const candidates = [...types.values()].filter(({ typeStore }) => typeStore.store.queueStore !== undefined);
  const isOwn = typesElsewhere.includes(name) || candidates.some((type) => type.name === name);
  const type = requireType(isOwn ? name : (candidates[0]?.name ?? name));
  await requireQueue(type);
  return type;
}

function toMessage({ codec, typeStore }: StoredType, record: MessageRecord): NewMessage {
  const { messageId: id, sender, receiver, sentMs } = record;
  const content = codec.importMessageContent(record);
  const { valueMaxBytes } = typeStore.store;
  const bytes = taggedJsonSize(content);
  if (bytes <= valueMaxBytes) return { id, sender, receiver, sentMs, content };
  throw new RangeError(
    `for the message to ${receiver}, the store needs a valueMaxBytes of ${bytes}, but it has ${valueMaxBytes}`,
  );
}
