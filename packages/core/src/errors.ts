// Defines `ActorError` and the table of all error codes. Codes are part of the API, while messages may
// change. Each code determines whether to retry and whether the operation may have taken effect, so callers
// never need to parse a message.

import { isError } from './thrown.ts';

/** Whether a failed operation took effect. `none` means that it didn't, and `unknown` that it may have. */
export type Outcome = 'none' | 'unknown';

interface ErrorTraits {
  readonly retryable: boolean;
  readonly outcome: Outcome;
}

const permanentTraits: ErrorTraits = { retryable: false, outcome: 'none' };
const transientTraits: ErrorTraits = { retryable: true, outcome: 'none' };
const transientUnknownOutcomeTraits: ErrorTraits = { retryable: true, outcome: 'unknown' };
const permanentUnknownOutcomeTraits: ErrorTraits = { retryable: false, outcome: 'unknown' };

/** The stable code of an error. docs/reference/errors.md explains how to handle each one. */
export type ActorErrorCode =
  | 'ACTOR_CONFIG_INVALID'
  | 'ACTOR_NOT_SERIALIZABLE'
  | 'ACTOR_FRAME_TOO_LARGE'
  | 'ACTOR_NAME_TAKEN'
  | 'ACTOR_PAYLOAD_INVALID'
  | 'ACTOR_UNKNOWN_MESSAGE'
  | 'ACTOR_CALL_CYCLE'
  | 'ACTOR_REFUSED'
  | 'ACTOR_INTERCEPTED'
  | 'ACTOR_KEY_REUSED'
  | 'ACTOR_NOT_DETERMINISTIC'
  | 'ACTOR_NODE_NOT_STARTED'
  | 'ACTOR_NODE_STOPPED'
  | 'ACTOR_TERMINATED'
  | 'ACTOR_MAILBOX_FULL'
  | 'ACTOR_SEND_QUEUE_FULL'
  | 'ACTOR_STASH_FULL'
  | 'ACTOR_STREAMS_FULL'
  | 'ACTOR_TIMERS_FULL'
  | 'ACTOR_PROPOSAL_DROPPED'
  | 'ACTOR_NO_ROUTE'
  | 'ACTOR_NOT_LEADER'
  | 'ACTOR_SHARD_MOVING'
  | 'ACTOR_LOCK_TIMEOUT'
  | 'ACTOR_ASK_TIMEOUT'
  | 'ACTOR_LINK_LOST'
  | 'ACTOR_NO_QUORUM'
  | 'ACTOR_LEADERSHIP_LOST'
  | 'ACTOR_STOP_TIMEOUT'
  | 'ACTOR_THREAD_LOST'
  | 'ACTOR_SESSION_EXPIRED'
  | 'ACTOR_REPLY_EXPIRED'
  | 'ACTOR_KEY_EXPIRED'
  | 'ACTOR_REMOTE'
  | 'ACTOR_HANDLER_TIMEOUT'
  | 'ACTOR_DISCOVERY_UNAVAILABLE'
  | 'ACTOR_LEASE_LOST'
  | 'ACTOR_BIND_FAILED'
  | 'ACTOR_PROTOCOL_MISMATCH'
  | 'ACTOR_BAD_FRAME'
  | 'ACTOR_UNAUTHENTICATED'
  | 'ACTOR_FORBIDDEN'
  | 'ACTOR_STORAGE_FULL'
  | 'ACTOR_STORAGE_LOCKED'
  | 'ACTOR_STORAGE_FOREIGN'
  | 'ACTOR_STORAGE_UNAVAILABLE'
  | 'ACTOR_STORAGE_IO'
  | 'ACTOR_STORAGE_CORRUPT'
  | 'ACTOR_ASSERTION';

