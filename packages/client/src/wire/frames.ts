// The frames between a client and a gateway. Each is a JSON object whose first key is the frame's kind. See
// docs/internals/client-protocol.md.

import type { Outcome } from '@actor/core';

/**
 * The WebSocket subprotocol that the client and the gateway use.
 * @experimental
 */
export const subprotocol = 'actor.v1';

/**
 * The version of the protocol, which is that of the release. A connection uses the lower of its two ends' versions.
 * @experimental
 */
export const protocolVersion = 9;

/**
 * The version of the previous release. A client and a gateway each refuse the other below it.
 * @experimental
 */
export const previousProtocolVersion = 8;

/**
 * The version of a client or a gateway that announces none.
 * @experimental
 */
export const unannouncedVersion = 8;

/**
 * The first frame that a client sends on a connection. To resume a session, the client sets
 * `session` to its id, and `seen` to the number of frames it has received in that session (see
 * {@link counts}).
 * @experimental
 */
export interface Hello {
  readonly hello: 1;
  /** The client's {@link protocolVersion}. */
  readonly version?: number | undefined;
  readonly token?: string | undefined;
  readonly session?: string | undefined;
  readonly seen?: number | undefined;
  /**
   * The opaque user id that the client received in an earlier welcome frame. The gateway rejects the
   * connection if it authenticates a different user.
   */
  readonly identity?: string | undefined;
  /**
   * The id (`subject`) of the user that the application expects. The gateway rejects the connection if it
   * authenticates a different user.
   */
  readonly subject?: string | undefined;
  /** The number of frames that a reconnecting client has queued. The gateway may exempt them from its rate limit. */
  readonly backlog?: number | undefined;
}

/**
 * The reason why a gateway refused to authenticate a client, which it sends in
 * `details.reason` of its `refused` frame. After `token-rejected`, the client can resume its session with
 * another token. `user-changed` means that a different user is now signed in.
 * @experimental
 */
export type RefusalReason = 'token-rejected' | 'user-changed';

/**
 * The gateway's reply to {@link Hello}. `welcome` is the session id. If it differs from the id that the
 * client sent, the old session is lost.
 * @experimental
 */
export interface Welcome {
  readonly welcome: string;
  /** The version that the connection uses. */
  readonly version?: number | undefined;
  /**
   * The number of the client's frames that the gateway has acknowledged in this session. The client resends
   * all later frames.
   */
  readonly seen: number;
  /**
   * The number of frames that the gateway had sent in this session before this connection. A resent patch doesn't
   * show that a view is current, so each watch gets another one.
   */
  readonly sent: number;
  readonly frameMaxBytes: number;
  /**
   * The size of the flow control window. The client stops sending calls while its unacknowledged frames add
   * up to this many bytes, as measured by {@link weightOf}.
   */
  readonly windowBytes: number;
  readonly beatMs: number;
  /** An opaque id of the authenticated user. */
  readonly identity: string;
}

/**
 * An error as it is sent to a client, in `error` and `refused` frames and in HTTP responses.
 * @experimental
 */
export interface Failure {
  readonly code: string;
  readonly outcome: Outcome;
  readonly retryable: boolean;
  /**
   * The error message. It is sent only for the gateway's own errors, because the messages of actor errors may
   * reveal internal addresses and causes.
   */
  readonly message?: string | undefined;
  /** The name of the refusal (an error that the protocol declares), if the actor refused the call. */
  readonly refusal?: string | undefined;
  readonly details?: unknown;
  /** True if the receiver has stored this answer to a reliable ask, so that `outcome` also covers earlier attempts. */
  readonly isStored?: boolean | undefined;
}

/**
 * Returns the kind of a frame, which is its first key.
 * @experimental
 */
export const kindOf = (frame: object): string => Object.keys(frame)[0] ?? '';

/**
 * Returns true if frames of this kind are delivered reliably: both sides count them, and the sender buffers
 * them until they are acknowledged and resends them after a reconnect. Every unknown kind is counted, so that
 * two releases agree on the count even if the newer one adds a kind.
 * @experimental
 */
export const counts = (kind: string): boolean =>
  !/^(hello|token|welcome|refused|seen|beat|news|renew|moving)$/.test(kind);

/**
 * Returns how much of a flow control window or queue a frame uses: its length plus a fixed overhead.
 * @experimental
 */
export const weightOf = (text: string): number => text.length + 512;

/**
 * The prefix of the message name in a frame that watches or reads a view. No message can have such a name, so
 * the call never runs a stream or an ask of the same name.
 * @experimental
 */
export const viewPrefix = 'view:';

/**
 * The prefix of the message name in the frame of a reliable ask.
 * @experimental
 */
export const reliablePrefix = 'reliable:';

/**
 * The WebSocket close code that ends the connection but keeps the session resumable.
 * @experimental
 */
export const cutCode = 4_000;
