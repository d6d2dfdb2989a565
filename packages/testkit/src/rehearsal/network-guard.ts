// Keeps the code of a rehearsal off the network. It guards the sockets of Node.js, which `fetch` and database drivers
// use, so a fake that replaces `fetch` still works. The sockets of other code in the process are not affected.

import { Socket as DatagramSocket } from 'node:dgram';
import { Socket } from 'node:net';
import { type Interceptor, type Runtime, systemRuntime } from '@actor/core';
import { aboutEntity } from '@actor/core/internal';
import type { GlobalPatch } from '../global-guard.ts';
import { type Findings, keyOf, type Problem } from './findings.ts';

type Caller = Pick<Problem, 'type' | 'id' | 'at' | 'step'>;

/** A host and a port, or the path of a Unix socket. */
interface Target {
  readonly host: string;
  readonly port?: unknown;
}

/** How long the clock stays at real speed after the last connection has closed, while its data is still being read. */
const realTimeTailMs = 500;

export class NetworkGuard {
  readonly #allowedHosts: readonly string[];
  readonly #findings: Findings;
  readonly #caller = systemRuntime().asyncContext<Caller>();
  /** The entities and runs that have tried to use the network, as `type/id`. */
  readonly #refused = new Set<string>();
  /** The open connections to allowed hosts. */
  readonly #connections = new Set<Socket>();
  /** The addresses to which the allowed names have resolved. A TLS socket on top of a connection doesn't know its name. */
  readonly #allowedAddresses = new Set<string>();
  #runtime: Runtime | undefined;
  #pacedRuntime: Runtime | undefined;

  constructor(allowedHosts: readonly string[], findings: Findings) {
    this.#allowedHosts = allowedHosts;
    this.#findings = findings;
  }

  /** Notes which handler or step is running, so that a refusal can name it. */
  readonly interceptor: Interceptor = {
    handle: ({ recipient, name: at }, next) => {
      const { entities: type = '', entity: id = '' } = aboutEntity(recipient);
      return this.#caller.run({ type, id, at }, next);
    },
    step: ({ workflow: type, runId: id, name: step }, next) =>
      void this.#caller.run({ type, id, step }, next),
  };

  readonly patches: readonly GlobalPatch[] = [
    {
      owner: Socket.prototype,
      key: 'connect',
      intercept: (_, self, args) => this.#connect(self as Socket, args),
    },
    // A connection may have been opened before the rehearsal, as by a pool.
    ...['_write', '_writev'].map((key): GlobalPatch => ({
      owner: Socket.prototype,
      key,
      intercept: (_, self, args) => this.#write(self as Socket, args.at(-1) as (error: Error) => void),
    })),
    {
      owner: DatagramSocket.prototype,
      key: 'send',
      intercept: (_, self, args) => this.#send(self as DatagramSocket, args),
    },
  ];

  /** Sets the runtime of the node's current process. */
  follow(runtime: Runtime): void {
    this.#runtime = runtime;
    if (this.#connections.size > 0) this.#pace();
  }

  hasRefused(key: string): boolean {
    return this.#refused.has(key);
  }

  #connect(socket: Socket, args: readonly unknown[]): Socket | undefined {
    const target = readConnectTarget(args);
    if (this.#isAllowed(target)) {
      socket.once('connect', () => this.#allowedAddresses.add(formatTarget(remoteOf(socket))));
      this.#track(socket);
      return undefined;
    }
    // A failed connection reports its error later too, when the caller has added its listeners.
    const error = this.#refuse(target);
    Reflect.set(socket, 'connecting', true);
    process.nextTick(() => socket.destroy(error));
    return socket;
  }

  #write(socket: Socket, fail: (error: Error) => void): true | undefined {
    // A pipe, such as the standard output, has no address. Nor has a socket that is still connecting.
    if (socket.remoteAddress === undefined) return undefined;
    const remote = remoteOf(socket);
    const named = { ...remote, host: (Reflect.get(socket, '_host') as string | null) ?? remote.host };
    if (this.#isAllowed(named) || this.#allowedAddresses.has(formatTarget(remote))) {
      this.#track(socket);
      return undefined;
    }
    fail(this.#refuse(named));
    return true;
  }

  #send(socket: DatagramSocket, args: readonly unknown[]): true | undefined {
    const target = readDatagramTarget(socket, args);
    if (this.#isAllowed(target)) return undefined;
    const [error, callback] = [this.#refuse(target), args.at(-1)];
    if (typeof callback === 'function') process.nextTick(callback, error);
    return true;
  }

  #isAllowed(target: Target): boolean {
    return this.#allowedHosts.includes(target.host) || this.#allowedHosts.includes(formatTarget(target));
  }

  #refuse(target: Target): Error {
    const caller = this.#caller.get() ?? { type: '', id: '' };
    const host = formatTarget(target);
    const message = `A rehearsal refuses the connection to ${host}. Pass a fake for this service, or add "${host}" to allowedHosts.`;
    this.#refused.add(keyOf(caller));
    this.#findings.suspect({ kind: 'network', ...caller, message });
    return new Error(message);
  }

  #track(socket: Socket): void {
    if (!this.#connections.has(socket)) socket.once('close', () => this.#connections.delete(socket));
    this.#connections.add(socket);
    this.#pace();
  }

  /** Slows the simulated clock to real speed. Otherwise a step would time out and repeat while its request is in flight. */
  #pace(): void {
    const runtime = this.#runtime;
    if (runtime === undefined || this.#pacedRuntime === runtime) return;
    this.#pacedRuntime = runtime;
    const neverChanged = new Int32Array(new SharedArrayBuffer(4));
    const tick = (idleMs: number): void => {
      if (idleMs > realTimeTailMs) return void (this.#pacedRuntime = undefined);
      Atomics.wait(neverChanged, 0, 0, 1);
      runtime.after(1, () => tick(this.#connections.size > 0 ? 0 : idleMs + 1));
    };
    tick(0);
  }
}

const formatTarget = ({ host, port }: Target): string =>
  port === undefined ? host : `${host}:${Number(port)}`;

const remoteOf = ({ remoteAddress: host = '', remotePort: port }: Socket): Target => ({ host, port });

/** Reads the arguments of `socket.connect`, which `net.connect` passes as one array. */
function readConnectTarget(args: readonly unknown[]): Target {
  const [first, second] = args.flat();
  if (typeof first === 'object') {
    const { path, host, port } = (first ?? {}) as {
      path?: string | null;
      host?: string | null;
      port?: unknown;
    };
    return path ? { host: path } : { host: host || 'localhost', port };
  }
  if (typeof first === 'string' && Number.isNaN(Number(first))) return { host: first };
  return { host: typeof second === 'string' ? second : 'localhost', port: first };
}

function readDatagramTarget(socket: DatagramSocket, [, ...rest]: readonly unknown[]): Target {
  try {
    const { address: host, port } = socket.remoteAddress();
    return { host, port };
  } catch {
    // The socket is not connected, so the arguments end with the port, and optionally the address and a callback.
    const host = rest.find((one) => typeof one === 'string') ?? 'localhost';
    return { host, port: rest.findLast((one) => typeof one === 'number') };
  }
}
