// The commands for backups: `backup` saves one, and `resume` ends the pause that follows a restore.

import { resolve } from 'node:path';
import { isActorError, systemRuntime } from '@actor/core';
import { saveBackupFile } from '@actor/core/internal';
import { systemFiles } from '@actor/core/plugin';
import type { CommandContext } from './admin-client.ts';
import { createProgressReporter } from './progress.ts';
import { CliError, exitCode, type Shell } from './shell.ts';
import { sanitizeText } from './text.ts';

export async function runBackup(
  path: string,
  deadlineMs: number,
  { isJson, endpoint, shell }: CommandContext,
): Promise<number> {
  const file = resolve(path);
  const context = { files: systemFiles(), runtime: systemRuntime() };
  try {
    const backup = await saveBackupFile(
      context,
      file,
      reportBytes(endpoint.downloadBackup(deadlineMs), shell),
    );
    const message = `Saved and verified ${file} (${backup.sizeBytes.toLocaleString('en-US')} bytes).`;
    shell.print(`${isJson ? JSON.stringify({ file, ...backup }) : sanitizeText(message)}\n`);
    return exitCode.ok;
  } catch (error) {
    throw isActorError(error) ? new CliError(error.message, exitCode.problem) : error;
  }
}

async function* reportBytes(chunks: AsyncIterable<Uint8Array>, shell: Shell): AsyncGenerator<Uint8Array> {
  const report = createProgressReporter(shell);
  let bytes = 0;
  for await (const chunk of chunks) {
    report(`Received ${(bytes += chunk.length).toLocaleString('en-US')} bytes`);
    yield chunk;
  }
}

export async function runResume(
  deadlineMs: number,
  { isJson, endpoint, shell }: CommandContext,
): Promise<number> {
  const result = await endpoint.resume(deadlineMs);
  const { wasPaused, pending } = result;
  const outcome = wasPaused ? 'The cluster has resumed.' : 'The cluster is not paused.';
  const message =
    pending.length === 0
      ? outcome
      : `These nodes have not resumed yet, and will once they are reachable: ${pending.join(', ')}.`;
  shell.print(`${isJson ? JSON.stringify(result) : sanitizeText(message)}\n`);
  return pending.length === 0 ? exitCode.ok : exitCode.problem;
}
