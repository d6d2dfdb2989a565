// The way to one client: a WebSocket, or a tunnel to the node that has the WebSocket. It carries texts in order, until it closes.

export interface ConnectionListener {
  received(text: string): void;
  /** The connection was full, and has room again. */
  drained(): void;
  /** The other side has closed it, or it broke. Not called after `close`. */
  closed(code: number): void;
  /** Asks the client to move to another node from this time on. A listener without this method loses nothing when its connection is cut. */
  move?(atMs: number): void;
}

export interface Connection {
  listener: ConnectionListener | undefined;
  /** Enough waits for the other side. `send` still takes more. */
  readonly isFull: boolean;
  /** @param bytes - the same text as UTF-8, where many connections get it */
  send(text: string, bytes?: Uint8Array): void;
  /** What was sent before still leaves. */
  close(code: number): void;
}

/** A connection is full from so many bytes on. */
export const fullBytes = 65_536;

/** Close codes of RFC 6455 and of its registry at IANA. */
export const closeCodes = {
  normal: 1_000,
  goingAway: 1_001,
  broken: 1_006,
  policy: 1_008,
  restart: 1_012,
} as const;
