// A TCP proxy between one node and the server. It can delay or drop individual statements and responses, or
// block all traffic.
import { once } from 'node:events';
import { type AddressInfo, createConnection, createServer, type Socket } from 'node:net';
import { setTimeout as pause } from 'node:timers/promises';
import type { RandomStream } from '@actor/core/testkit';
import { MessageSplitter } from './wire.ts';

/** The faults that the proxy can apply to a statement. */
const statementFaults = [
  /** The statement is delayed. */
  'held',
  /** The connection closes, and the statement never arrives. */
  'dropped',
  /** The connection closes, and the statement arrives later. */
  'late',
  /** The statement runs, but the connection closes before the response. */
  'unanswered',
  /** The statement runs, but the connection never delivers another response. */
  'mute',
] as const;

const heldMaxMs = 2_000;
const lateMaxMs = 8_000;

export class FaultProxy {
  /** The fraction of statements that suffer a fault. */
  faultRate = 0;
  readonly #socket: string;
  readonly #random: RandomStream;
  readonly #sockets = new Set<Socket>();
  readonly #server = createServer((client) => this.#handleConnection(client));
  /** Resolves when traffic is no longer blocked. */
  #isOpen: Promise<void> = Promise.resolve();
  #open = (): void => {};

  constructor(socket: string, random: RandomStream) {
    this.#socket = socket;
    this.#random = random;
  }

  async listen(): Promise<void> {
    this.#server.listen(0, '127.0.0.1');
    await once(this.#server, 'listening');
  }

  get connectionString(): string {
    return `postgres://nemesis@127.0.0.1:${(this.#server.address() as AddressInfo).port}/postgres?sslmode=disable`;
  }

  /** Silently blocks traffic in both directions. */
  block(): void {
    this.#open();
    this.#isOpen = new Promise((resolve) => (this.#open = resolve));
  }

  /** Unblocks traffic and delivers the data that was held back. */
  unblock(): void {
    this.#open();
  }

  close(): void {
    this.unblock();
    this.#server.close();
    for (const socket of this.#sockets) socket.destroy();
  }

  #handleConnection(client: Socket): void {
    const server = createConnection(this.#socket);
    const end = (): void => void [client, server].map((socket) => socket.destroy());
    const answered = { isMute: false, isLast: false };
    this.#forward(
      client,
      new MessageSplitter('client'),
      async (statement) => {
        const fault = this.#random.chance(this.faultRate) ? this.#random.pick(statementFaults) : undefined;
        if (fault === 'held') await pause(this.#random.below(heldMaxMs));
        if (fault === 'dropped') return end();
        if (fault === 'late') {
          client.destroy();
          await pause(this.#random.below(lateMaxMs));
        }
        answered.isMute ||= fault === 'mute';
        answered.isLast ||= fault === 'unanswered' || fault === 'late';
        if (!server.destroyed) server.write(statement);
      },
      () => server.end(),
    );
    this.#forward(
      server,
      new MessageSplitter('server'),
      async (answer) => {
        if (answered.isLast) end();
        else if (!answered.isMute && !client.destroyed) client.write(answer);
      },
      () => client.destroy(),
    );
  }

  /**
   * Forwards data in one direction. Data in flight is delivered even if the sender has closed, and the other
   * side is closed afterwards.
   */
  #forward(
    from: Socket,
    turns: MessageSplitter,
    pass: (turn: Buffer) => Promise<void>,
    ended: () => void,
  ): void {
    let last = Promise.resolve();
    this.#sockets.add(from);
    from.on('error', () => {});
    from.on('close', () => {
      this.#sockets.delete(from);
      void last.then(() => this.#isOpen).then(ended);
    });
    from.on('data', (data: Buffer) => {
      for (const turn of turns.take(data))
        last = last.then(async () => {
          await this.#isOpen;
          await pass(turn);
        });
    });
  }
}
