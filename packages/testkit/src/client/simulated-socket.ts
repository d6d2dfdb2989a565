// A browser's WebSocket in simulated time. The gateway gets a stream of bytes through its public `upgrade` method, so
// its admission, pings, frame limits and backpressure are those of production.

import { Duplex } from 'node:stream';
import type { ClientSocket } from '@actor/client';
import type { SimulatedRuntime } from '@actor/core/testkit';
import type { GatewayAccess, GatewayEndpoint } from '../gateway-access.ts';

/** The network of one client. */
export interface ClientNetwork extends GatewayAccess {
  fault: 'reset' | 'silence' | undefined;
  readonly sockets: Set<SimulatedSocket>;
}

/** One direction of a connection, with its deliveries in order. */
interface Direction {
  readonly receiver: SimulatedRuntime | undefined;
  readonly inFlight: (() => void)[];
}

/** How much the gateway can write before it waits for the client, as with the buffers of TCP. */
const windowBytes = 262_144;
const brokenCode = 1_006;
const upgradeHeaders = {
  connection: 'Upgrade',
  upgrade: 'websocket',
  'sec-websocket-version': '13',
  'sec-websocket-key': Buffer.alloc(16).toString('base64'),
};

export class SimulatedSocket implements ClientSocket {
  readonly #network: ClientNetwork;
  readonly #endpoint: GatewayEndpoint | undefined;
  readonly #toGateway: Direction;
  readonly #toClient: Direction;
  readonly #listeners: { readonly type: string; readonly listener: (event: never) => void }[] = [];
  /** The gateway's end of the connection. */
  readonly #stream = new Duplex({ read() {}, write: (bytes: Buffer, _, done) => this.#onWrite(bytes, done) });
  /** The start of the gateway's next frame, or undefined before its HTTP response. */
  #unparsed: Buffer | undefined;
  #inFlightBytes = 0;
  #isOpen = false;

