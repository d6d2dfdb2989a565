// What a client learns of an error. Errors of actors name addresses, causes and values, so only their code and outcome go out. The gateway's own
// errors are written for the client, and refusals are part of the contract.

import { type Failure, type Tag, toWire } from '@actor/client/wire';
import {
  ActorError,
  type ActorErrorCode,
  type ActorErrorOptions,
  isActorError,
  type SendResult,
  storeFailureOf,
} from '@actor/core';
import { mayFareBetter } from '@actor/core/plugin';

class PublicError extends ActorError {}

/** An error whose message the client may read. */
export const publicError = (code: ActorErrorCode, message: string, options?: ActorErrorOptions): ActorError =>
  new PublicError(code, message, options);

export const forbidden = (name: string): ActorError =>
  publicError('ACTOR_FORBIDDEN', `This user may not use "${name}" with this key.`);

export const foreignOrigin = (): ActorError =>
  publicError('ACTOR_FORBIDDEN', 'The origin of this page is not listed in `origins` of the gateway.');

export const invalid = (why: string): ActorError => publicError('ACTOR_PAYLOAD_INVALID', why);

export const unauthenticated = (why: string): ActorError => publicError('ACTOR_UNAUTHENTICATED', why);

export const badFrame = (why: string): ActorError => publicError('ACTOR_BAD_FRAME', why);

/** Another node, or a later try, will do. */
export const unavailable = (why: string, outcome: 'none' | 'unknown' = 'none'): ActorError =>
  publicError('ACTOR_NO_ROUTE', why, { outcome });

export const stopping = (outcome?: 'none' | 'unknown'): ActorError =>
  unavailable('This node is about to stop.', outcome);

export const tooManyHandshakes = (): ActorError =>
  unavailable('Too many connections wait to be authenticated.');

export const overBudget = (): ActorError =>
  publicError(
    'ACTOR_SEND_QUEUE_FULL',
    'The open calls of this user take too much memory at the gateway (subjectMaxBytes). Wait for them to finish, then retry.',
    { outcome: 'none' },
  );

export const timedOut = (outcome: 'none' | 'unknown'): ActorError =>
  publicError('ACTOR_ASK_TIMEOUT', 'The actor has not answered in time.', { outcome });

/** Of a plain tell. */
export const notTaken = (message: string, result: SendResult): ActorError =>
  publicError(
    result === 'no-route' ? 'ACTOR_NO_ROUTE' : 'ACTOR_MAILBOX_FULL',
    `The tell "${message}" was not taken: ${result}.`,
  );

/** A node that serves nothing is no reason for a client to give up. */
const ofThisNode: readonly string[] = ['ACTOR_NODE_NOT_STARTED', 'ACTOR_NODE_STOPPED'];
const storeCodes = { full: 'ACTOR_STORAGE_FULL', unavailable: 'ACTOR_STORAGE_UNAVAILABLE' } as const;
const unexplained: Failure = { code: 'ACTOR_REMOTE', outcome: 'unknown', retryable: false };

/** @param contract - the name of the exposed protocol: a refusal of another one, which a handler has let pass, stays inside */
export function failureOf(error: unknown, contract?: string, tag?: Tag): Failure {
  if (!isActorError(error)) return unexplained;
  const { code, outcome, message, refusal } = error;
  if (error instanceof PublicError) return { code, outcome, retryable: error.retryable, message };
  if (code !== 'ACTOR_REFUSED') {
    const retryable = mayFareBetter(error, { uid: undefined }) || ofThisNode.includes(code);
    // A client gets no cause, so the code has to name the store.
    const store = code === 'ACTOR_REMOTE' ? storeFailureOf(error) : undefined;
    return { code: store === undefined ? code : storeCodes[store], outcome, retryable };
  }
  if (refusal === undefined || refusal.protocol !== contract) return unexplained;
  const told = { code, outcome, retryable: false, refusal: refusal.name };
  try {
    return { ...told, details: toWire(error.details, tag) };
  } catch {
    return { ...told, message: `The details of the refusal "${refusal.name}" can't be sent to a client.` };
  }
}
