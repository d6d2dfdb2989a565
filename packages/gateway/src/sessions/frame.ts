// Parses a client's frame. The result is known to be a JSON object, but its fields are untrusted.

import { kindOf } from '@actor/client/wire';
import type { GeneratedKey } from '@actor/core/internal';
import { badFrameError } from '../access/failures.ts';

export interface Frame {
  readonly kind: string;
  /** The value of the first key, which is usually a call id. */
  readonly head: unknown;
  readonly fields: Readonly<Record<string, unknown>>;
}

/**
 * Parses the text of a frame.
 * @throws {@link ActorError} ACTOR_BAD_FRAME
 */
export function readFrame(text: string): Frame {
  let json: unknown;
  try {
    json = JSON.parse(text);
  } catch {
    throw badFrameError('The frame is not valid JSON.');
  }
  if (typeof json !== 'object' || json === null || Array.isArray(json))
    throw badFrameError('The frame is not a JSON object.');
  const fields = json as Frame['fields'];
  const kind = kindOf(fields);
  return { kind, head: fields[kind], fields };
}

export const isNonNegativeInteger = (value: unknown): value is number =>
  Number.isSafeInteger(value) && (value as number) >= 0;

/**
 * Returns the description of a reliable call's key, if the client says that it has generated the key. False values
 * affect only that user's keys, and the receiver limits their retention.
 * @param arrivedMs - the wall-clock time at which the frame arrived
 */
export function readGeneratedKey(
  { fields: { total, age } }: Frame,
  arrivedMs: number,
): GeneratedKey | undefined {
  if (typeof total !== 'number' || total <= 0) return undefined;
  return { timeoutMs: total, firstSentMs: isNonNegativeInteger(age) ? arrivedMs - age : undefined };
}

const callKinds: readonly string[] = ['ask', 'tell', 'stream', 'subscribe'];

/** A frame that starts an ask, a tell, a stream or a subscription. */
export interface CallFrame extends Frame {
  /** The call id, or null for a fire-and-forget tell, which gets no reply. */
  readonly head: number | null;
}

/**
 * Returns true if the frame starts a call.
 * @throws {@link ActorError} ACTOR_BAD_FRAME if the call has no id, because it could not be replied to.
 */
export function isCall(frame: Frame): frame is CallFrame {
  const { kind, head } = frame;
  if (!callKinds.includes(kind)) return false;
  if (isNonNegativeInteger(head) || (kind === 'tell' && head === null)) return true;
  throw badFrameError(`The "${kind}" frame has no valid call id.`);
}
