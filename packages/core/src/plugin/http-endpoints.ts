// The one dispatcher in front of an HTTP server's listeners, which gateways and other WebSocket servers share. With a
// listener each, none of them could know that it is the last, so a request for an unknown path would get no answer.

import { Buffer } from 'node:buffer';
import { EventEmitter } from 'node:events';
import type { IncomingMessage, Server, ServerResponse } from 'node:http';
import type { Duplex } from 'node:stream';

/**
 * The handlers for some paths of an HTTP server.
 * @experimental
 */
export interface HttpEndpoint {
  /** Returns true if the request is for one of the endpoint's paths. */
  owns(request: IncomingMessage): boolean;
  /** Accepts or refuses a WebSocket. */
  upgrade(request: IncomingMessage, socket: Duplex, head: Buffer): unknown;
  /** Answers any other request. Without it, those reach the server's own listeners. */
  handle?(request: IncomingMessage, response: ServerResponse): unknown;
}

type AttachableServer = Pick<Server, 'emit' | 'on' | 'listenerCount'>;
type UpgradeArguments = Parameters<HttpEndpoint['upgrade']>;

interface Emitter {
  readonly emit: (this: unknown, event: string, ...args: unknown[]) => boolean;
}

interface Attached {
  readonly endpoint: HttpEndpoint;
  /** Inherits everything from the server except its listeners. */
  readonly emitter: EventEmitter;
}

const attachedByServer = new WeakMap<AttachableServer, Attached[]>();

/**
 * Passes the endpoint's requests to it, before the server's own listeners see them. If several endpoints own a request,
 * the last one attached gets it. A WebSocket for another path goes to the server's own `upgrade` listeners, and gets
 * the status 404 if there are none.
 * @experimental
 */
export function attachEndpoint(
  server: Pick<Server, 'emit' | 'on' | 'listenerCount'>,
  endpoint: HttpEndpoint,
): void {
  const emitter = Object.create(server) as EventEmitter;
  Reflect.apply(EventEmitter, emitter, []);
  emitter
    .on('request', (request: IncomingMessage, response: ServerResponse) =>
      endpoint.handle?.(request, response),
    )
    .on('upgrade', (...upgrade: UpgradeArguments) => endpoint.upgrade(...upgrade));
  (attachedByServer.get(server) ?? installDispatcher(server)).unshift({ endpoint, emitter });
}

/**
 * Rejects a WebSocket with an HTTP error response, and closes its connection.
 * @param status - The status code and reason phrase, such as `403 Forbidden`.
 * @experimental
 */
export function refuseUpgrade(socket: Duplex, status: string, message: string): void {
  const head = `HTTP/1.1 ${status}\r\nconnection: close\r\ncontent-type: text/plain\r\ncontent-length: ${Buffer.byteLength(message) + 1}`;
  socket.on('error', ignoreError).end(`${head}\r\n\r\n${message}\n`, () => socket.destroy());
}

/** A socket destroys itself after an error. */
function ignoreError(): void {}

function installDispatcher(server: AttachableServer): Attached[] {
  const attached: Attached[] = [];
  attachedByServer.set(server, attached);
  const ownerOf = (request: IncomingMessage): Attached | undefined =>
    attached.find(({ endpoint }) => endpoint.owns(request));
  const hasOwnListener = (): boolean => server.listenerCount('upgrade') > 1;
  // Java's HttpClient and `curl --http2` offer an HTTP/2 upgrade on ordinary requests. Detect such requests,
  // because Node would pass them to the `upgrade` listener instead of the `request` listener.
  const isOrdinary = (request: IncomingMessage): boolean =>
    !/websocket/i.test(request.headers.upgrade ?? '') &&
    (!hasOwnListener() || ownerOf(request) !== undefined);
  const upgradeAware = server as { shouldUpgradeCallback?: (request: IncomingMessage) => boolean };
  const originalCallback = upgradeAware.shouldUpgradeCallback?.bind(server);
  if (originalCallback !== undefined)
    upgradeAware.shouldUpgradeCallback = (request) => !isOrdinary(request) && originalCallback(request);

  // Look up `emit` on the prototype for each event instead of saving it now, because a tracing library may
  // wrap that method later.
  const prototype = Object.getPrototypeOf(server) as Emitter;
  const next = Object.hasOwn(server, 'emit') ? { emit: (server as Emitter).emit } : prototype;
  // Override `emit` instead of adding a listener. Otherwise the other listeners would also get the request,
  // and a framework would respond with 404.
  const dispatch = (event: string, ...args: unknown[]): boolean => {
    const request = args[0] as IncomingMessage;
    let owner: Attached | undefined;
    if (event === 'request')
      owner = attached.find(({ endpoint }) => endpoint.handle !== undefined && endpoint.owns(request));
    else if (event === 'upgrade') {
      if (isOrdinary(request)) return replayWithoutUpgrade(server, ...(args as UpgradeArguments));
      // Node has removed its own listener, so a reset of the connection would end the process.
      (args[1] as Duplex).on('error', ignoreError);
      owner = ownerOf(request);
    }
    return owner === undefined
      ? next.emit.call(server, event, ...args)
      : prototype.emit.call(owner.emitter, event, ...args);
  };
  server.emit = dispatch as Server['emit'];
  server.on('upgrade', (_, socket) => {
    if (!hasOwnListener())
      refuseUpgrade(socket, '404 Not Found', 'There is no WebSocket endpoint at this path.');
  });
  return attached;
}

/**
 * Makes the server handle an upgrade request as an ordinary HTTP request. It removes the `Upgrade` header and
 * feeds the connection back to the server. This is needed on Node 20, whose server has no
 * `shouldUpgradeCallback` option.
 */
function replayWithoutUpgrade(
  server: AttachableServer,
  ...[request, socket, rest]: UpgradeArguments
): boolean {
  const { method, url, httpVersion, rawHeaders } = request;
  const headers = rawHeaders.flatMap((name, at) =>
    at % 2 === 1 || /^upgrade$/i.test(name) ? [] : `${name}: ${rawHeaders[at + 1]}\r\n`,
  );
  const head = `${method} ${url} HTTP/${httpVersion}\r\n${headers.join('')}\r\n`;
  socket.unshift(Buffer.concat([Buffer.from(head, 'latin1'), rest]));
  return server.emit('encrypted' in socket ? 'secureConnection' : 'connection', socket);
}
