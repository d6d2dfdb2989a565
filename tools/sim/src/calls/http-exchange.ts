// One HTTP request and its response without a socket, so that a gateway can serve `fetch` in virtual time.
import { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';

export interface HttpExchange {
  readonly request: IncomingMessage;
  readonly response: ServerResponse;
  /** Resolves when the gateway has responded, or with undefined when the connection has closed before that. */
  readonly ended: Promise<Pick<Response, 'status' | 'text'> | undefined>;
}

/** Returns the arguments for a gateway's `handle`. `response.destroy()` breaks the connection. */
export function createExchange(url: string, { method, headers, body }: RequestInit): HttpExchange {
  const { pathname, search } = new URL(url);
  const rawBody = Buffer.from(typeof body === 'string' ? body : '');
  const request = {
    method,
    url: pathname + search,
    headers: { ...(headers as Record<string, string>), 'content-length': String(rawBody.length) },
    rawBody,
    readableEnded: true,
    complete: true,
    socket: new EventEmitter(),
  };
  const response = Object.assign(new EventEmitter(), { req: request, writableLength: 0 });
  const ended: HttpExchange['ended'] = new Promise((resolve) => {
    let [status, isOpen] = [0, true];
    const close = (fields: object, result: Awaited<typeof ended>): void => {
      if (!isOpen) return;
      isOpen = false;
      resolve(result);
      Object.assign(response, fields).emit('close');
    };
    Object.assign(response, {
      setHeader: () => response,
      appendHeader: () => response,
      writeHead: (given: number) => ((status = given), response),
      end: (text = '') => close({ writableEnded: true }, { status, text: async () => text }),
      destroy: () => close({ destroyed: true }, undefined),
    });
  });
  return { request: request as never, response: response as never, ended };
}
