// The records that frame an export file: its header and its end. This is a stored format, which
// docs/internals/storage-formats.md describes. The data records belong to `@actor/cluster`.

/** The entities that a command covers. Without a type, it covers all. */
export interface ExportSelection {
  readonly type?: string | undefined;
  readonly id?: string | undefined;
}

export interface ExportHeader extends ExportSelection {
  readonly record: 'header';
  readonly format: typeof exportFormatName;
  readonly version: number;
  /** A random id, with which a store recognizes a repeated import. */
  readonly exportId: string;
  readonly cluster: string;
  readonly createdAt: string;
  /** True if the file shows one moment. */
  readonly consistent: boolean;
  /** The entity types in the file that no node hosted. */
  readonly unhosted?: readonly string[] | undefined;
  /** The outlines of the states, by entity type. Only a node interprets them. */
  readonly outlines?: Readonly<Record<string, unknown>> | undefined;
}

/** The last line, which shows that the file is complete. */
export interface ExportEnd {
  readonly record: 'end';
  readonly records: number;
  /** Says which data the export could not include. */
  readonly warnings?: readonly string[] | undefined;
}

export const exportFormatName = 'actor-export';
export const exportFormatVersion = 1;

/** Says what is wrong with a file, in a message that needs no stack trace. */
export class ExportFileError extends Error {}

export const lineError = (line: number, cause: string): ExportFileError =>
  new ExportFileError(`Line ${line}: ${cause.replace(/\.$/, '')}.`);

/** @throws {@link ExportFileError} unless the record is a header that this release can read. */
export function requireHeader(record: Readonly<Record<string, unknown>>, line: number): ExportHeader {
  const { format, version, exportId, consistent, unhosted = [] } = record;
  if (record['record'] !== 'header' || format !== exportFormatName)
    throw lineError(line, 'this is not the header with which the CLI command "export" starts a file');
  if (typeof version !== 'number')
    throw lineError(line, `"version" must be the number ${exportFormatVersion}`);
  if (version !== exportFormatVersion)
    throw lineError(
      line,
      `the file has format version ${version}, and this release reads version ${exportFormatVersion}. Upgrade @actor/ops and @actor/cluster`,
    );
  if (typeof exportId !== 'string' || !/^[\w-]{1,64}$/.test(exportId))
    throw lineError(line, '"exportId" must have 1 to 64 letters, digits, "-" or "_"');
  if (typeof consistent !== 'boolean') throw lineError(line, '"consistent" must be true or false');
  if (!Array.isArray(unhosted) || unhosted.some((type) => typeof type !== 'string'))
    throw lineError(line, '"unhosted" must be an array of strings');
  return record as unknown as ExportHeader;
}