  constructor(network: ClientNetwork, headers: Readonly<Record<string, string>>) {
    const endpoints = network.endpoints();
    const endpoint = endpoints[Math.floor(network.runtime.random() * endpoints.length)];
    this.#network = network;
    this.#endpoint = endpoint;
    this.#toGateway = { receiver: endpoint?.runtime, inFlight: [] };
    this.#toClient = { receiver: network.runtime, inFlight: [] };
    network.sockets.add(this);
    endpoint?.sockets.add(this);
    this.#stream.on('finish', () => this.#stream.destroy());
    this.#stream.on('close', () => this.#transmit(this.#toClient, () => this.#onClosed(brokenCode)));
    this.#transmit(this.#toGateway, () => {
      const url = endpoint?.gateway.inspect?.()['path'];
      const socket = Object.assign(this.#stream, { remoteAddress: '192.0.2.1' });
      const request = { method: 'GET', url, headers: { ...headers, ...upgradeHeaders }, socket };
      endpoint?.gateway.upgrade(request, socket, Buffer.alloc(0));
    });
    if (endpoint === undefined || network.fault === 'reset') this.reset();
  }

  addEventListener(type: string, listener: (event: never) => void): void {
    this.#listeners.push({ type, listener });
  }

  send(text: string): void {
    this.#sendFrame({ opcode: opcodes.text, payload: Buffer.from(text) });
  }

  close(code = 1_000): void {
    if (!this.#isOpen) return this.reset();
    this.#sendFrame({ opcode: opcodes.close, payload: Buffer.from([code >> 8, code & 0xff]) });
  }

  /** Drops the data in flight, and notifies both ends. */
  reset(): void {
    this.#toGateway.inFlight.length = this.#toClient.inFlight.length = 0;
    this.#transmit(this.#toGateway, () => this.#stream.destroy());
    this.#transmit(this.#toClient, () => this.#onClosed(brokenCode));
  }

  onNetworkChange(): void {
    if (this.#network.fault === 'reset') return this.reset();
    for (const direction of [this.#toGateway, this.#toClient])
      for (const deliver of direction.inFlight.splice(0)) this.#transmit(direction, deliver);
  }

  #sendFrame(frame: WebSocketFrame): void {
    this.#transmit(this.#toGateway, () => this.#stream.destroyed || this.#stream.push(encodeFrame(frame)));
  }

  #onWrite(bytes: Buffer, done: () => void): void {
    if (this.#unparsed === undefined) this.#readResponse(bytes.toString());
    else this.#readFrames(Buffer.concat([this.#unparsed, bytes]));
    const isFull = (this.#inFlightBytes += bytes.length) > windowBytes;
    this.#transmit(this.#toClient, () => {
      this.#inFlightBytes -= bytes.length;
      if (isFull) this.#transmit(this.#toGateway, done);
    });
    if (!isFull) done();
  }

  #readResponse(response: string): void {
    this.#unparsed = Buffer.alloc(0);
    this.#transmit(this.#toClient, () => {
      this.#isOpen = response.startsWith('HTTP/1.1 101');
      this.#emit(this.#isOpen ? 'open' : 'error', { message: response.split('\r\n')[0] });
    });
  }

  #readFrames(bytes: Buffer): void {
    this.#unparsed = bytes;
    for (let frame = decodeFrame(bytes); frame !== undefined; frame = decodeFrame(frame.rest)) {
      const { opcode, payload, rest } = frame;
      this.#unparsed = rest;
      // The `ws` package would wait for the client's close frame on a real timer, which a seed can't repeat.
      if (opcode === opcodes.close) this.#endpoint?.runtime.macrotask(() => this.#stream.destroy());
      this.#transmit(this.#toClient, () => {
        if (opcode === opcodes.text) this.#emit('message', { data: payload.toString() });
        if (opcode === opcodes.ping) this.#sendFrame({ opcode: opcodes.pong, payload });
        if (opcode === opcodes.close) this.#onClosed(payload.readUInt16BE());
      });
    }
  }

  /** Each arrival delivers the oldest data, so that random delays keep the order. */
  #transmit({ receiver, inFlight }: Direction, deliver: () => void): void {
    inFlight.push(deliver);
    receiver?.input(this.#network.delayMs(), () => this.#network.fault === 'silence' || inFlight.shift()?.());
  }

  #onClosed(code: number): void {
    this.#network.sockets.delete(this);
    this.#endpoint?.sockets.delete(this);
    this.#emit('close', { code });
    this.#listeners.length = 0;
  }

  #emit(type: string, event: object): void {
    for (const one of this.#listeners) if (one.type === type) one.listener(event as never);
  }
}

/** The client's side of WebSocket framing (RFC 6455, section 5.2). A gateway neither fragments nor compresses its frames. */
const opcodes = { text: 1, close: 8, ping: 9, pong: 10 } as const;

interface WebSocketFrame {
  readonly opcode: number;
  readonly payload: Buffer;
}

/** Encodes a final frame. Its mask is zero, which leaves the payload as it is. */
function encodeFrame({ opcode, payload }: WebSocketFrame): Buffer {
  const { length } = payload;
  const [marker, lengthBytes] = length < 126 ? [length, 0] : length < 65_536 ? [126, 2] : [127, 8];
  const head = Buffer.alloc(2 + lengthBytes + 4);
  head.set([0x80 | opcode, 0x80 | marker]);
  if (marker === 126) head.writeUInt16BE(length, 2);
  if (marker === 127) head.writeUInt32BE(length, 6);
  return Buffer.concat([head, payload]);
}

/** Returns the first frame and the bytes after it, or undefined if the frame is incomplete. */
function decodeFrame(bytes: Buffer): (WebSocketFrame & { readonly rest: Buffer }) | undefined {
  const [first = 0, marker = 0] = bytes;
  const start = marker < 126 ? 2 : marker === 126 ? 4 : 10;
  if (bytes.length < start) return undefined;
  const end =
    start + (marker < 126 ? marker : marker === 126 ? bytes.readUInt16BE(2) : bytes.readUInt32BE(6));
  if (bytes.length < end) return undefined;
  return { opcode: first & 0x0f, payload: bytes.subarray(start, end), rest: bytes.subarray(end) };
}
