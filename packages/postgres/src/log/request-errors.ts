// The errors of requests that the database did not answer.

import { ActorError, type Outcome } from '@actor/core';
import { isError, messageOf } from '@actor/core/plugin';

/** Creates the ACTOR_NO_QUORUM error for an operation that the database did not confirm. */
export function unconfirmedError(reason: string, outcome: Outcome, cause?: unknown): ActorError {
  const message = isError(cause) ? `${reason}: ${messageOf(cause)}` : `${reason}.`;
  return new ActorError('ACTOR_NO_QUORUM', message, { outcome, cause });
}

/** Creates the error for requests that are pending when the node stops. */
export const stoppedError = (outcome: Outcome = 'none'): ActorError =>
  new ActorError('ACTOR_NODE_STOPPED', 'The node has been stopped.', { outcome });
