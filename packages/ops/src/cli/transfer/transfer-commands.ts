// The `export` and `import` commands. They connect the two runs to files, the admin endpoint and the terminal.

import { randomBytes } from 'node:crypto';
import { createReadStream, existsSync, promises as files } from 'node:fs';
import { isError } from '@actor/core/plugin';
import type { AdminClient } from '../admin-client.ts';
import { CliError, exitCode, type Shell } from '../shell.ts';
import { sanitizeText } from '../text.ts';
import { exportRecords, type ExportSummary, findResumePoint } from './export-run.ts';
import { importRecords } from './import-run.ts';
import type { TransferCommand } from './transfer-arguments.ts';

type Command = TransferCommand & { readonly isJson: boolean };

const progressIntervalMs = 2_000;

const newId = (): string => randomBytes(9).toString('base64url');
const formatRecords = (count: number): string =>
  `${count.toLocaleString('en-US')} ${count === 1 ? 'record' : 'records'}`;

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

export async function runImport(command: Command, endpoint: AdminClient, shell: Shell): Promise<number> {
  const { file, isDryRun, isJson } = command;
  const report = createProgressReporter(shell);
  let mayHaveWritten = false;
  try {
    if (!(await files.stat(file)).isFile())
      throw new CliError(
        `${file} is not a regular file. An import reads its file three times.`,
        exitCode.problem,
      );
    const summary = await importRecords({
      ...command,
      attemptId: newId(),
      open: () => createReadStream(file, { signal: shell.signal }),
      sendBatch: (request) => {
        mayHaveWritten ||= !request.isCheck;
        return endpoint.importBatch(request);
      },
      onProgress: (pass, records, total) =>
        report(
          `${pass === 'check' ? 'Checked' : 'Imported'} ${records.toLocaleString('en-US')} of ${formatRecords(total)}`,
        ),
    });
    const lines = [
      isDryRun
        ? `${formatRecords(summary.imported)} can be imported. Nothing was written.`
        : `Imported ${formatRecords(summary.imported)}.`,
      ...(summary.repeated === 0
        ? []
        : [`Skipped ${formatRecords(summary.repeated)} that an earlier run had imported.`]),
      ...Object.entries(summary.omitted).map(
        ([reason, count]) => `Left out ${formatRecords(count)}: ${reason}.`,
      ),
    ];
    shell.print(`${isJson ? JSON.stringify(summary) : lines.map(sanitizeText).join('\n')}\n`);
    return exitCode.ok;
  } catch (error) {
    shell.printError(
      mayHaveWritten
        ? "The import is unfinished. Run the same command to complete it. If the nodes are in maintenance mode, don't end it before that.\n"
        : 'Nothing was imported.\n',
    );
    throw toCliError(error);
  }
}

function createProgressReporter(shell: Shell): (text: string) => void {
  let lastMs = performance.now();
  return (text) => {
    if (performance.now() - lastMs < progressIntervalMs) return;
    lastMs = performance.now();
    shell.printError(`${text}…\n`);
  };
}

/** Turns an error of the file system, such as a full disk, into a one-line message. */
const toCliError = (error: unknown): unknown =>
  isError(error) && 'syscall' in error
    ? new CliError(`The file can't be read or written: ${error.message}.`, exitCode.problem)
    : error;
