// The `export` command. It connects the run to a file, the admin endpoint and the terminal.

import { createReadStream, existsSync, promises as files } from 'node:fs';
import type { AdminClient } from '../admin-client.ts';
import { CliError, exitCode, type Shell } from '../shell.ts';
import { sanitizeText } from '../text.ts';
import { exportRecords, type ExportSummary, findResumePoint } from './export-run.ts';
import { type Command, createProgressReporter, formatRecords, newId, toCliError } from './transfer-shell.ts';

export async function runExport(command: Command, endpoint: AdminClient, shell: Shell): Promise<number> {
  const { file, type, id, isJson } = command;
  if (existsSync(file))
    throw new CliError(`${file} already exists. Choose another name, or delete it.`, exitCode.problem);
  // The file gets its name only when it is complete.
  const partial = `${file}.partial`;
  let summary: ExportSummary;
  try {
    summary = await writeExport(partial, command, endpoint, shell);
    await files.rename(partial, file);
  } catch (error) {
    const size = await files.stat(partial).then(
      (stats) => stats.size,
      () => undefined,
    );
    if (size === 0) await files.rm(partial);
    else if (size !== undefined)
      shell.printError(
        `The export is unfinished. Run the same command to continue it, or delete ${partial} to start again.\n`,
      );
    throw toCliError(error);
  }
  const { records, consistent, warnings = [] } = summary;
  if (id !== undefined && records === 0) {
    await files.rm(file);
    throw new CliError(`Nothing is stored for ${type}/${id}.`, exitCode.problem);
  }
  shell.print(
    `${isJson ? JSON.stringify({ file, ...summary }) : `Exported ${formatRecords(records)} to ${file}.`}\n`,
  );
  for (const warning of warnings) shell.printError(`Warning: ${sanitizeText(warning)}\n`);
  if (!consistent && id === undefined)
    shell.printError(
      'The cluster was running, so the entities are from different moments. To move data, restart all nodes with ACTOR_MAINTENANCE=1 and export again.\n',
    );
  return exitCode.ok;
}

async function writeExport(
  path: string,
  { type, id }: Command,
  endpoint: AdminClient,
  shell: Shell,
): Promise<ExportSummary> {
  const from = existsSync(path) ? await findResumePoint(createReadStream(path)) : undefined;
  if (existsSync(path)) await files.truncate(path, from?.bytes ?? 0);
  if (from !== undefined)
    shell.printError(
      `Continuing the export of ${sanitizeText(from.header.createdAt)} after ${formatRecords(from.last.records)}.\n`,
    );
  const handle = await files.open(path, 'a', 0o600);
  const report = createProgressReporter(shell);
  try {
    const summary = await exportRecords(
      {
        type,
        id,
        identity: { exportId: newId(), createdAt: new Date().toISOString() },
        fetchPage: (request) => endpoint.exportPage(request),
        append: (text) => handle.appendFile(text),
        onProgress: (records) => report(`Exported ${formatRecords(records)}`),
      },
      from,
    );
    await handle.sync();
    return summary;
  } finally {
    await handle.close();
  }
}
