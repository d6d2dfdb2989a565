// The `export` command. It connects the run to a file, the admin endpoint and the terminal.

import { existsSync, promises as files } from 'node:fs';
import { gzipSync } from 'node:zlib';
import type { ExportSelection } from '@actor/core/internal';
import type { CommandContext } from '../admin-client.ts';
import { CliError, exitCode } from '../shell.ts';
import { sanitizeText } from '../text.ts';
import { exportRecords, type ExportSummary } from './export-run.ts';
import { createProgressReporter } from '../progress.ts';
import { formatRecords, newId, toCliError } from './transfer-shell.ts';

export async function runExport(
  command: ExportSelection & { readonly file: string },
  context: CommandContext,
): Promise<number> {
  const { file, type, id } = command;
  const { isJson, shell } = context;
  if (existsSync(file)) throw alreadyExists(file);
  // The file gets its name only when it is whole. Another export to the same name may be running.
  const partial = `${file}.${newId()}.partial`;
  let summary: ExportSummary;
  try {
    summary = await writeExport(partial, command, context);
    if (id !== undefined && summary.records === 0)
      throw new CliError(`Nothing is stored for ${type}/${id}.`, exitCode.problem);
    await publish(partial, file);
  } catch (error) {
    throw toCliError(error);
  } finally {
    await files.rm(partial, { force: true }).catch(() => {});
  }
  const { records, consistent, complete, warnings = [], unhosted } = summary;
  const result = `Exported ${formatRecords(records)} to ${file}${complete ? '' : ', but the file is incomplete'}.`;
  shell.print(`${isJson ? JSON.stringify({ file, ...summary }) : result}\n`);
  for (const warning of warnings) shell.printError(`Warning: ${sanitizeText(warning)}\n`);
  if (unhosted !== undefined)
    shell.printError(
      `The file includes entity types that no node hosts: ${sanitizeText(unhosted.join(', '))}.\n`,
    );
  if (!consistent && id === undefined)
    shell.printError(
      'The cluster was running, and no single snapshot covers its stores, so the entities are from different moments. For a backup or a move, restart all nodes with ACTOR_MAINTENANCE=1 and export again.\n',
    );
  return exitCode.ok;
}

const alreadyExists = (file: string): CliError =>
  new CliError(`${file} already exists. Choose another name, or delete it.`, exitCode.problem);

/** Gives the file its name, without replacing another file. */
async function publish(partial: string, file: string): Promise<void> {
  try {
    await files.link(partial, file);
  } catch {
    if (existsSync(file)) throw alreadyExists(file);
    // Some file systems have no hard links. Two exports that end at once may then replace each other's whole file.
    await files.rename(partial, file);
  }
}

async function writeExport(
  path: string,
  { file, type, id }: ExportSelection & { readonly file: string },
  { endpoint, shell }: CommandContext,
): Promise<ExportSummary> {
  const handle = await files.open(path, 'wx', 0o600);
  const report = createProgressReporter(shell);
  try {
    const summary = await exportRecords({
      type,
      id,
      identity: { exportId: newId(), createdAt: new Date().toISOString() },
      fetchPage: (request) => endpoint.exportPage(request),
      cancel: (request) => endpoint.cancelExport(request),
      // An import decompresses a file with this name. Concatenated gzip members are one valid file.
      append: (text) => handle.appendFile(/\.gz$/i.test(file) ? gzipSync(text) : text),
      onProgress: (records) => report(`Exported ${formatRecords(records)}`),
    });
    await handle.sync();
    return summary;
  } finally {
    await handle.close();
  }
}
