// The JSON of a request, and of an answer. It is plain: other languages know no tags.

import type { IncomingMessage } from 'node:http';
import { type Tag, toWire } from '@actor/client/wire';
import { ActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { publicError } from '../access/failures.ts';

/** A date is its ISO text, bytes are Base64, a bigint is its digits, a set is a list, and a map a list of pairs. */
export const plainly: Tag = (name, content) => (name === '$undefined' || name === '$number' ? null : content);

/** @throws {@link ActorError} ACTOR_NOT_SERIALIZABLE */
export function plainJson(value: unknown): string {
  try {
    return JSON.stringify(toWire(value, plainly));
  } catch (cause) {
    const why = `A client can't be sent this: ${messageOf(cause)}.`;
    throw new ActorError('ACTOR_NOT_SERIALIZABLE', why, { cause, outcome: 'unknown' });
  }
}

const invalid = (why: string): ActorError => publicError('ACTOR_PAYLOAD_INVALID', why);
const tooLarge = (maxBytes: number): ActorError =>
  publicError('ACTOR_FRAME_TOO_LARGE', `The body has more than ${maxBytes} bytes.`);

/**
 * Undefined for an empty body. Its content type is not asked for, since `curl -d` names a wrong one.
 * @throws {@link ActorError} ACTOR_PAYLOAD_INVALID, ACTOR_FRAME_TOO_LARGE; the reason of the signal.
 */
export async function jsonOf(
  request: IncomingMessage,
  maxBytes: number,
  signal: AbortSignal,
): Promise<unknown> {
  const { 'content-length': length = 0, 'transfer-encoding': transfer } = request.headers;
  if (Number(length) > maxBytes) throw tooLarge(maxBytes);
  if (Number(length) === 0 && transfer === undefined) return undefined;
  const bytes = request.readableEnded ? keptBody(request) : await bodyOf(request, maxBytes, signal);
  if (bytes.length > maxBytes) throw tooLarge(maxBytes);
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
    return text.trim() === '' ? undefined : JSON.parse(text);
  } catch {
    throw invalid('The body is no JSON in UTF-8. A text needs its quotation marks too.');
  }
}

/** What a middleware has read, and left in `body`. */
function keptBody(request: IncomingMessage): Uint8Array {
  const { body } = request as { readonly body?: unknown };
  if (body instanceof Uint8Array) return body;
  if (body !== undefined && /json/i.test(request.headers['content-type'] ?? ''))
    return Buffer.from(JSON.stringify(body));
  throw invalid(
    'A middleware has read the body. Send it as application/json, or call the gateway before that middleware.',
  );
}

function bodyOf(request: IncomingMessage, maxBytes: number, signal: AbortSignal): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    signal.throwIfAborted();
    signal.addEventListener('abort', () => reject(signal.reason as Error));
    request.on('data', (chunk: Buffer) => {
      bytes += chunk.length;
      if (bytes <= maxBytes) chunks.push(chunk);
      else reject(tooLarge(maxBytes));
    });
    request.once('end', () => resolve(Buffer.concat(chunks)));
  });
}
