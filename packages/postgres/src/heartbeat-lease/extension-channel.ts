// The messages with which a process extends its heartbeat lease while it can't reach the database.

import { Buffer } from 'node:buffer';

import type { NodeId, Unsubscribe } from '@actor/core';
import type { Channel, PluginContext } from '@actor/core/plugin';

export interface ExtensionMessage {
  readonly kind: 'request' | 'grant';
  /** The number of the request, which the grant repeats. */
  readonly number: number;
  /** The id of the process that sends the message. */
  readonly from: string;
  /** The id of the process that the message is for. A restarted node ignores the messages for its predecessor. */
  readonly to: string;
}

export interface ExtensionListener {
  onMessage(nodeId: NodeId, message: ExtensionMessage): void;
  onDisconnected(nodeId: NodeId): void;
}

const kinds = ['request', 'grant'] as const;
/** A message has one byte for the kind and eight for the number, followed by the two ids with a space between. */
const headerBytes = 9;

export class ExtensionChannel {
  readonly #channel: Channel;
  readonly #connectedNodes = new Set<NodeId>();
  readonly #subscriptions: readonly Unsubscribe[];

  constructor(context: Pick<PluginContext, 'channel'>, listener: ExtensionListener) {
    this.#channel = context.channel('postgres-lease', 'control');
    this.#subscriptions = [
      this.#channel.receive(({ nodeId }, bytes) => {
        const message = decode(Buffer.from(bytes));
        if (message !== undefined) listener.onMessage(nodeId, message);
      }),
      this.#channel.onLink(({ nodeId }, isUp) => {
        if (isUp) this.#connectedNodes.add(nodeId);
        else if (this.#connectedNodes.delete(nodeId)) listener.onDisconnected(nodeId);
      }),
    ];
  }

  isConnected(nodeId: NodeId): boolean {
    return this.#connectedNodes.has(nodeId);
  }

  send(nodeId: NodeId, { kind, number, from, to }: ExtensionMessage): void {
    const header = Buffer.alloc(headerBytes);
    header[0] = kinds.indexOf(kind);
    header.writeDoubleBE(number, 1);
    this.#channel.send(nodeId, Buffer.concat([header, Buffer.from(`${from} ${to}`)]));
  }

  stop(): void {
    for (const unsubscribe of this.#subscriptions) unsubscribe();
  }
}

function decode(bytes: Buffer): ExtensionMessage | undefined {
  const kind = kinds[bytes[0] ?? -1];
  const [from, to] = bytes.toString('utf8', headerBytes).split(' ');
  if (kind === undefined || from === undefined || to === undefined) return undefined;
  return { kind, number: bytes.readDoubleBE(1), from, to };
}
