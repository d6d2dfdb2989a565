// Runs the application's request listener, and answers the requests for which it fails.

import type { IncomingMessage, RequestListener, ServerResponse } from 'node:http';
import { optionsError } from '@actor/core/plugin';
import { errorResponse } from './errors/error-response.ts';

/** A request listener of `node:http`, which may be asynchronous. */
export type Listener = (request: IncomingMessage, response: ServerResponse) => unknown;

export const notFound: Listener = (_, response) => response.writeHead(404).end();

/**
 * These headers describe the body that the listener meant to send. Others, such as those of CORS, still
 * apply.
 */
const bodyHeaders = ['cache-control', 'content-disposition', 'content-encoding', 'etag', 'transfer-encoding'];

const wrongListener = {
  path: 'routes',
  message: 'must return a request listener of node:http',
  hint: 'wrap a fetch handler in getRequestListener() of @hono/node-server',
};

/** Without this, a refusal that an asynchronous listener doesn't catch would end the process. */
export function withErrorResponse(listener: Listener): RequestListener {
  if (typeof listener !== 'function') throw optionsError([wrongListener]);
  const handle = async (request: IncomingMessage, response: ServerResponse): Promise<void> => {
    try {
      const result = await listener(request, response);
      // Reject a fetch-style handler. The `Response` that it returns is never sent, so the client would wait
      // forever.
      if (!response.headersSent && result instanceof Response) throw optionsError([wrongListener]);
    } catch (error) {
      const reply = errorResponse(error);
      const body = Buffer.from(await reply.arrayBuffer());
      if (response.writableEnded) return;
      // The client must not take half of a response for a whole one.
      if (response.headersSent) return void response.destroy();
      for (const name of bodyHeaders) response.removeHeader(name);
      const headers = { ...Object.fromEntries(reply.headers), 'content-length': body.length };
      response.writeHead(reply.status, headers).end(body);
    }
  };
  return (request, response) => void handle(request, response).catch(() => response.destroy());
}
