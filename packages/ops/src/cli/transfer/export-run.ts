// Pages through an export, and appends each page to a file together with a checkpoint. It knows neither HTTP nor the
// file system.

import type { ExportPage, ExportRequest } from '@actor/cluster';
import { CliError, exitCode } from '../shell.ts';
import {
  type Checkpoint,
  type End,
  formatName,
  formatVersion,
  type Header,
  requireHeader,
  type Selection,
} from './export-file.ts';

export interface ExportOptions extends Selection {
  /** The values for the header of a new file. */
  readonly identity: Pick<Header, 'exportId' | 'createdAt'>;
  readonly fetchPage: (request: ExportRequest) => Promise<ExportPage>;
  readonly append: (text: string) => Promise<void>;
  readonly onProgress: (records: number) => void;
}

/** The part of an unfinished file that is known to be whole. */
export interface ResumePoint {
  readonly header: Header;
  readonly last: Checkpoint | End;
  /** The length up to and including `last`. The file must be cut there. */
  readonly bytes: number;
}

export interface ExportSummary {
  readonly records: number;
  readonly consistent: boolean;
  readonly warnings: End['warnings'];
}

export async function exportRecords(options: ExportOptions, from?: ResumePoint): Promise<ExportSummary> {
  const { type, id, identity, fetchPage, append, onProgress } = options;
  let { header, last } = from ?? {};
  if (header !== undefined && (header.type !== type || header.id !== id))
    throw new CliError('The unfinished export has another --type or --id.', exitCode.problem);
  while (last?.record !== 'end') {
    const {
      clusterName: cluster,
      isConsistent: consistent,
      lines,
      cursor,
      warnings,
    } = await fetchPage({ type, id, cursor: last?.cursor });
    if (header !== undefined && header.cluster !== cluster)
      throw new CliError(
        `The unfinished export is of the cluster "${header.cluster}", not of "${cluster}".`,
        exitCode.problem,
      );
    const isFirst = header === undefined;
    header ??= {
      record: 'header',
      format: formatName,
      version: formatVersion,
      ...identity,
      cluster,
      consistent,
      type,
      id,
    };
    const records = (last?.records ?? 0) + lines.length;
    last =
      cursor === undefined ? { record: 'end', records, warnings } : { record: 'checkpoint', records, cursor };
    await append(
      [...(isFirst ? [JSON.stringify(header)] : []), ...lines, JSON.stringify(last), ''].join('\n'),
    );
    onProgress(records);
  }
  return { records: last.records, consistent: header?.consistent === true, warnings: last.warnings };
}

/** Finds the last checkpoint of an unfinished file. Resolves with undefined if not even the first page is whole. */
export async function findResumePoint(chunks: AsyncIterable<Uint8Array>): Promise<ResumePoint | undefined> {
  let point: ResumePoint | undefined;
  let header: Header | undefined;
  let [bytes, pending] = [0, ''];
  for await (const chunk of chunks) {
    // In Latin-1, each character is one byte, which keeps the offsets exact.
    const lines = (pending + Buffer.from(chunk).toString('latin1')).split('\n');
    pending = lines.pop() ?? '';
    for (const line of lines) {
      // After a power failure, a file can have a gap of zeros before data that was written later.
      if (line.includes('\0')) return point;
      bytes += line.length + 1;
      if (header === undefined) header = requireHeader(parse(line), 1);
      else if (/^\{"record":"(checkpoint|end)"/.test(line))
        point = { header, last: parse(line) as never, bytes };
    }
  }
  return point;
}

function parse(line: string): Readonly<Record<string, unknown>> {
  try {
    return Object(JSON.parse(Buffer.from(line, 'latin1').toString())) as never;
  } catch {
    return {};
  }
}