const traitsByCode: Readonly<Record<ActorErrorCode, ErrorTraits>> = {
  // These codes report a mistake by the caller.
  ACTOR_CONFIG_INVALID: permanentTraits,
  ACTOR_NOT_SERIALIZABLE: permanentTraits,
  ACTOR_FRAME_TOO_LARGE: permanentTraits,
  ACTOR_NAME_TAKEN: permanentTraits,
  ACTOR_PAYLOAD_INVALID: permanentTraits,
  ACTOR_UNKNOWN_MESSAGE: permanentTraits,
  ACTOR_CALL_CYCLE: permanentTraits,
  ACTOR_REFUSED: permanentTraits,
  ACTOR_INTERCEPTED: permanentTraits,
  ACTOR_KEY_REUSED: permanentTraits,
  ACTOR_NOT_DETERMINISTIC: permanentTraits,
  // These codes report that a node or an actor is not in the required lifecycle state.
  ACTOR_NODE_NOT_STARTED: permanentTraits,
  ACTOR_NODE_STOPPED: permanentTraits,
  ACTOR_TERMINATED: permanentTraits,
  // These codes report overload.
  ACTOR_MAILBOX_FULL: transientTraits,
  ACTOR_SEND_QUEUE_FULL: transientTraits,
  ACTOR_STASH_FULL: transientTraits,
  ACTOR_STREAMS_FULL: transientTraits,
  ACTOR_TIMERS_FULL: transientTraits,
  ACTOR_PROPOSAL_DROPPED: transientTraits,
  // These codes report that a message couldn't be routed.
  ACTOR_NO_ROUTE: transientTraits,
  ACTOR_NOT_LEADER: transientTraits,
  ACTOR_SHARD_MOVING: transientTraits,
  ACTOR_LOCK_TIMEOUT: transientTraits,
  // Unknown outcome: a retry is safe only if the request is idempotent.
  ACTOR_ASK_TIMEOUT: transientUnknownOutcomeTraits,
  ACTOR_LINK_LOST: transientUnknownOutcomeTraits,
  ACTOR_NO_QUORUM: transientUnknownOutcomeTraits,
  ACTOR_LEADERSHIP_LOST: transientUnknownOutcomeTraits,
  ACTOR_STOP_TIMEOUT: transientUnknownOutcomeTraits,
  ACTOR_THREAD_LOST: transientUnknownOutcomeTraits,
  ACTOR_SESSION_EXPIRED: permanentUnknownOutcomeTraits,
  ACTOR_KEY_EXPIRED: permanentUnknownOutcomeTraits,
  ACTOR_REPLY_EXPIRED: permanentUnknownOutcomeTraits,
  // These codes report a failure in the receiver.
  ACTOR_REMOTE: permanentUnknownOutcomeTraits,
  ACTOR_HANDLER_TIMEOUT: permanentUnknownOutcomeTraits,
  // These codes report a problem in the node's environment.
  ACTOR_DISCOVERY_UNAVAILABLE: transientTraits,
  ACTOR_LEASE_LOST: transientTraits,
  ACTOR_BIND_FAILED: transientTraits,
  // These codes report wire protocol and authentication errors.
  ACTOR_PROTOCOL_MISMATCH: permanentTraits,
  ACTOR_BAD_FRAME: permanentTraits,
  ACTOR_UNAUTHENTICATED: permanentTraits,
  ACTOR_FORBIDDEN: permanentTraits,
  // These codes report storage errors. After FULL, LOCKED or FOREIGN, nothing was written. UNAVAILABLE is a
  // temporary outage. After IO or CORRUPT, the store can't be used any more.
  ACTOR_STORAGE_FULL: transientTraits,
  ACTOR_STORAGE_LOCKED: transientTraits,
  ACTOR_STORAGE_FOREIGN: permanentTraits,
  ACTOR_STORAGE_UNAVAILABLE: transientUnknownOutcomeTraits,
  ACTOR_STORAGE_IO: permanentUnknownOutcomeTraits,
  ACTOR_STORAGE_CORRUPT: permanentUnknownOutcomeTraits,
  // This code reports a bug in this library.
  ACTOR_ASSERTION: permanentUnknownOutcomeTraits,
};

/** All error codes, for tools that compare them with the documentation. */
export const actorErrorCodes: readonly ActorErrorCode[] = /* @__PURE__ */ Object.keys(
  traitsByCode,
) as ActorErrorCode[];

/**
 * Returns true if the value is an error code that this version knows. Other versions may have more codes.
 * @example
 * if (isActorErrorCode(body.code)) throw new ActorError(body.code, body.message);
 */
export function isActorErrorCode(code: unknown): code is ActorErrorCode {
  return typeof code === 'string' && Object.hasOwn(traitsByCode, code);
}

