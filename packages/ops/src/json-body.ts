// Reads the JSON object in a request body. The body may contain secrets or customer data, so no response
// repeats it.

import { Buffer } from 'node:buffer';
import type { IncomingMessage } from 'node:http';
import { type AdminResponse, textResponse } from './response.ts';

/**
 * The maximum size of a request body. It is large enough for a settings change that contains many TLS
 * certificates.
 */
const bodyMaxBytes = 1024 * 1024;

interface BodyOptions {
  readonly reviver?: (name: string, value: unknown) => unknown;
  /**
   * Requires the JSON content type, to prevent cross-site request forgery. Browsers send it cross-site only after a
   * CORS preflight, which this endpoint never approves.
   */
  readonly requiresType?: boolean;
  readonly maxBytes?: number;
  /** Completes the sentence "The request body must be". */
  readonly expected?: string;
}

/** Returns the body, or the response that rejects it. */
export async function readJsonBody(
  request: IncomingMessage,
  { reviver, requiresType, maxBytes = bodyMaxBytes, expected = 'a JSON object' }: BodyOptions = {},
): Promise<{ readonly body: object } | AdminResponse> {
  const type = request.headers['content-type']?.split(';')[0]?.trim().toLowerCase();
  if (requiresType === true && type !== 'application/json')
    return textResponse(415, 'Send the request with the header "Content-Type: application/json".\n');
  const chunks: Buffer[] = [];
  let bytes = 0;
  // Read an oversized body to its end, or the client may never receive the response.
  for await (const chunk of request as AsyncIterable<Buffer>)
    if ((bytes += chunk.length) <= maxBytes) chunks.push(chunk);
  if (bytes > maxBytes)
    return textResponse(413, `The request body is larger than ${maxBytes} bytes: it has ${bytes}.\n`);
  try {
    const body: unknown = JSON.parse(Buffer.concat(chunks).toString(), reviver);
    if (typeof body === 'object' && body !== null) return { body };
  } catch {
    // Discard the parse error, because its message quotes the body.
  }
  return textResponse(400, `The request body must be ${expected}.\n`);
}
