// The `import` command. It connects the run to a file, the admin endpoint and the terminal.

import { promises as files } from 'node:fs';
import { openExportFile } from '@actor/core/internal';
import type { CommandContext } from '../admin-client.ts';
import { CliError, exitCode } from '../shell.ts';
import { sanitizeText } from '../text.ts';
import { abandonImport, type ImportChoices, importRecords } from './import-run.ts';
import { formatSummary } from './import-summary.ts';
import { createProgressReporter } from '../progress.ts';
import { formatRecords, newId, toCliError } from './transfer-shell.ts';

export async function runImport(
  command: ImportChoices & { readonly file: string },
  { isJson, endpoint, shell }: CommandContext,
): Promise<number> {
  const { file, isDryRun } = command;
  const report = createProgressReporter(shell);
  let mayHaveWritten = false;
  try {
    if (!(await files.stat(file)).isFile())
      throw new CliError(
        `${file} is not a regular file. An import reads its file several times.`,
        exitCode.problem,
      );
    const summary = await importRecords({
      ...command,
      attemptId: newId(),
      open: () => openExportFile(file, shell.signal),
      sendBatch: (request) => {
        mayHaveWritten ||= !request.isCheck;
        return endpoint.importBatch(request);
      },
      onProgress: (pass, records, total) =>
        report(
          `${pass === 'check' ? 'Checked' : 'Imported'} ${records.toLocaleString('en-US')} of ${formatRecords(total)}`,
        ),
    });
    const lines = formatSummary(summary, isDryRun);
    shell.print(`${isJson ? JSON.stringify(summary) : lines.map(sanitizeText).join('\n')}\n`);
    for (const warning of summary.warnings) shell.printError(`Warning: ${sanitizeText(warning)}\n`);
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

export async function runAbandon(
  type: string | undefined,
  { isJson, endpoint, shell }: CommandContext,
): Promise<number> {
  const abandoned = await abandonImport({
    type,
    attemptId: newId(),
    sendBatch: (one) => endpoint.importBatch(one),
  });
  const text =
    abandoned.length === 0
      ? 'No import is unfinished.'
      : `Abandoned the import of ${abandoned.join(', ')}. The stores keep what it has written, and may lack entities and messages.`;
  shell.print(`${isJson ? JSON.stringify({ abandoned }) : sanitizeText(text)}\n`);
  return exitCode.ok;
}
