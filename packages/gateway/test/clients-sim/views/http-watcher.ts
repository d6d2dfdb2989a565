// A client that watches a view as server-sent events, and reconnects like an `EventSource`. It calls the gateway's
// request handler directly, because Node's HTTP server can't run in virtual time.
import { EventEmitter } from 'node:events';
import type { IncomingMessage, ServerResponse } from 'node:http';
import type { Failure } from '@actor/client/wire';
import type { RandomStream, SimulatedRuntime } from '@actor/core/testkit';
import type { SimulatedGateway } from '../../internet.ts';
import { documentIds, type Query } from './contract.ts';
import { Reader } from './reader.ts';
import type { Shared } from './shared.ts';
import type { Watcher } from './watch.ts';

const reconnectMs = 700;

/** The part of a `ServerResponse` that the gateway uses. */
class SimulatedResponse extends EventEmitter {
  readonly req: object;
  readonly headers = new Map<string, string>();
  headersSent = false;
  writableEnded = false;
  writableNeedDrain = false;
  destroyed = false;
  readonly #onText: (text: string) => void;

  constructor(request: object, onText: (text: string) => void) {
    super();
    this.req = request;
    this.#onText = onText;
  }

  appendHeader(): void {}
  flushHeaders(): void {}

  setHeader(name: string, value: string): void {
    this.headers.set(name, value);
  }

  writeHead(): this {
    this.headersSent = true;
    return this;
  }

  /** Every write fills the buffer, so the gateway has to skip values until `drain`. */
  write(text: string): boolean {
    if (!this.destroyed) this.#onText(text);
    this.writableNeedDrain = true;
    return false;
  }

  drain(): void {
    this.writableNeedDrain = false;
    this.emit('drain');
  }

  end(text: string): void {
    this.write(text);
    this.writableEnded = true;
    this.destroy();
  }

  destroy(): void {
    if (this.destroyed) return;
    this.destroyed = true;
    this.emit('close');
  }
}

export class HttpWatcher implements Watcher {
  readonly readers: readonly [Reader];
  readonly #shared: Shared;
  readonly #runtime: SimulatedRuntime;
  readonly #random: RandomStream;
  #connection: { readonly response: SimulatedResponse; readonly gateway: SimulatedGateway } | undefined;
  #isClosed = false;

  constructor(shared: Shared, name: string, user: string, query: Query) {
    const uplink = () => this.#connection;
    this.readers = [
      new Reader(shared, { kind: 'http', name, user, documentId: documentIds[0], query, uplink }),
    ];
    this.#shared = shared;
    this.#runtime = shared.simulation.runtime(name);
    this.#random = shared.simulation.random(name);
    this.#keepConnected();
  }

  restart(): void {
    this.#disconnect();
    const [reader] = this.readers;
    const { user, documentId, query } = reader.options;
    const gateway = this.#shared.internet.pick();
    reader.onStart();
    if (gateway === undefined) return;
    const headers = { authorization: `Bearer ${user}`, accept: 'text/event-stream' };
    const request = { method: 'GET', headers, complete: true, socket: {} };
    const server = gateway.runtime;
    const checkOwner = this.#shared.owners.onRequest(gateway);
    const response = new SimulatedResponse(request, (text) => {
      if (text.startsWith('data:')) checkOwner(response.headers.get('actor-owner'));
      server.input(this.#random.exponential(60), () => response.drain());
      if (this.#connection?.response === response) this.#onText(text);
    });
    this.#connection = { response, gateway };
    const route = {
      path: `/stream/document/${query.view}`,
      query: `key=${documentId}${query.view === 'last' ? `&params=${query.count}` : ''}`,
    };
    const upload = { request: request as unknown as IncomingMessage, parsed: undefined };
    server.input(this.#shared.internet.delayMs, () => {
      if (!response.destroyed)
        void gateway.service.requests.serve(upload, response as unknown as ServerResponse, route);
    });
  }

  close(): void {
    this.#isClosed = true;
    this.#disconnect();
  }

  #keepConnected(): void {
    if (this.#isClosed) return;
    const { simulation, scenario } = this.#shared;
    const connection = this.#connection;
    const isLost =
      connection === undefined || connection.response.destroyed || connection.gateway.runtime.isDead;
    if (isLost || (simulation.nowMs < scenario.calmMs && this.#random.chance(0.2))) this.restart();
    this.#runtime.after(reconnectMs, () => this.#keepConnected());
  }

  #disconnect(): void {
    const connection = this.#connection;
    this.#connection = undefined;
    connection?.gateway.runtime.input(1, () => connection.response.destroy());
  }

  /** Handles an event, a heartbeat or the body of an error response. */
  #onText(text: string): void {
    const [reader] = this.readers;
    const json = /\{.*\}|\[.*\]/.exec(text)?.[0];
    if (json === undefined) return;
    if (text.startsWith('data:'))
      return reader.onState({ status: 'live', value: JSON.parse(json) as string[] });
    const error = JSON.parse(json) as Failure;
    if (error.retryable) reader.onState({ status: 'stale', value: [] });
    else reader.onState({ status: 'failed', value: undefined, error });
  }
}
