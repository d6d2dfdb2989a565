// What the `export` and `import` commands share: their ids and error messages.

import { randomBytes } from 'node:crypto';
import { ExportFileError } from '@actor/core/internal';
import { isError } from '@actor/core/plugin';
import { pluralize } from '../../page/format.ts';
import { CliError, exitCode } from '../shell.ts';

export const newId = (): string => randomBytes(9).toString('base64url');
export const formatRecords = (count: number): string => pluralize(count, 'record');

/** Turns an error of the file or the file system, such as a full disk, into a one-line message. */
export function toCliError(error: unknown): unknown {
  if (error instanceof ExportFileError) return new CliError(error.message, exitCode.problem);
  return isError(error) && 'syscall' in error
    ? new CliError(`The file can't be read or written: ${error.message}.`, exitCode.problem)
    : error;
}
