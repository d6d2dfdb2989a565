// What a command in the log says besides the value that the user proposed: the first byte tells which of these it is.
import { ActorError, type NodeId, type SessionCommand } from '@actor/core';
import { ByteArena } from '@actor/core/plugin';

export type Command =
  | { readonly kind: 'value'; readonly value: Uint8Array }
  /** A value that is applied once, however often it is in the log. */
  | { readonly kind: 'once'; readonly session: SessionCommand; readonly value: Uint8Array }
  | { readonly kind: 'open-session' }
  /** Another group, with the members that it begins with. The first of a name counts. */
  | { readonly kind: 'make-group'; readonly name: string; readonly configuration: Uint8Array }
  /** A node that was taken out does not come back by itself, until it is let in again. */
  | { readonly kind: 'bar' | 'unbar'; readonly nodeId: NodeId };

const kinds = [
  'value',
  'once',
  'open-session',
  'make-group',
  'bar',
  'unbar',
] as const satisfies readonly Command['kind'][];
/** What a command takes besides the value, at most. */
export const commandOverheadBytes = 17;
const encoder = new TextEncoder();
const decoder = new TextDecoder('utf-8', { ignoreBOM: true });

export function encodeCommand(command: Command): Uint8Array {
  const { kind } = command;
  switch (kind) {
    case 'value':
      return pack(kind, [], command.value);
    case 'once':
      return pack(kind, [command.session.id, command.session.serial], command.value);
    case 'open-session':
      return pack(kind, []);
    case 'make-group': {
      const name = encoder.encode(command.name);
      return pack(kind, [name.length], name, command.configuration);
    }
    case 'bar':
    case 'unbar':
      return pack(kind, [], encoder.encode(command.nodeId));
  }
}

/** @throws {@link ActorError} ACTOR_BAD_FRAME for a command that is broken, or of a newer version. */
export function decodeCommand(bytes: Uint8Array): Command {
  const kind: Command['kind'] | undefined = kinds[bytes[0] ?? -1];
  const number = (at: number): number => {
    const view = new DataView(bytes.buffer, bytes.byteOffset, bytes.byteLength);
    const value = bytes.length < at + 8 ? undefined : view.getFloat64(at);
    if (value === undefined || !Number.isSafeInteger(value) || value < 0) throw bad();
    return value;
  };
  switch (kind) {
    case 'value':
      return { kind, value: after(bytes, 1) };
    case 'once':
      return { kind, session: { id: number(1), serial: number(9) }, value: after(bytes, 17) };
    case 'open-session':
      return { kind };
    case 'make-group': {
      const end = 9 + number(1);
      return { kind, name: decoder.decode(bytes.subarray(9, end)), configuration: bytes.subarray(end) };
    }
    case 'bar':
    case 'unbar':
      return { kind, nodeId: decoder.decode(bytes.subarray(1)) };
    case undefined:
      throw bad();
  }
}

/** Plain bytes, whatever carried them: a Buffer has other methods of the same names, and no two nodes may differ. */
const after = (bytes: Uint8Array, from: number): Uint8Array =>
  new Uint8Array(bytes.buffer, bytes.byteOffset + from, bytes.length - from);

/** A command may wait seconds for a leader. In Node's buffer pool, each one could keep a whole block alive. */
const commands = new ByteArena();

function pack(kind: Command['kind'], numbers: readonly number[], ...rest: readonly Uint8Array[]): Uint8Array {
  let at = 1 + 8 * numbers.length;
  const bytes = commands.allocate(rest.reduce((sum, piece) => sum + piece.length, at));
  bytes[0] = kinds.indexOf(kind);
  for (const [index, number] of numbers.entries()) bytes.writeDoubleBE(number, 1 + index * 8);
  for (const piece of rest) {
    bytes.set(piece, at);
    at += piece.length;
  }
  return bytes;
}

const bad = (): ActorError =>
  new ActorError('ACTOR_BAD_FRAME', 'A command is broken, or of a newer version than this node.');
