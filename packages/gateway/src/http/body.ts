// Reads the JSON body of an HTTP call.

import type { IncomingMessage } from 'node:http';
import type { ActorError, Timer } from '@actor/core';
import { invalidPayloadError, overBudgetError, publicError } from '../access/failures.ts';
import { markCausedByLimit } from '../limits.ts';

export const utf8Decoder: InstanceType<typeof TextDecoder> = new TextDecoder('utf-8', { fatal: true });

const bodyTooLargeError = (size: number | string, maxBytes: number): ActorError =>
  markCausedByLimit(
    'frameMaxBytes',
    publicError(
      'ACTOR_FRAME_TOO_LARGE',
      `The request body is larger than ${maxBytes} bytes (frameMaxBytes): it has ${size}.`,
    ),
  );

/** A request, together with its parsed body if a framework has already read it. */
export interface RequestWithBody {
  readonly request: IncomingMessage;
  readonly parsed: unknown;
}

export interface BodyLimits {
  readonly maxBytes: number;
  /**
   * Reserves memory for a chunk of the body in the user's budget (`subjectMaxBytes`). Returns false if the
   * budget is exhausted.
   */
  readonly admit: (bytes: number) => boolean;
  /** Starts the timer that aborts a slow upload. It is called only if the body has not arrived yet. */
  readonly startTimeout: () => Timer;
}

/**
 * Reads and parses a JSON request body. Returns undefined if it is empty. The content type is ignored,
 * because `curl -d` sends the wrong one.
 * @throws {@link ActorError} ACTOR_PAYLOAD_INVALID, ACTOR_FRAME_TOO_LARGE, ACTOR_SEND_QUEUE_FULL, or the
 * abort reason of the signal.
 */
export async function readJsonBody(
  upload: RequestWithBody,
  limits: BodyLimits,
  signal: AbortSignal,
): Promise<unknown> {
  const { maxBytes, admit } = limits;
  const { request } = upload;
  const declaredBytes = Number(request.headers['content-length']);
  if (declaredBytes > maxBytes) throw bodyTooLargeError(declaredBytes, maxBytes);
  let bytes = request.readableEnded ? bodyFromFramework(upload) : takeBufferedBody(request);
  if (bytes === undefined) {
    const timer = limits.startTimeout();
    bytes = await readBody(request, limits, signal).finally(() => timer.cancel());
  } else if (bytes.length > maxBytes) throw bodyTooLargeError(bytes.length, maxBytes);
  else if (!admit(bytes.length)) throw overBudgetError();
  try {
    const text = utf8Decoder.decode(bytes);
    return text.trim() === '' ? undefined : JSON.parse(text);
  } catch {
    throw invalidPayloadError(
      'The request body is not valid UTF-8 JSON. A string must be enclosed in double quotes.',
    );
  }
}

/**
 * Returns a body that a framework has already read. Express stores the parsed value in
 * `body`; Nest and some hosts store the bytes in `rawBody`.
 */
function bodyFromFramework({ request, parsed }: RequestWithBody): Uint8Array {
  const {
    'content-length': length = 0,
    'transfer-encoding': transfer,
    'content-type': type,
  } = request.headers;
  if (Number(length) === 0 && transfer === undefined) return new Uint8Array();
  const extended = request as { readonly body?: unknown; readonly rawBody?: unknown };
  const body = [extended.rawBody, parsed, extended.body].find((one) => one !== undefined);
  if (body instanceof Uint8Array) return body;
  const isJson = /json/i.test(type ?? '');
  if (typeof body === 'string' && (!isJson || body === extended.rawBody)) return Buffer.from(body);
  if (body === undefined || !isJson)
    throw invalidPayloadError(
      'A middleware has already read the request body. Send it as application/json, and pass it to handle() on the server.',
    );
  try {
    return Buffer.from(JSON.stringify(body));
  } catch {
    throw invalidPayloadError('The request body is nested too deeply or is not valid JSON.');
  }
}

/** Returns the body if all of it has arrived, which is usual for a small one. */
function takeBufferedBody(request: IncomingMessage): Uint8Array | undefined {
  const length = Number(request.headers['content-length']);
  if (length === 0 || request.readableLength !== length) return undefined;
  const body = request.read(length) as Buffer;
  request.resume();
  return body;
}

function readBody(
  request: IncomingMessage,
  { maxBytes, admit }: BodyLimits,
  signal: AbortSignal,
): Promise<Uint8Array> {
  return new Promise((resolve, reject) => {
    const chunks: Buffer[] = [];
    let bytes = 0;
    signal.throwIfAborted();
    const fail = (error: Error): void => {
      // Remove the listener without pausing the request, so that the rest of the body is read and discarded.
      request.off('data', onData);
      chunks.length = 0;
      reject(error);
    };
    const onData = (chunk: Buffer): void => {
      bytes += chunk.length;
      if (bytes > maxBytes) fail(bodyTooLargeError(`at least ${bytes}`, maxBytes));
      else if (admit(chunk.length)) chunks.push(chunk);
      else fail(overBudgetError());
    };
    signal.addEventListener('abort', () => fail(signal.reason as Error));
    request.on('data', onData);
    request.once('end', () => resolve(Buffer.concat(chunks))).resume();
  });
}