// Two copies of this package can be installed side by side, so identity is a registered symbol and never `instanceof`.
const actorErrorBrand: unique symbol = Symbol.for('@actor/error');

/** Identifies the refusal behind an ACTOR_REFUSED error. */
export interface RefusalName {
  /** The name of the protocol that declares the refusal. */
  readonly protocol: string;
  readonly name: string;
  /** The address of the actor that refused. It is set when the error is returned to the caller. */
  readonly actor?: string | undefined;
}

/** The options of the {@link ActorError} constructor. */
export interface ActorErrorOptions {
  /** Plain data about the error, such as `node`, `actor` or `limitBytes`. */
  readonly details?: Readonly<Record<string, unknown>> | undefined;
  readonly cause?: unknown;
  /** Overrides the code's default outcome, for example for an ask that never left this process. */
  readonly outcome?: Outcome | undefined;
  /** Overrides the code's default for whether the same call may succeed later. */
  readonly retryable?: boolean | undefined;
  readonly refusal?: RefusalName | undefined;
}

/**
 * The class of all errors that this library throws. docs/reference/errors.md explains each code and how to
 * handle it.
 * @example
 * try {
 *   await cart.ask.total();
 * } catch (error) {
 *   if (isActorError(error) && error.retryable && error.outcome === 'none') await cart.ask.total();
 *   else throw error;
 * }
 */
export class ActorError extends Error {
  override readonly name = 'ActorError';
  readonly code: ActorErrorCode;
  /** True if the same call may succeed later. If `outcome` is `unknown`, retry only idempotent calls. */
  readonly retryable: boolean;
  readonly outcome: Outcome;
  readonly details: Readonly<Record<string, unknown>>;
  /** Identifies the refusal if the code is ACTOR_REFUSED. `details` then holds the refusal's details. */
  declare readonly refusal?: RefusalName;

  constructor(code: ActorErrorCode, message: string, options: ActorErrorOptions = {}) {
    super(message, options);
    this.code = code;
    // A newer server may send a code that this version doesn't know.
    const traits = isActorErrorCode(code) ? traitsByCode[code] : permanentUnknownOutcomeTraits;
    // Only the code and the details travel between nodes. The details of a refusal belong to the application.
    const details = code === 'ACTOR_REFUSED' ? undefined : options.details;
    const isOutage = details?.['isStoreOutage'] === true || details?.['receiverOutage'] !== undefined;
    this.retryable = isOutage || (options.retryable ?? traits.retryable);
    this.outcome = options.outcome ?? traits.outcome;
    this.details = options.details ?? {};
    if (options.refusal !== undefined) this.refusal = options.refusal;
    Object.defineProperty(this, actorErrorBrand, { value: true });
  }
}

/**
 * Returns true if the value is an `ActorError`, optionally with the given code. Unlike `instanceof`, it works
 * across copies of this package.
 * @example
 * if (isActorError(error, 'ACTOR_ASK_TIMEOUT')) console.log(error.outcome);
 */
export function isActorError<C extends ActorErrorCode>(
  value: unknown,
  code?: C,
): value is ActorError & { readonly code: C } {
  // Any value can be thrown, including one that throws when it is inspected.
  try {
    if (typeof value !== 'object' || value === null || !(actorErrorBrand in value)) return false;
    return code === undefined || ('code' in value && value.code === code);
  } catch {
    return false;
  }
}

/** Creates the error for a mistake in the application's code or configuration. */
export function configError(message: string, details?: ActorErrorOptions['details']): ActorError {
  return new ActorError('ACTOR_CONFIG_INVALID', message, { details });
}

/** Returns the `code` of a Node.js or system error, such as `ENOENT`. */
export function systemCode(error: unknown): unknown {
  try {
    return isError(error) && 'code' in error ? error.code : undefined;
  } catch {
    return undefined;
  }
}

/**
 * Asserts an internal invariant.
 * @throws {@link ActorError} ACTOR_ASSERTION if the condition is false, which always indicates a bug in this
 * library.
 */
export function assert(condition: unknown, why: string): asserts condition {
  if (!condition) throw new ActorError('ACTOR_ASSERTION', `Assertion failed: ${why}`);
}
