// The limits of remote messaging, and their defaults.

import { type ValueLimits, valueLimits, valueMaxBytes } from '@actor/core/internal';

/** The limits and timeouts of messaging between nodes. */
export interface RemotingLimits {
  /**
   * The maximum number of unacknowledged bytes per peer, for each kind of traffic. Beyond it, messages to that peer are
   * rejected, and streams wait.
   */
  readonly windowMaxBytes: number;
  /** The maximum number of unacknowledged frames with messages per peer. Beyond it, messages to that peer are rejected. */
  readonly windowMaxFrames: number;
  /** The maximum number of out-of-order frames that are buffered per peer. Further frames are dropped, and the peer retransmits them. */
  readonly reorderMaxFrames: number;
  /** The size at which a batch is closed, in bytes. A frame exceeds it only by its last envelope. */
  readonly batchMaxBytes: number;
  /** The maximum size of a frame, in bytes. A lower limit of the transport takes precedence. */
  readonly frameMaxBytes: number;
  /**
   * The longest time that an acknowledgement waits for an outgoing message to piggyback on, in milliseconds.
   */
  readonly ackDelayMs: number;
  /**
   * The initial retransmission timeout for an unacknowledged frame, in milliseconds. It doubles up to
   * `retransmitMaxMs`. A frame above 1 KiB is sent again only if the link loses frames, not if it is slow.
   */
  readonly retransmitMinMs: number;
  /** The longest retransmission timeout, in milliseconds. */
  readonly retransmitMaxMs: number;
  /**
   * The maximum number of open asks and streams to one peer, and separately from one peer. It can't exceed
   * 65,536.
   */
  readonly requestsMax: number;
  /** The maximum nesting depth of a received payload. */
  readonly depthMax: number;
  /** The maximum total number of values in a received payload. */
  readonly elementsMax: number;
}

/** The limits that can change while a session is open. */
export type FlowLimits = Pick<
  RemotingLimits,
  | ('windowMaxBytes' | 'windowMaxFrames' | 'reorderMaxFrames')
  | ('ackDelayMs' | 'retransmitMinMs' | 'retransmitMaxMs')
>;

export function withFlowLimits(limits: RemotingLimits, flow: FlowLimits): RemotingLimits {
  const { windowMaxBytes, windowMaxFrames, reorderMaxFrames } = flow;
  const { ackDelayMs, retransmitMinMs, retransmitMaxMs } = flow;
  return {
    ...limits,
    windowMaxBytes,
    windowMaxFrames,
    reorderMaxFrames,
    ackDelayMs,
    retransmitMinMs,
    retransmitMaxMs,
  };
}

/** The default values of {@link RemotingLimits}. */
export const defaultRemotingLimits: RemotingLimits = {
  windowMaxBytes: 8 * 1024 * 1024,
  windowMaxFrames: 1_024,
  reorderMaxFrames: 1_024,
  batchMaxBytes: 8 * 1024,
  frameMaxBytes: 64 * 1024 * 1024,
  ackDelayMs: 25,
  retransmitMinMs: 200,
  retransmitMaxMs: 5_000,
  requestsMax: 65_536,
  ...valueLimits,
};

/** Returns the limits at which encoding stops. The exact size is compared with that of a frame afterwards. */
export const withBytesMax = ({
  depthMax,
  elementsMax,
  frameMaxBytes = 0,
}: ValueLimits & Partial<RemotingLimits>): ValueLimits & { readonly bytesMax: number } => ({
  depthMax,
  elementsMax,
  bytesMax: Math.max(valueMaxBytes, frameMaxBytes),
});

/**
 * Returns how many bytes of replies may be queued for a peer before more are dropped. This is more than the send
 * window: a full window rejects messages and pauses streams, but a reply that is already computed has to be
 * queued, and it may be as large as a frame. Payloads that wait to be sent in parts count only for other large replies.
 */
export function repliesMaxBytes({ windowMaxBytes, frameMaxBytes }: RemotingLimits): number {
  return 2 * windowMaxBytes + frameMaxBytes;
}

/**
 * Returns how many bytes may be queued for an unresponsive peer before its session is reset. On top of the
 * limit for replies, it allows one more frame for the reply that crosses that limit. It also allows two send
 * windows for control envelopes, such as stream credit and error replies, which can't be dropped. Messages and stream
 * values don't count, because they have windows of their own.
 */
export function backlogMaxBytes(limits: RemotingLimits): number {
  return repliesMaxBytes(limits) + limits.frameMaxBytes + 2 * limits.windowMaxBytes;
}

/** An upper bound on the size of the frame header plus the channel header. */
const headersMaxBytes = 128;

/**
 * Returns the limits, reduced so that a full batch plus one more message fits in a frame of the transport.
 */
export function limitsForTransport(
  frameMaxBytes: number,
  overrides: Partial<RemotingLimits> = {},
): RemotingLimits {
  return limitsForPeer(frameMaxBytes - headersMaxBytes, { ...defaultRemotingLimits, ...overrides });
}

/** Returns the limits, reduced to fit the largest frame that a peer accepts. */
export function limitsForPeer(peerFrameMaxBytes: number, limits: RemotingLimits): RemotingLimits {
  const frameMaxBytes = Math.min(limits.frameMaxBytes, peerFrameMaxBytes);
  return {
    ...limits,
    frameMaxBytes,
    batchMaxBytes: Math.min(limits.batchMaxBytes, Math.floor(frameMaxBytes / 2)),
  };
}
