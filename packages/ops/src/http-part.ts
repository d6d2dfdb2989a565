// An HTTP server of the program as a part of its node. A client that keeps its connection open reaches this node for as long as that is
// open, whatever the load balancer thinks of the node, and loses a request if the server closes the connection just then. So each answer
// of a node that drains asks the client to close. An upgraded connection, such as a WebSocket, has no last answer: its owner gets half
// of the time to close it, and then it is cut.

import type { Server, ServerResponse } from 'node:http';
import type { Socket } from 'node:net';
import type { NodePart, PartContext } from '@actor/cluster';
import { type Runtime, systemRuntime } from '@actor/core';

/** What a node gives its parts with the defaults of `stopOnSignal`. */
const defaultStop = { deadlineMs: 4_000 };

export class HttpPart implements NodePart<unknown> {
  readonly name = 'HTTP server';
  readonly #server: Server;
  readonly #open = new Set<ServerResponse>();
  readonly #sockets = new Set<Socket>();
  #runtime: Runtime | undefined;
  /** Set when the time for upgraded connections is over. */
  #cutIfAnswered: (() => void) | undefined;
  #isDraining = false;
  #isClosing = false;

  constructor(server: Server) {
    this.#server = server;
    server.prependListener('request', (_, response) => this.#answer(response));
    // Not `upgrade`: a listener for that changes what the server does with such requests.
    server.on('connection', (socket: Socket) => {
      this.#sockets.add(socket);
      socket.once('close', () => this.#sockets.delete(socket));
    });
  }

  /** The program starts it. */
  start(_?: unknown, context?: PartContext): Promise<void> {
    this.#runtime = context?.runtime;
    return Promise.resolve();
  }

  drain(): void {
    this.#isDraining = true;
    for (const response of this.#open) askToClose(response);
  }

  /** Resolves when the last request has its answer, and the upgraded connections are closed or cut. */
  async stop({ deadlineMs }: { readonly deadlineMs: number } = defaultStop): Promise<void> {
    this.#isClosing = true;
    this.drain();
    await new Promise<void>((resolve) => {
      const timer = (this.#runtime ?? systemRuntime()).after(deadlineMs / 2, () => {
        this.#cutIfAnswered = () => {
          if (this.#open.size > 0) return;
          for (const socket of this.#sockets) socket.destroy();
          // The server may have connections from before this part was made.
          resolve();
        };
        this.#cutIfAnswered();
      });
      this.#server.close(() => {
        timer.cancel();
        resolve();
      });
    });
  }

  inspect(): Readonly<Record<string, number>> {
    return { connections: this.#sockets.size, requests: this.#open.size };
  }

  #answer(response: ServerResponse): void {
    if (this.#isDraining) askToClose(response);
    this.#open.add(response);
    response.once('close', () => {
      this.#open.delete(response);
      // The head of this answer may have gone before the drain.
      if (this.#isClosing) this.#server.closeIdleConnections();
      this.#cutIfAnswered?.();
    });
  }
}

function askToClose(response: ServerResponse): void {
  if (!response.headersSent) response.setHeader('connection', 'close');
}
