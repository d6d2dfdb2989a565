// Converts errors into the form that clients receive. Actor errors can contain addresses, causes and values,
// so only their code and outcome are sent. The gateway's own errors are written for clients, and are sent in full.
// Of a refusal, which is an error that a protocol declares, clients get the name and what its schema allows.

import { type Failure } from '@actor/client/wire';
import {
  detailsForClient,
  isOverloadedError,
  mayFareBetter,
  type ValueFormat,
  toWire,
} from '@actor/core/internal';
import {
  ActorError,
  type ActorErrorCode,
  type ActorErrorOptions,
  isActorError,
  type Protocol,
  type SendResult,
  storeFailureOf,
} from '@actor/core';

class PublicError extends ActorError {}

/** Creates an error whose message is safe to send to a client. */
export const publicError = (code: ActorErrorCode, message: string, options?: ActorErrorOptions): ActorError =>
  new PublicError(code, message, options);

/** Returns true if the error was written for the client: one of the gateway's public errors, or a refusal. */
export const isForClient = (error: unknown): boolean =>
  error instanceof PublicError || isActorError(error, 'ACTOR_REFUSED');

export const forbiddenError = (name: string): ActorError =>
  publicError('ACTOR_FORBIDDEN', `This user is not allowed to access "${name}" with this key.`);

export const originNotAllowedError = (): ActorError =>
  publicError(
    'ACTOR_FORBIDDEN',
    'The origin of this page is not allowed. Add it to the `origins` option of the gateway.',
  );

export const invalidPayloadError = (message: string): ActorError =>
  publicError('ACTOR_PAYLOAD_INVALID', message);

export const badFrameError = (message: string): ActorError => publicError('ACTOR_BAD_FRAME', message);

/** Creates a retryable error: the call may succeed later or on another node. */
export const unavailable = (message: string, outcome: 'none' | 'unknown' = 'none'): ActorError =>
  publicError('ACTOR_NO_ROUTE', message, { outcome });

export const shuttingDownError = (outcome?: 'none' | 'unknown'): ActorError =>
  unavailable('This node is shutting down. Retry to reach another node.', outcome);

export const tooManyHandshakesError = (): ActorError =>
  unavailable('Too many connections are waiting to be authenticated. Retry later.');

export const overBudgetError = (): ActorError =>
  publicError(
    'ACTOR_SEND_QUEUE_FULL',
    "This user's open calls use too much memory at the gateway (subjectMaxBytes). Wait for them to finish, then retry.",
    { outcome: 'none' },
  );

export const timeoutError = (outcome: 'none' | 'unknown'): ActorError =>
  publicError('ACTOR_ASK_TIMEOUT', 'The actor did not reply before the timeout.', { outcome });

/**
 * Creates the error for a fire-and-forget tell that could not be routed or did not fit into the actor's
 * mailbox.
 */
export const tellNotAcceptedError = (message: string, result: SendResult): ActorError =>
  publicError(
    result === 'no-route' ? 'ACTOR_NO_ROUTE' : 'ACTOR_MAILBOX_FULL',
    `The tell "${message}" was not accepted (${result}).`,
  );

/**
 * The error codes of a node that isn't running. They are retryable for a client, which can connect to another
 * node.
 */
const nodeDownCodes: readonly string[] = ['ACTOR_NODE_NOT_STARTED', 'ACTOR_NODE_STOPPED'];
const storageErrorCodes = { full: 'ACTOR_STORAGE_FULL', unavailable: 'ACTOR_STORAGE_UNAVAILABLE' } as const;
const opaqueFailure: Failure = { code: 'ACTOR_REMOTE', outcome: 'unknown', retryable: false };

const storedAnswers = new WeakSet<ActorError>();

/**
 * Marks a receiver's error for a reliable ask as stored, which tells the client that every attempt gets the same error.
 * A refusal is stored only if it names the actor that refused. The `to` function and the handle of a workflow
 * run create theirs on this node, and those describe the current state.
 */
export function markIfStored<E>(error: E): E {
  const isRefusal = isActorError(error, 'ACTOR_REFUSED') && error.refusal?.actor !== undefined;
  if (isRefusal || isActorError(error, 'ACTOR_KEY_REUSED')) storedAnswers.add(error);
  return error;
}

/**
 * Returns the parts of an error that may be sent to a client.
 * @param contract - The exposed protocol. Only refusals (declared errors) of this protocol are
 * sent to the client. A refusal of another protocol, which the handler did not catch, becomes a generic
 * error.
 */
export function toFailure(error: unknown, contract?: Protocol, format?: ValueFormat): Failure {
  if (!isActorError(error)) return opaqueFailure;
  const { code, outcome, message, refusal } = error;
  if (error instanceof PublicError) {
    const details = code === 'ACTOR_PROTOCOL_MISMATCH' && { details: error.details };
    return { code, outcome, retryable: error.retryable, message, ...details };
  }
  if (isOverloadedError(error)) return { code, outcome, retryable: true, details: { isOverloaded: true } };
  const stored = storedAnswers.has(error) && { isStored: true };
  if (code !== 'ACTOR_REFUSED') {
    const retryable = mayFareBetter(error, { uid: undefined }) || nodeDownCodes.includes(code);
    // If the handler failed because of the store, the storage error is in `cause`, which is never sent to
    // clients. Send the matching storage error code instead, so that the client still learns the reason.
    const store = code === 'ACTOR_REMOTE' ? storeFailureOf(error) : undefined;
    return { code: store === undefined ? code : storageErrorCodes[store], outcome, retryable, ...stored };
  }
  if (refusal === undefined || refusal.protocol !== contract?.name) return opaqueFailure;
  const failure = { code, outcome, retryable: false, refusal: refusal.name, ...stored };
  const details = detailsForClient(contract, refusal.name, error.details);
  if (details === undefined && Object.keys(error.details).length > 0) {
    const why = `The details of the refusal "${refusal.name}" were not sent, because it has no schema that accepts them.`;
    return { ...failure, details: {}, message: why };
  }
  try {
    return { ...failure, details: toWire(details ?? {}, format) };
  } catch {
    return { ...failure, message: `The details of the refusal "${refusal.name}" can't be sent to a client.` };
  }
}
