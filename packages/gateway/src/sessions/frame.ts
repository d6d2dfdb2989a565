// A frame of a client, as far as it can be trusted: a JSON object, whose fields may be anything.

import { kindOf } from '@actor/client/wire';
import { badFrame } from '../access/failures.ts';

export interface Frame {
  readonly kind: string;
  /** The value of the first key: mostly the number of a call. */
  readonly head: unknown;
  readonly fields: Readonly<Record<string, unknown>>;
}

/** @throws {@link ActorError} ACTOR_BAD_FRAME */
export function readFrame(text: string): Frame {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    throw badFrame('A frame is no JSON.');
  }
  if (typeof json !== 'object' || json === null || Array.isArray(json))
    throw badFrame('A frame is no JSON object.');
  const fields = json as Frame['fields'];
  const kind = kindOf(fields);
  return { kind, head: fields[kind], fields };
}

export const isCount = (value: unknown): value is number =>
  Number.isSafeInteger(value) && (value as number) >= 0;

const callKinds: readonly string[] = ['ask', 'tell', 'stream', 'subscribe'];

/** A frame that begins something. */
export interface CallFrame extends Frame {
  /** Null for a plain tell. */
  readonly head: number | null;
}

/** @throws {@link ActorError} ACTOR_BAD_FRAME for a call without a number, which nothing could answer. */
export function isCall(frame: Frame): frame is CallFrame {
  const { kind, head } = frame;
  if (!callKinds.includes(kind)) return false;
  if (isCount(head) || (kind === 'tell' && head === null)) return true;
  throw badFrame(`The frame "${kind}" has no number.`);
}
