// Reads an export file, checks its structure, and yields its data records in the order in which they are imported.
// An entity comes after its events and items, because its own write is what makes them visible.

import { isRecord } from '../record.ts';
import { messageOf } from '../thrown.ts';
import { ExportFileError, type ExportHeader, lineError, requireHeader } from './export-file.ts';
import { readTextLines, type TextLine } from './system-text-lines.ts';

export interface FileRecord extends TextLine {
  /** The record's place in the order of the import, starting at 1. */
  readonly position: number;
  readonly record: string;
  readonly type: string;
  readonly id: string | undefined;
  /** The receiver of a message. */
  readonly receiver: string | undefined;
  /** The hash by which a stored reply names its entity. */
  readonly entityHash?: string | undefined;
}

type Fields = Readonly<Record<string, unknown>>;

const asText = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined);

const partsOfEntity = new Set(['event', 'item', 'keys']);

/** @throws {@link ExportFileError} with the line number, for a line that is malformed or out of place, or a missing end. */
export async function* readRecords(
  chunks: AsyncIterable<Uint8Array>,
  onHeader: (header: ExportHeader) => void = () => {},
  onWarning: (warning: string) => void = () => {},
): AsyncIterable<FileRecord> {
  let phase: 'header' | 'data' | 'ended' = 'header';
  let [count, position, lastLine] = [0, 0, 0];
  let entity: (Omit<FileRecord, 'position'> & { readonly hasItems: boolean }) | undefined;
  for await (const line of readTextLines(chunks)) {
    const { number } = line;
    const fields = parseLine(line);
    const { record, type, id, receiver } = fields;
    lastLine = number;
    if (phase === 'ended')
      throw lineError(number, 'the file continues after its "end" record. Import each export on its own');
    if (phase === 'header') {
      onHeader(requireHeader(fields, number));
      phase = 'data';
      continue;
    }
    if (record === 'checkpoint') continue;
    if (typeof record !== 'string') throw lineError(number, '"record" is missing or is not a string');
    if (partsOfEntity.has(record)) requirePartOf(entity, fields, number);
    else {
      if (entity !== undefined) yield { ...entity, position: (position += 1) };
      entity = undefined;
    }
    if (record === 'end') {
      requireCount(fields, count, number);
      for (const warning of [fields['warnings']].flat()) if (typeof warning === 'string') onWarning(warning);
      phase = 'ended';
      continue;
    }
    if (record === 'header')
      throw lineError(number, 'the file has a second header. Import each export on its own');
    if (typeof type !== 'string') throw lineError(number, '"type" is missing or is not a string');
    count += 1;
    const data = { ...line, record, type, id: asText(id), receiver: asText(receiver) };
    if (record === 'entity') entity = { ...data, hasItems: fields['items'] !== undefined };
    else if (record === 'reply')
      yield { ...data, entityHash: String(fields['entity']), position: (position += 1) };
    else yield { ...data, position: (position += 1) };
  }
  if (phase === 'header') throw new ExportFileError('The file is empty.');
  if (phase === 'data')
    throw lineError(
      lastLine,
      'the file ends here without its "end" record, so it is incomplete. Copy or export it again',
    );
}

function parseLine({ number, text }: TextLine): Fields {
  let value: unknown;
  try {
    value = JSON.parse(text);
  } catch (error) {
    // The rest of the message may quote the line, which holds the data of customers.
    const column = /position (\d+)/.exec(messageOf(error))?.[1];
    const where = column === undefined ? '' : ` at column ${Number(column) + 1}`;
    const isCut = text.startsWith('{') && !text.endsWith('}');
    throw lineError(
      number,
      `invalid JSON${where}. ${isCut ? 'The line is cut off, or its record spans several lines' : 'Each line must be one JSON object'}`,
    );
  }
  if (isRecord(value)) return value;
  throw lineError(number, 'each line must be one JSON object');
}

function requirePartOf(
  entity: { type: string; id: string | undefined; hasItems: boolean } | undefined,
  { record, type, id }: Fields,
  line: number,
): void {
  if (entity === undefined || entity.type !== type || entity.id !== id) {
    // The quotes show a stray space.
    const instead = entity && `, but it follows that of ${JSON.stringify(`${entity.type}/${entity.id}`)}`;
    throw lineError(
      line,
      `this "${String(record)}" record must follow the "entity" record of ${String(type)}/${String(id)}${instead ?? ''}`,
    );
  }
  if (record !== 'event' && !entity.hasItems)
    throw lineError(
      line,
      `the "entity" record of ${entity.type}/${entity.id} needs the field "items", for example "items":{}`,
    );
}

function requireCount({ records }: Fields, count: number, line: number): void {
  if (records !== count)
    throw lineError(
      line,
      `the export wrote ${JSON.stringify(records)} records, but the file has ${count}. If you added or removed lines on purpose, correct "records" in this line`,
    );
}
