// The changes that `set` and `set-cluster` are given as NAME=VALUE. Other users of a machine can read the arguments of a process, and the shell
// keeps them. So a text that could be a secret has to come from a file, and no message repeats a value.

import { type Buffer, isUtf8 } from 'node:buffer';
import { readFileSync } from 'node:fs';
import { systemCode } from '@actor/core/plugin';
import { mistake } from './shell.ts';

type Changes = Record<string, unknown>;

/** `transport.secret=@new,@old` is `{ transport: { secret: [new, old] } }`. @throws {@link Failure} */
export function readChanges(args: readonly string[]): object {
  if (args.length === 0) throw mistake('Say what changes: NAME=VALUE.');
  const changes = Object.create(null) as Changes;
  for (const [at, arg] of args.entries()) {
    const [, name, value] = /^([\w-]+(?:\.[\w-]+)*)=(.*)$/s.exec(arg) ?? [];
    if (name === undefined || value === undefined) throw mistake(`Change ${at + 1} is not NAME=VALUE.`);
    put(changes, name, valueOf(name, value));
  }
  return changes;
}

function put(changes: Changes, name: string, value: unknown): void {
  const parts = name.split('.');
  const last = parts.pop() ?? '';
  let inner: unknown = changes;
  for (const part of parts) if (isChanges(inner)) inner = inner[part] ??= Object.create(null);
  if (!isChanges(inner) || last in inner) throw mistake(`${name} is given twice.`);
  inner[last] = value;
}

const isChanges = (value: unknown): value is Changes =>
  typeof value === 'object' && value !== null && Object.getPrototypeOf(value) === null;

function valueOf(name: string, written: string): unknown {
  if (name.split('.')[0] === 'metadata') return metadataOf(name, written);
  if (written.startsWith('@')) {
    const texts = written
      .slice(1)
      .split(',@')
      .map((path) => read(name, path));
    return texts.length === 1 ? texts[0] : texts;
  }
  if (/^-?\d{1,15}(\.\d+)?$/.test(written)) return Number(written);
  if (written === 'true' || written === 'false') return written === 'true';
  if (written === 'Infinity' || name === 'logLevel') return written;
  throw mistake(
    `${name} must be a number, true or false. A text could be a secret, so it comes from a file: ${name}=@FILE.`,
  );
}

function metadataOf(name: string, written: string): unknown {
  try {
    if (name === 'metadata') return JSON.parse(written);
  } catch {
    // The same advice holds.
  }
  throw mistake(`The metadata is replaced as a whole, and written as JSON: metadata='{"zone":"b"}'.`);
}

/** Without the line end that editors and `echo` add. */
function read(name: string, path: string): string {
  let bytes: Buffer;
  try {
    bytes = readFileSync(path);
  } catch (error) {
    throw mistake(`The file ${path} for ${name} can’t be read: ${String(systemCode(error))}.`);
  }
  if (!isUtf8(bytes)) throw mistake(`The file ${path} for ${name} is no UTF-8 text.`);
  return bytes.toString().replace(/\r?\n$/, '');
}
