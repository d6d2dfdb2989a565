// Pages through an export, and appends each page to a file. It knows neither HTTP nor the file system.

import type { ExportPage, ExportRequest } from '@actor/cluster';
import {
  type ExportEnd,
  exportFormatName,
  exportFormatVersion,
  type ExportHeader,
  type ExportSelection,
} from '@actor/core/internal';

export interface ExportOptions extends ExportSelection {
  /** The values for the header. */
  readonly identity: Pick<ExportHeader, 'exportId' | 'createdAt'>;
  readonly fetchPage: (request: ExportRequest) => Promise<ExportPage>;
  /** Like `fetchPage`, but it also works after the command was interrupted. */
  readonly cancel: (request: ExportRequest) => Promise<unknown>;
  readonly append: (text: string) => Promise<void>;
  readonly onProgress: (records: number) => void;
}

export interface ExportSummary {
  readonly records: number;
  readonly consistent: boolean;
  /** False if the file lacks data, which the warnings describe. */
  readonly complete: boolean;
  readonly warnings: ExportEnd['warnings'];
  readonly unhosted: ExportHeader['unhosted'];
}

export async function exportRecords(options: ExportOptions): Promise<ExportSummary> {
  const { type, id, identity, fetchPage, cancel, append, onProgress } = options;
  const request = { type, id, includesUnhosted: true };
  let page = await fetchPage(request);
  const { clusterName: cluster, isConsistent: consistent, unhostedTypes: unhosted } = page;
  const format = { format: exportFormatName, version: exportFormatVersion } as const;
  const header: ExportHeader = {
    record: 'header',
    ...format,
    ...identity,
    cluster,
    consistent,
    type,
    id,
    unhosted,
    outlines: page.outlines,
  };
  let records = 0;
  try {
    await append(`${JSON.stringify(header)}\n`);
    for (;;) {
      await append(page.lines.map((line) => `${line}\n`).join(''));
      onProgress((records += page.lines.length));
      if (page.cursor === undefined) break;
      page = await fetchPage({ ...request, cursor: page.cursor });
    }
  } catch (error) {
    // If this fails too, the node releases the snapshot after an idle minute.
    if (page.cursor !== undefined)
      await cancel({ ...request, cursor: page.cursor, isCancel: true }).catch(() => {});
    throw error;
  }
  const { warnings } = page;
  await append(`${JSON.stringify({ record: 'end', records, warnings } satisfies ExportEnd)}\n`);
  return { records, consistent, complete: warnings === undefined, warnings, unhosted };
}
