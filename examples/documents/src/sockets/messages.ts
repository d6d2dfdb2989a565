// The messages between a node that holds WebSockets and the entity that they are connected to.
//
// A node opens one stream to the entity, its _link_, which carries the frames for all of that node's sockets. Frames
// from a client are asks. If the link ends, as in a move, its sockets close, and their clients reconnect.

import { ask, type Protocol, stream } from '@actor/core';
import type { Piece } from './pieces.ts';

/** Identifies a socket. A link's id is random, so only the activation that accepted the link knows it. */
export interface SocketAddress {
  readonly link: string;
  readonly socket: number;
}

export interface CloseReason {
  readonly code: number;
  /** At most 123 bytes. */
  readonly reason: string;
}

/** What a node does with the sockets in `to`. The pieces of one frame are never interleaved with other deliveries. */
export type Delivery =
  | { readonly to: readonly number[]; readonly piece: Piece }
  | { readonly to: readonly number[]; readonly close: CloseReason };

/** Spread these into an entity's protocol. A gateway can't expose a link or open a socket, because they have no schema. */
export const socketMessages = {
  socketLink: stream<string, readonly Delivery[]>(),
  /** Replies with false if the entity doesn't know the link. */
  socketOpen: ask<SocketAddress, boolean>(),
  socketPiece: ask<SocketAddress & { readonly index: number; readonly piece: Piece }>(),
  socketClose: ask<SocketAddress & { readonly code: number }>(),
};

export type SocketProtocol = Protocol<typeof socketMessages>;

/**
 * The reasons for which this folder closes a socket. A client should reconnect after the codes 1011 to 1013, and with
 * new credentials after 4501.
 */
export const closeReasons = {
  lost: { code: 1006, reason: 'The connection was lost.' },
  failed: { code: 1011, reason: 'The server failed to handle the socket.' },
  interrupted: { code: 1012, reason: 'The connection to the entity was interrupted.' },
  stopping: { code: 1012, reason: 'The node is shutting down.' },
  tooManySockets: { code: 1013, reason: 'The entity has too many sockets.' },
  queueFull: { code: 1013, reason: "The entity's send queue is full." },
  unauthenticated: { code: 4401, reason: 'The credentials are invalid.' },
  expired: { code: 4501, reason: 'The credentials have expired.' },
} as const satisfies Record<string, CloseReason>;
