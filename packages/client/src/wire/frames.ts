// The frames between a client and a gateway: JSON texts whose first key names them. docs/reference/client-protocol.md says what each means.

import type { Outcome } from '@actor/core';

/** @experimental */
export const subprotocol = 'actor.v1';

/**
 * The first frame of a connection. With `session` it resumes one, of which the client has got `seen` counted frames.
 * @experimental
 */
export interface Hello {
  readonly hello: 1;
  readonly token?: string | undefined;
  readonly session?: string | undefined;
  readonly seen?: number | undefined;
  /** The `identity` of the first welcome that had one. The gateway refuses any other user. */
  readonly identity?: string | undefined;
  /** The subject that the application expects. The gateway refuses any other user. */
  readonly subject?: string | undefined;
}

/**
 * The `details.reason` of a `refused` frame with the code ACTOR_UNAUTHENTICATED. After `token-rejected`, the session can be resumed with
 * another token.
 * @experimental
 */
export type RefusalReason = 'token-rejected' | 'user-changed';

/**
 * The answer to {@link Hello}. `welcome` is the id of the session: where it is another one than the client named, that one is lost.
 * @experimental
 */
export interface Welcome {
  readonly welcome: string;
  /** The client sends its counted frames again from this one on. */
  readonly seen: number;
  readonly frameMaxBytes: number;
  /** The client sends a counted frame only while those that are not yet `seen` weigh less. */
  readonly windowBytes: number;
  readonly beatMs: number;
  /** An opaque id of the user. Older gateways send none, and don't check the one in a hello. */
  readonly identity?: string | undefined;
}

/**
 * What a client learns of an error, in the frames `error` and `refused`, and over HTTP.
 * @experimental
 */
export interface Failure {
  readonly code: string;
  readonly outcome: Outcome;
  readonly retryable: boolean;
  /** Only of errors that the gateway makes itself: those of actors name addresses and causes. */
  readonly message?: string | undefined;
  /** The name of a refusal. */
  readonly refusal?: string | undefined;
  readonly details?: unknown;
}

/** @experimental */
export const kindOf = (frame: object): string => Object.keys(frame)[0] ?? '';

/**
 * Whether a frame is counted, kept until it is `seen`, and sent again after a cut. The list of the others is closed, so that two versions
 * count alike, whatever frames the newer one adds.
 * @experimental
 */
export const counts = (kind: string): boolean =>
  !/^(hello|token|welcome|refused|seen|beat|news|renew|moving)$/.test(kind);

/**
 * What a frame takes of a window or a queue. Small frames cost more than their text.
 * @experimental
 */
export const weightOf = (text: string): number => text.length + 512;

/**
 * The close code by which a side ends the connection, and keeps the session.
 * @experimental
 */
export const cutCode = 4_000;
