// Keeps an HTTP response in flight until its bytes have left or its connection has closed. Node.js does neither:
//
// - It counts a connection as idle once its response has called `end`, so `server.close()` drops the unsent bytes.
// - A pipelined response that waits behind an earlier one has no socket yet, so Node.js neither destroys it nor emits
//   its `close` event when the connection closes.

interface HttpServer {
  closeIdleConnections?(): void;
}

/** The socket of a request. That of a mock request may emit no events, and has no server. */
interface RequestSocket {
  readonly server?: HttpServer | null;
  once?(event: 'close', listener: () => void): unknown;
}

/** The members of a `ServerResponse` that this file uses. */
interface HttpResponse {
  readonly socket: object | null;
  readonly req: { readonly socket: RequestSocket };
  readonly writableEnded: boolean;
  once(event: 'socket' | 'close', listener: () => void): unknown;
  emit(event: 'close'): unknown;
  destroy(): unknown;
}

/** One listener serves all waiting responses of a socket, because a client can pipeline any number of requests. */
const waitingBySocket = new WeakMap<RequestSocket, Set<HttpResponse>>();

interface OpenResponses {
  readonly responses: Set<HttpResponse>;
  /** True if the idle connections are to be closed as soon as no response has unsent bytes. */
  isCloseDue: boolean;
}

const openByServer = new WeakMap<HttpServer, OpenResponses>();

/**
 * Makes sure that the response emits `close`, and that closing its server doesn't cut it off. Call it when the request
 * arrives. Calling it again for the same response has no effect.
 */
export function trackResponse(response: HttpResponse): void {
  closeWithConnection(response);
  const { server } = response.req.socket;
  if (server?.closeIdleConnections === undefined) return;
  const open = openByServer.get(server) ?? deferIdleCloses(server);
  if (open.responses.has(response)) return;
  open.responses.add(response);
  response.once('close', () => {
    open.responses.delete(response);
    if (open.isCloseDue) server.closeIdleConnections?.();
  });
}

/** Resolves when the tracked responses that have ended by now have sent their bytes, or have lost their connection. */
export async function whenResponsesSent(server: HttpServer): Promise<void> {
  const unsent = [...(openByServer.get(server)?.responses ?? [])].filter(
    ({ writableEnded }) => writableEnded,
  );
  await Promise.all(
    unsent.map((response) => new Promise<void>((resolve) => response.once('close', resolve))),
  );
}

/** Wraps `closeIdleConnections`, which `server.close()` calls too. */
function deferIdleCloses(server: HttpServer): OpenResponses {
  const open: OpenResponses = { responses: new Set(), isCloseDue: false };
  openByServer.set(server, open);
  const closeIdleConnections = server.closeIdleConnections?.bind(server);
  server.closeIdleConnections = () => {
    open.isCloseDue = [...open.responses].some(({ writableEnded }) => writableEnded);
    if (!open.isCloseDue) closeIdleConnections?.();
  };
  return open;
}

function closeWithConnection(response: HttpResponse): void {
  if (response.socket !== null) return;
  const { socket } = response.req;
  const waiting = waitingBySocket.get(socket) ?? watch(socket);
  waiting.add(response);
  response.once('socket', () => waiting.delete(response));
}

function watch(socket: RequestSocket): Set<HttpResponse> {
  const waiting = new Set<HttpResponse>();
  waitingBySocket.set(socket, waiting);
  socket.once?.('close', () => {
    for (const response of waiting) {
      response.destroy();
      response.emit('close');
    }
  });
  return waiting;
}
