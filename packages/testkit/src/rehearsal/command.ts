// Runs a rehearsal as a command, so that an application's script has only its fakes.

import { isActorError } from '@actor/core';
import { createReport, type RehearsalOptions } from './rehearse.ts';
import { formatReport, listedIdsMax } from './report.ts';

const progressIntervalMs = 2_000;

/**
 * Runs {@link rehearse} on the file that is the process's only argument, and prints the progress and the report. On a
 * terminal, the report lists 20 ids for each cause. The exit code is 1 for a problem, and 2 for an invalid argument, file or store,
 * or for an open connection. The process stays off the network until it exits.
 *
 * @example
 * await rehearseCommand({ host: app });
 */
export async function rehearseCommand<H>(
  options: Omit<RehearsalOptions<H>, 'file' | 'onProgress'>,
): Promise<void> {
  const { argv, stdout, stderr } = process;
  const [file = '-', ...others] = argv.slice(2);
  const refuse = (why: string): void => {
    stderr.write(`${why}\n`);
    process.exitCode = 2;
  };
  if (file.startsWith('-') || others.length > 0)
    return refuse(`Pass the path of one export file, and nothing else. The options are set in ${argv[1]}.`);
  let printedMs = -Infinity;
  const onProgress = (text: string): void => {
    if (performance.now() < printedMs + progressIntervalMs) return;
    printedMs = performance.now();
    stderr.write(`${text}\n`);
  };
  const report = await createReport({ ...options, file, onProgress }, { ownsProcess: true }).catch(
    (error: unknown) => {
      if (!isActorError(error)) throw error;
      refuse(error.message);
    },
  );
  if (report === undefined) return;
  stdout.write(`${formatReport(report, stdout.isTTY ? listedIdsMax : Infinity)}\n`);
  if (report.causes.length > 0) process.exitCode = 1;
}
