// Closes pipelined HTTP responses together with their connection. A response that waits behind an earlier one has no
// socket yet, so Node.js neither destroys it nor emits its `close` event when the connection closes.

/** The socket of a request. That of a mock request may emit no events. */
interface RequestSocket {
  once?(event: 'close', listener: () => void): unknown;
}

/** The members of a `ServerResponse` that this file uses. */
interface HttpResponse {
  readonly socket: object | null;
  readonly req: { readonly socket: RequestSocket };
  once(event: 'socket', listener: () => void): unknown;
  emit(event: 'close'): unknown;
  destroy(): unknown;
}

/** One listener serves all waiting responses of a socket, because a client can pipeline any number of requests. */
const waitingBySocket = new WeakMap<RequestSocket, Set<HttpResponse>>();

/**
 * Makes sure that the response is destroyed and emits `close` if its connection closes. Call it when the request
 * arrives. Calling it again for the same response has no effect.
 */
export function closeWithConnection(response: HttpResponse): void {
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
