// Parses the NAME=VALUE arguments of `set` and `set-cluster`. Other users of a machine can read the arguments
// of a process, and the shell stores them in its history. So a string that could be a secret must come from a
// file, and no error message repeats a value.

import { type Buffer, isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { systemCode } from '@actor/core/plugin';
import { usageError } from './shell.ts';

type SettingChanges = Record<string, unknown>;

/**
 * Parses the arguments into a nested object. For example, `transport.secret=@new,@old` becomes `{ transport:
 * { secret: [new, old] } }`.
 * @throws {@link CliError} for a usage error.
 */
export function parseSettingChanges(args: readonly string[]): object {
  if (args.length === 0) throw usageError('Missing settings. Pass at least one NAME=VALUE.');
  const changes = Object.create(null) as SettingChanges;
  for (const [index, arg] of args.entries()) {
    const [, name, value] = /^([\w-]+(?:\.[\w-]+)*)=(.*)$/s.exec(arg) ?? [];
    if (name === undefined || value === undefined)
      throw usageError(`Setting ${index + 1} is not of the form NAME=VALUE.`);
    setNested(changes, name, parseValue(name, value));
  }
  return changes;
}

function setNested(changes: SettingChanges, name: string, value: unknown): void {
  const parts = name.split('.');
  const last = parts.pop() ?? '';
  let target: unknown = changes;
  for (const part of parts) if (isNullPrototypeObject(target)) target = target[part] ??= Object.create(null);
  if (!isNullPrototypeObject(target) || last in target) throw usageError(`${name} is given twice.`);
  target[last] = value;
}

const isNullPrototypeObject = (value: unknown): value is SettingChanges =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === null;

function parseValue(name: string, input: string): unknown {
  if (name.split('.')[0] === 'metadata') return parseMetadata(name, input);
  if (input.startsWith('@')) {
    const contents = input
      .slice(1)
      .split(',@')
      .map((path) => readValueFile(name, path));
    return contents.length === 1 ? contents[0] : contents;
  }
  if (/^-?\d{1,15}(\.\d+)?$/.test(input)) return Number(input);
  if (input === 'true' || input === 'false') return input === 'true';
  if (input === 'Infinity' || name === 'logLevel') return input;
  throw usageError(
    `${name} must be a number, true or false. A string could be a secret, so pass it in a file: ${name}=@FILE.`,
  );
}

function parseMetadata(name: string, input: string): unknown {
  try {
    if (name === 'metadata') return JSON.parse(input);
  } catch {
    // Ignore the parse error, and fall through to the usage error below.
  }
  throw usageError(
    'The metadata can only be replaced as a whole. Pass it as JSON: metadata=\'{"zone":"b"}\'.',
  );
}

/** Reads a value from a file, without the whitespace around it, as the generated project reads its settings. */
function readValueFile(name: string, path: string): string {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw usageError(`Can't read the file ${path} for ${name}: ${String(systemCode(error))}.`);
  }
  if (!isUtf8(bytes)) throw usageError(`The file ${path} for ${name} is not valid UTF-8.`);
  return bytes.toString().trim();
}
