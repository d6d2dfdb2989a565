// The limits that a node applies to each of its sockets.

export interface SocketLimits {
  /** The largest frame that a client may send. A larger one closes its socket with 1009. */
  readonly frameMaxBytes: number;
  /** The frames that a client may send each second. Beyond that, the node pauses reading, and no frame is lost. */
  readonly framesPerSecond: number;
  /** The bytes that a client may send each second. Beyond that, the node pauses reading too. */
  readonly bytesPerSecond: number;
  /**
   * The most bytes of frames, from all clients of the node, that are partly received or wait for their entities. Beyond
   * that, the client with the most is disconnected. Make it several times `frameMaxBytes`.
   */
  readonly receivedMaxBytes: number;
  /** The most bytes that may wait for a client that reads slowly. Beyond that, the client is disconnected. */
  readonly unsentMaxBytes: number;
  /** The interval between pings. A client that stays silent for a whole interval is disconnected. */
  readonly pingMs: number;
  /** The time that the entity has to open a socket, or to store a frame. After that, the socket is closed with 1012. */
  readonly timeoutMs: number;
  /** The most sockets of the node. Further requests get the status 503. */
  readonly socketsMax: number;
}

export const defaultLimits: SocketLimits = {
  frameMaxBytes: 2 ** 20,
  framesPerSecond: 100,
  bytesPerSecond: 2 ** 20,
  receivedMaxBytes: 64 * 2 ** 20,
  unsentMaxBytes: 4 * 2 ** 20,
  pingMs: 30_000,
  timeoutMs: 30_000,
  socketsMax: 10_000,
};
