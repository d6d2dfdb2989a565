// Binds a client to one user. The welcome frame identifies the user, the client presents that identity in each later hello, and the gateway
// refuses the connection if `authenticate` returns another user. The check needs no state, so it also holds on a node that has just started.

import { createHash } from 'node:crypto';
import type { ActorError, User } from '@actor/core';
import { userChangedError } from '../access/authenticator.ts';
import { badFrameError, toFailure } from '../access/failures.ts';
import type { Frame } from './frame.ts';

/**
 * Returns the opaque user id that is sent to clients. It is a hash of the subject, because the subject may be
 * an internal id that the web page should not see. Clients keep the hash across deploys, so the formula must
 * never change. It is not a credential: the gateway uses it only to reject a client whose user has changed.
 */
export const hashSubjectToUserId = (subject: string): string =>
  // Hash the string as UTF-16. UTF-8 would encode all unpaired surrogates as the same bytes, so two different
  // subjects could get the same hash.
  createHash('sha256').update(`actor.v1 ${subject}`, 'utf16le').digest().toString('base64url', 0, 16);

/** Extracts the opaque user id from the end of a session id. In version 8, a hello may have that in place of `identity`. */
const identityFromSessionId = (session: unknown): string | undefined =>
  typeof session === 'string' ? /^[\w-]+\.[\w-]+\.([\w-]{22})$/.exec(session)?.[1] : undefined;

/**
 * Checks that the authenticated user is the one that the hello frame expects.
 * @throws {@link ActorError} ACTOR_UNAUTHENTICATED if it is a different user, or ACTOR_BAD_FRAME.
 */
export function requireExpectedUser(hello: Frame['fields'], version: number, user: User): void {
  const { session, identity = identityFromSessionId(session), subject } = hello;
  if (version >= 9 && typeof session === 'string' && hello['identity'] === undefined)
    throw badFrameError(
      'A hello frame that resumes a session must have the identity from its welcome frame.',
    );
  if (identity !== undefined && identity !== hashSubjectToUserId(user.subject)) throw userChangedError();
  if (subject !== undefined && subject !== user.subject) throw userChangedError();
}

/** Returns the `refused` frame for an error. It includes the reason of an authentication failure. */
export function createRefusedFrame(error: ActorError): object {
  const reason = error.code === 'ACTOR_UNAUTHENTICATED' ? error.details['reason'] : undefined;
  return { refused: 1, ...toFailure(error), ...(reason !== undefined && { details: { reason } }) };
}
