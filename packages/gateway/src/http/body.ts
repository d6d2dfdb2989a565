// The JSON of a request, and of an answer. It is plain: other languages know no tags.

import type { IncomingMessage } from 'node:http';
import { type Tag, toWire } from '@actor/client/wire';
import { ActorError } from '@actor/core';
import { messageOf } from '@actor/core/plugin';
import { invalid, publicError } from '../access/failures.ts';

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

const tooLarge = (maxBytes: number): ActorError =>
  publicError('ACTOR_FRAME_TOO_LARGE', `The body has more than ${maxBytes} bytes.`);

/** The body of a request, and what a framework has made of it, where one has read it. */
export interface Upload {
  readonly request: IncomingMessage;
  readonly parsed: unknown;
}

/**
 * Undefined for an empty body. Its content type is not asked for, since `curl -d` names a wrong one.
 * @throws {@link ActorError} ACTOR_PAYLOAD_INVALID, ACTOR_FRAME_TOO_LARGE; the reason of the signal.
 */
export async function jsonOf(upload: Upload, maxBytes: number, signal: AbortSignal): Promise<unknown> {
  const { request } = upload;
  if (Number(request.headers['content-length']) > maxBytes) throw tooLarge(maxBytes);
  const bytes = request.readableEnded ? keptBody(upload) : await bodyOf(request, maxBytes, signal);
  if (bytes.length > maxBytes) throw tooLarge(maxBytes);
  try {
    const text = new TextDecoder('utf-8', { fatal: true }).decode(bytes);
    return text.trim() === '' ? undefined : JSON.parse(text);
  } catch {
    throw invalid('The body is no JSON in UTF-8. A text needs its quotation marks too.');
  }
}

/** Express leaves what it has parsed in `body`; Nest and some hosts keep the bytes in `rawBody`. */
function keptBody({ request, parsed }: Upload): Uint8Array {
  const {
    'content-length': length = 0,
    'transfer-encoding': transfer,
    'content-type': type,
  } = request.headers;
  if (Number(length) === 0 && transfer === undefined) return new Uint8Array();
  const left = request as { readonly body?: unknown; readonly rawBody?: unknown };
  const body = [left.rawBody, parsed, left.body].find((one) => one !== undefined);
  if (body instanceof Uint8Array) return body;
  const isJson = /json/i.test(type ?? '');
  if (typeof body === 'string' && (!isJson || body === left.rawBody)) return Buffer.from(body);
  if (body === undefined || !isJson)
    throw invalid(
      'A middleware has read the body. Send it as application/json, and let the server pass it to handle().',
    );
  try {
    return Buffer.from(JSON.stringify(body));
  } catch {
    throw invalid('The body has too many levels, or is no JSON.');
  }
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
    request.once('end', () => resolve(Buffer.concat(chunks))).resume();
  });
}
