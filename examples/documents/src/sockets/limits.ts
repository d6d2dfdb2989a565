// The limits that a node applies to each of its sockets, and that an entity applies to all of its own.

import { optionRules as rules, OptionTable, type SettledOptions } from '@actor/core/plugin';

export interface SocketLimits {
  /** The largest frame that a client may send. A larger one closes its socket with 1009. */
  readonly frameMaxBytes?: number | undefined;
  /** The frames that a client may send each second. Beyond that, the node pauses reading, and no frame is lost. */
  readonly framesPerSecond?: number | undefined;
  /** The bytes that a client may send each second. Beyond that, the node pauses reading too. */
  readonly bytesPerSecond?: number | undefined;
  /**
   * The most bytes of frames, from all clients of the node, that are partly received or wait for their entities. Beyond
   * that, the client with the most is disconnected. Make it several times `frameMaxBytes`.
   */
  readonly receivedMaxBytes?: number | undefined;
  /** The most bytes that may wait for a client that reads slowly. Beyond that, the client is disconnected. */
  readonly unsentMaxBytes?: number | undefined;
  /** The interval between pings. A client from which no byte arrives for a whole interval is disconnected. */
  readonly pingMs?: number | undefined;
  /** The time that the entity has to open a socket, or to store a frame. After that, the socket is closed with 1012. */
  readonly timeoutMs?: number | undefined;
  /** The most sockets of the node. Further requests get the status 503. */
  readonly socketsMax?: number | undefined;
}

export interface EntityLimits {
  /** The most sockets of one entity. Further sockets are closed with 1013. */
  readonly socketsMax?: number | undefined;
  /**
   * The most bytes that wait for one node. A frame that doesn't fit closes its recipients with 1013. `send` may use
   * only half, so that large replies to some sockets leave room for the broadcasts to the others.
   */
  readonly queueMaxBytes?: number | undefined;
}

export type SettledLimits = SettledOptions<SocketLimits>;

const terms = { under: 'limits', isUnsafeToIgnore: () => true };

export const socketLimitsTable = new OptionTable<SocketLimits>(
  {
    frameMaxBytes: { rule: rules.limit, default: 2 ** 20 },
    framesPerSecond: { rule: rules.positive, default: 100 },
    bytesPerSecond: { rule: rules.positive, default: 2 ** 20 },
    receivedMaxBytes: { rule: rules.limit, default: 64 * 2 ** 20 },
    unsentMaxBytes: { rule: rules.limit, default: 4 * 2 ** 20 },
    pingMs: { rule: rules.duration(1), default: 30_000 },
    timeoutMs: { rule: rules.duration(1), default: 30_000 },
    socketsMax: { rule: rules.limit, default: 10_000 },
  },
  terms,
);

export const entityLimitsTable = new OptionTable<EntityLimits>(
  {
    socketsMax: { rule: rules.limit, default: 1_000 },
    queueMaxBytes: { rule: rules.limit, default: 8 * 2 ** 20 },
  },
  terms,
);
