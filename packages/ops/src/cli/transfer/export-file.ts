// The records that frame an export file: its header and its end. This is a stored format, which
// docs/internals/storage-formats.md describes. The data records belong to `@actor/cluster`.

import { CliError, exitCode } from '../shell.ts';

/** The entities that a command covers. Without a type, it covers all. */
export interface Selection {
  readonly type?: string | undefined;
  readonly id?: string | undefined;
}

export interface Header extends Selection {
  readonly record: 'header';
  readonly format: typeof formatName;
  readonly version: number;
  /** A random id, with which a store recognizes a repeated import. */
  readonly exportId: string;
  readonly cluster: string;
  readonly createdAt: string;
  /** True if the file shows one moment. */
  readonly consistent: boolean;
  /** The entity types in the file that no node hosted. */
  readonly unhosted?: readonly string[] | undefined;
}

/** The last line, which shows that the file is complete. */
export interface End {
  readonly record: 'end';
  readonly records: number;
  /** Says which data the export could not include. */
  readonly warnings?: readonly string[] | undefined;
}

export const formatName = 'actor-export';
export const formatVersion = 1;

export const lineError = (line: number, cause: string): CliError =>
  new CliError(`Line ${line}: ${cause.replace(/\.$/, '')}.`, exitCode.problem);

/** @throws {@link CliError} unless the record is a header that this release can read. */
export function requireHeader(record: Readonly<Record<string, unknown>>, line: number): Header {
  const { format, version, exportId, consistent, unhosted = [] } = record;
  if (record['record'] !== 'header' || format !== formatName)
    throw lineError(line, 'this is not the header with which "actor-ops export" starts a file');
  if (typeof version !== 'number') throw lineError(line, `"version" must be the number ${formatVersion}`);
  if (version !== formatVersion)
    throw lineError(
      line,
      `the file has format version ${version}, and this release reads version ${formatVersion}. Upgrade @actor/ops and @actor/cluster`,
    );
  if (typeof exportId !== 'string' || !/^[\w-]{1,64}$/.test(exportId))
    throw lineError(line, '"exportId" must have 1 to 64 letters, digits, "-" or "_"');
  if (typeof consistent !== 'boolean') throw lineError(line, '"consistent" must be true or false');
  if (!Array.isArray(unhosted) || unhosted.some((type) => typeof type !== 'string'))
    throw lineError(line, '"unhosted" must be an array of strings');
  return record as unknown as Header;
}
