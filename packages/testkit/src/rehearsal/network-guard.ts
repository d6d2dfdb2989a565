// Keeps a rehearsal off the network. It starts only in a process without open connections, and while it runs, no code of
// that process can open one. So no protocol or pool has a way out, and a fake that replaces `fetch` still works.
// Afterwards, the rehearsal's own code is still refused, because a client may retry or flush on a real timer.

import { Socket as DatagramSocket } from 'node:dgram';
import { Socket } from 'node:net';
import { ActorError, type Interceptor, type Runtime, systemRuntime } from '@actor/core';
import { aboutEntity } from '@actor/core/internal';
import { pause } from '@actor/core/plugin';
import type { GlobalPatch } from '../global-guard.ts';
import { type Findings, keyOf, type Problem } from './findings.ts';
import { findOpenConnections, formatTarget, isNamedBy, type Target } from './open-connections.ts';

type Caller = Pick<Problem, 'type' | 'id' | 'at' | 'step'>;

/** How long the clock stays at real speed after the last connection has closed, while its data is still being read. */
const realTimeTailMs = 500;
/** How long to wait for earlier connections to close. `fetch` keeps an idle one for four seconds. */
const closeWait = { count: 25, ms: 200 };

export class NetworkGuard {
  readonly #allowedHosts: readonly string[];
  #findings: Findings | undefined;
  readonly #caller = systemRuntime().asyncContext<Caller>();
  /** The entities and runs that have tried to use the network, as `type/id`. */
  readonly #refused = new Set<string>();
  /** The open connections to allowed hosts. */
  #connectionCount = 0;
  #coversProcess = true;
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
      isPermanent: true,
      coversProcess: () => this.#coversProcess,
      intercept: (_, self, args) => this.#connect(self as Socket, args),
    },
    {
      owner: DatagramSocket.prototype,
      key: 'send',
      isPermanent: true,
      coversProcess: () => this.#coversProcess,
      intercept: (_, self, args) => this.#send(self as DatagramSocket, args),
    },
  ];

  /** Call it once the patches are in place. @throws {@link ActorError} ACTOR_CONFIG_INVALID for a connection that is not allowed. */
  async requireNoConnection(): Promise<void> {
    let open = findOpenConnections();
    for (let count = 0; open.length > 0 && count < closeWait.count; count++) {
      await pause(systemRuntime(), closeWait.ms);
      open = findOpenConnections();
    }
    for (const ends of open) {
      // An allowed fake may listen in this process, and its end of a connection is then the local one.
      const named = await Promise.all(ends.map((end) => isNamedBy(this.#allowedHosts, end)));
      const host = ends[0] === undefined ? 'a host that has not replied' : formatTarget(ends[0]);
      if (!named.includes(true))
        throw new ActorError(
          'ACTOR_CONFIG_INVALID',
          `A rehearsal refuses the connection to ${host}, which was open before it started and could carry its data. Close that connection first, or add its host to allowedHosts.`,
        );
    }
    // Nothing tells when these close.
    this.#connectionCount += open.length;
  }

  /** Sets the runtime of the node's current process. */
  follow(runtime: Runtime): void {
    this.#runtime = runtime;
    if (this.#connectionCount > 0) this.#pace();
  }

  /** Releases the rehearsal's data. Later connections of its code are still refused, but not reported. */
  detach(coversProcess: boolean): void {
    this.#coversProcess = coversProcess;
    this.#findings = this.#runtime = this.#pacedRuntime = undefined;
    this.#refused.clear();
  }

  hasRefused(key: string): boolean {
    return this.#refused.has(key);
  }

  #connect(socket: Socket, args: readonly unknown[]): Socket | undefined {
    const target = readConnectTarget(args);
    if (this.#isAllowed(target)) {
      this.#connectionCount += 1;
      socket.once('close', () => (this.#connectionCount -= 1));
      this.#pace();
      return undefined;
    }
    // A failed connection reports its error later too, when the caller has added its listeners.
    const error = this.#refuse(target);
    Reflect.set(socket, 'connecting', true);
    process.nextTick(() => socket.destroy(error));
    return socket;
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
    this.#findings?.add({ kind: 'network', ...caller, message });
    return new Error(message);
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
      runtime.after(1, () => tick(this.#connectionCount > 0 ? 0 : idleMs + 1));
    };
    tick(0);
  }
}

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
