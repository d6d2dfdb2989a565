// Test helpers: transports on loopback that record their events, and raw sockets for sending them invalid
// input.

import { type ActorError, type Logger, type NodeAddress, silentLogger, systemRuntime } from '@actor/core';
import { type Lane, type Transport } from '@actor/core/plugin';
import { realTime, type Simulation, transportContext, type TransportNode } from '@actor/core/testkit';
import { onTestFinished } from 'vitest';
import { decodeHello, encodeHello, type Hello, createHello } from '../src/hello.ts';
import { tcp, type TcpOptions } from '../src/index.ts';
import { plainSecurity, type Security } from '../src/security.ts';
import { withTimersOf } from '../../../tools/testing/manual-timers.ts';

export const secret = 'correct horse battery staple';

const runtime = systemRuntime();

/** Waits until the predicate is true. */
export function until(predicate: () => boolean, what: string): Promise<void> {
  return realTime(runtime, { withinMs: 100_000 }).eventually(predicate, what);
}

export interface TestNode {
  readonly transport: Transport;
  readonly address: NodeAddress;
  /** The events in order: `+b#1` for link-up, `-b#1` for link-down, and `b user: text` for a frame. */
  readonly log: string[];
  readonly failures: ActorError[];
  /** The reasons of the refusals that were logged as warnings. */
  readonly refusals: string[];
  /** The errors that were logged with those refusals. */
  readonly causes: unknown[];
  /** The reasons of the routine refusals, which are logged at debug level. */
  readonly routine: string[];
  /** The fields of each line about the beginning, continuation or end of a peer's outage. */
  readonly outageLines: object[];
  /** The messages of all other warnings. */
  readonly warnings: string[];
}

export async function start(options: TcpOptions, node: TransportNode, clock?: Simulation): Promise<TestNode> {
  const refusals: string[] = [];
  const causes: unknown[] = [];
  const routine: string[] = [];
  const outageLines: object[] = [];
  const warnings: string[] = [];
  const logger: Logger = {
    ...silentLogger,
    warn: (fields: object | string) => {
      if (typeof fields === 'string') warnings.push(fields);
      else if ('reason' in fields) refusals.push(fields.reason as string);
      else if ('times' in fields) outageLines.push(fields);
      if (typeof fields === 'object' && 'reason' in fields && 'err' in fields) causes.push(fields.err);
    },
    info: (fields: object | string) => {
      if (typeof fields === 'object' && 'downtimeMs' in fields) outageLines.push(fields);
    },
    debug: (fields: object | string) => {
      if (typeof fields === 'object' && 'reason' in fields) routine.push(fields.reason as string);
    },
    child: () => logger,
  };
  const timing = { maxRetries: 3, retryDelayMs: 20, ...node.timing };
  const transport = tcp(options)(
    transportContext({ ...node, timing, runtime: clock ? withTimersOf(clock, runtime) : runtime, logger }),
  );
  const log: string[] = [];
  const failures: ActorError[] = [];
  transport.onLink((peer, up) => log.push(`${up ? '+' : '-'}${peer.nodeId}#${peer.incarnation}`));
  transport.receive((from, frame, lane) =>
    log.push(`${from.nodeId} ${lane}: ${Buffer.from(frame).toString()}`),
  );
  transport.onDialFailed?.((_, error) => failures.push(error));
  await transport.start();
  onTestFinished(
    async () => void (await Promise.all([transport.stop({ deadlineMs: 50 }), clock?.advance(50)])),
  );
  return {
    transport,
    address: transport.address(),
    log,
    failures,
    refusals,
    causes,
    routine,
    outageLines,
    warnings,
  };
}

export function sendText(from: TestNode, to: TestNode, text: string, lane: Lane = 'user'): boolean {
  return from.transport.send(to.address, Buffer.from(text), lane);
}

/** Returns the frames that the node has received, as strings. */
export function receivedTexts(node: TestNode): string[] {
  return node.log.flatMap((entry) => / \w+: (.*)$/s.exec(entry)?.[1] ?? []);
}

export function linkEvents(node: TestNode): string[] {
  return node.log.filter((entry) => /^[+-]/.test(entry));
}

/** Waits for the node's first failed dial, and returns its error. */
export async function dialFailure(node: TestNode): Promise<ActorError> {
  await until(() => node.failures.length > 0, 'a failed dial');
  const [error] = node.failures;
  if (error === undefined) throw new Error('no dial failed');
  return error;
}

/** A plain socket that can send arbitrary bytes. */
export class RawSocket {
  readonly socket: ReturnType<Security['dial']>;
  received: Buffer = Buffer.alloc(0);
  isClosed = false;

  constructor(to: NodeAddress) {
    this.socket = plainSecurity().dial(to, () => {});
    this.socket.on('data', (piece) => (this.received = Buffer.concat([this.received, piece])));
    this.socket.on('error', () => {});
    this.socket.on('close', () => (this.isClosed = true));
    onTestFinished(() => void this.socket.destroy());
  }

  write(bytes: string | Uint8Array): void {
    this.socket.write(bytes);
  }

  closed(): Promise<void> {
    return until(() => this.isClosed, 'the other side to close');
  }

  /** Waits for the peer's hello and returns it. */
  async readReply(): Promise<Hello> {
    let hello: Hello | undefined;
    await until(() => {
      const result = decodeHello(this.received);
      if (result.kind !== 'complete') return false;
      hello = result.hello;
      this.received = this.received.subarray(result.bytes);
      return true;
    }, 'a reply');
    return hello as Hello;
  }
}

export function rawHello(nodeId: string, part: Partial<Hello> = {}): Hello {
  const self = {
    clusterName: 'conformance',
    clusterId: '',
    parts: '',
    identity: { nodeId, incarnation: 1, address: { host: '127.0.0.1', port: 1 } },
    frameMaxBytes: 1_024,
  };
  return { ...createHello(self, { kind: 'hello', lane: 'control', linkId: 'a'.repeat(16) }), ...part };
}

/** Opens a link with raw sockets, and returns its three sockets with the control lane first. */
export async function rawLink(
  to: NodeAddress,
  nodeId: string,
  part: Partial<Hello> = {},
): Promise<RawSocket[]> {
  const sockets: RawSocket[] = [];
  for (const lane of ['control', 'user', 'bulk'] as const) {
    const socket = new RawSocket(to);
    socket.write(encodeHello(rawHello(nodeId, { ...part, lane })));
    const { kind, reason } = await socket.readReply();
    if (kind !== 'welcome') throw new Error(`refused: ${reason}`);
    sockets.push(socket);
  }
  return sockets;
}
