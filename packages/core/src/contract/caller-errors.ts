// Creates the errors that callers receive when a message to an actor fails.

import { errorHead } from '../values/error-data.ts';
import { ActorError, configError, isActorError, type Outcome } from '../errors.ts';
import type { StopReason } from './event.ts';
import type { Method } from './method.ts';
import { toCallerRefusal } from './refusal.ts';
import type { Stage } from './reply.ts';
import { declaredNameOf } from './view-frame.ts';
import { upgradeHint } from '../options/upgrade-steps.ts';
import { receiverOutageOf } from '../receiver-outage.ts';
import { storeDetails } from '../store-failure.ts';

/**
 * Converts an error that a handler threw into the error for its caller. A refusal stays a refusal, and most
 * other errors become ACTOR_REMOTE. In the same process, `cause` is the thrown value. `details.remote` is the
 * part that is sent between nodes.
 */
export function toCallerError(actor: string, method: string, error: unknown): ActorError {
  if (isActorError(error, 'ACTOR_REFUSED')) return toCallerRefusal(actor, method, error);
  const remote = errorHead(error);
  if (remote.code === 'ACTOR_CALL_CYCLE') return forwardCycleError(error as ActorError);
  const receiverOutage = receiverOutageOf(error);
  return new ActorError('ACTOR_REMOTE', `${actor} failed in "${method}": ${remote.message}`, {
    details: { actor, method, remote, ...storeDetails(error), ...(receiverOutage && { receiverOutage }) },
    cause: error,
  });
}

/**
 * Creates the deadlock error (ACTOR_CALL_CYCLE) for an earlier caller in a cycle of asks. Unlike the ask that
 * closed the cycle, this caller's ask did run a handler, which may have had effects. The outcome is therefore
 * `unknown`.
 */
function forwardCycleError(error: ActorError): ActorError {
  const { code, message, details } = error;
  return new ActorError(code, message, { details, outcome: 'unknown', cause: error });
}

export function terminatedError(actor: string, why = 'has stopped', outcome: Outcome = 'none'): ActorError {
  return new ActorError('ACTOR_TERMINATED', `${actor} ${why}.`, { details: { actor }, outcome });
}

/**
 * Creates the error for a handler that has thrown the reason of its `ctx.signal`. A caller that gave up ignores this
 * error, so it only needs to describe a stop or restart.
 */
export function handlerCancelledError(actor: string): ActorError {
  return terminatedError(
    actor,
    'cancelled the handler because the actor is stopping or restarting',
    'unknown',
  );
}

/** Creates the error for a message to an actor that has stopped, including the cause if the actor failed. */
export function stoppedError(actor: string, reason: StopReason | undefined): ActorError {
  if (reason?.kind !== 'failed') return terminatedError(actor);
  const { message } = errorHead(reason.error);
  return new ActorError('ACTOR_TERMINATED', `${actor} has stopped because it failed: ${message}`, {
    details: { actor, ...storeDetails(reason.error) },
    cause: reason.error,
  });
}

/**
 * Creates the error for a stream whose actor stops. The outcome is unknown, because the stream has run at
 * least in part.
 */
export function streamEndedError(actor: string, { kind }: StopReason): ActorError {
  if (kind === 'lease-lost') return leaseLostError(actor, 'unknown');
  if (kind !== 'moved')
    return terminatedError(actor, kind === 'restarting' ? 'restarts' : 'stops', 'unknown');
  const why = `${actor} is moving to another node. Open the stream again.`;
  return new ActorError('ACTOR_SHARD_MOVING', why, { details: { actor }, outcome: 'unknown' });
}

/**
 * Creates the error for an entity whose node has lost its lease. `outcome` says whether the handler may have
 * started.
 */
export function leaseLostError(actor: string, outcome: Outcome): ActorError {
  const why = `The node of ${actor} has lost its lease, and another node will take the entity over.`;
  return new ActorError('ACTOR_LEASE_LOST', why, { details: { actor }, outcome });
}

/** Creates the error for a request that would time out before the failed actor has restarted. */
export function timeoutBeforeRestartError(actor: string, error: unknown): ActorError {
  const remote = errorHead(error);
  return new ActorError('ACTOR_REMOTE', `${actor} failed and did not restart in time: ${remote.message}`, {
    details: { actor, remote, ...storeDetails(error) },
    cause: error,
    outcome: 'none',
  });
}

export function noSuchActorError(actor: string): ActorError {
  return new ActorError('ACTOR_NO_ROUTE', `There is no actor at ${actor}.`, { details: { actor } });
}

/**
 * The reason why a system is not connected to a cluster: it has never joined one
 * (`not-yet`), the node is rejoining (`for-now`), or the node has stopped (`for-good`).
 */
export type DetachedReason = 'not-yet' | 'for-now' | 'for-good';

const errorsByDetachedReason = {
  'not-yet': [
    'ACTOR_NODE_NOT_STARTED',
    'the node has not been started, or this system is not part of a cluster',
  ],
  'for-now': ['ACTOR_NO_ROUTE', 'the node is rejoining its cluster'],
  'for-good': ['ACTOR_NODE_STOPPED', 'the node has left its cluster or was stopped'],
} as const;

export function notConnectedError(actor: string, reason: DetachedReason): ActorError {
  const [code, why] = errorsByDetachedReason[reason];
  return new ActorError(code, `Can't reach ${actor}: ${why}.`, { details: { actor } });
}

export function unknownMessageError(actor: string, method: Method): ActorError {
  const { kind } = method;
  const name = declaredNameOf(method.name);
  const missing = name === method.name ? `${kind} handler` : 'view';
  return new ActorError('ACTOR_UNKNOWN_MESSAGE', `${actor} has no ${missing} named "${name}".`, {
    details: { actor, method: name, kind },
  });
}

/**
 * Creates the error for an ask that is shed.
 * @experimental
 */
export function overloadedError(actor: string): ActorError {
  const why = `${actor} or its node is overloaded, so the message was not handled. Retry later.`;
  return new ActorError('ACTOR_MAILBOX_FULL', why, { details: { actor, isOverloaded: true } });
}

/**
 * Returns true for an {@link overloadedError}, also from another node.
 * @experimental
 */
export const isOverloadedError = (error: unknown): boolean =>
  isActorError(error, 'ACTOR_MAILBOX_FULL') && error.details['isOverloaded'] === true;

/**
 * Creates the error with which a `durable()` handler asks for its message again later. An outbox message waits, and a
 * reliable call backs off. Like a refusal, it is no failure of the entity.
 * @experimental
 */
export const backpressureError = (why: string): ActorError =>
  new ActorError('ACTOR_MAILBOX_FULL', why, { details: { isBackpressure: true } });

export const isBackpressureError = (error: unknown): error is ActorError =>
  isActorError(error, 'ACTOR_MAILBOX_FULL') && error.details['isBackpressure'] === true;

export function mailboxFullError(actor: string, capacity: number): ActorError {
  return new ActorError(
    'ACTOR_MAILBOX_FULL',
    `The mailbox of ${actor} is full (${capacity} messages). Retry later, or raise its capacity.`,
    {
      details: { actor, capacity },
    },
  );
}

export function stashFullError(actor: string, stashMax: number): ActorError {
  return new ActorError(
    'ACTOR_STASH_FULL',
    `${actor} has already stashed ${stashMax} messages. Call ctx.unstashAll(), or raise stashMax.`,
    {
      details: { actor, stashMax },
    },
  );
}

export function timersFullError(actor: string, timersMax: number): ActorError {
  return new ActorError(
    'ACTOR_TIMERS_FULL',
    `${actor} already has ${timersMax} timers. Cancel one, or raise timersMax.`,
    {
      details: { actor, timersMax },
    },
  );
}

export function subjectStreamsFullError(actor: string, subjectStreamsMax: number): ActorError {
  const why = `${actor} already serves ${subjectStreamsMax} streams of this user. Close one, or raise subjectStreamsMax.`;
  return new ActorError('ACTOR_STREAMS_FULL', why, { details: { actor, subjectStreamsMax } });
}

export function streamsFullError(actor: string, streamsMax: number): ActorError {
  return new ActorError(
    'ACTOR_STREAMS_FULL',
    `${actor} already serves ${streamsMax} streams. Close one, or raise streamsMax.`,
    {
      details: { actor, streamsMax },
    },
  );
}

export function viewStreamsFullError(actor: string, viewStreamsMax: number): ActorError {
  const why = `${actor} already serves ${viewStreamsMax} streams of views. Close one, or raise viewStreamsMax.`;
  return new ActorError('ACTOR_STREAMS_FULL', why, { details: { actor, viewStreamsMax } });
}

/** Creates the error with which a handler fails at its deadline. The caller gets it as the cause of ACTOR_REMOTE. */
export function handlerTimeoutError(handlerTimeoutMs: number): ActorError {
  const why = `The handler did not finish within ${handlerTimeoutMs} ms. Check what it awaits, or raise handlerTimeoutMs.`;
  return new ActorError('ACTOR_HANDLER_TIMEOUT', why, { details: { handlerTimeoutMs } });
}

export function stopTimeoutError(actor: string, { name }: Method): ActorError {
  return new ActorError(
    'ACTOR_STOP_TIMEOUT',
    `${actor} was still handling "${name}" when its stop timeout expired.`,
    { details: { actor, method: name } },
  );
}

/** Creates the error for an actor whose worker thread has exited, losing all work in progress. */
export function threadLostError(actor: string, reason: Error, outcome: Outcome = 'unknown'): ActorError {
  return new ActorError('ACTOR_THREAD_LOST', `${actor} lost its worker thread: ${reason.message}.`, {
    details: { actor },
    outcome,
    cause: reason,
  });
}

export function askTimeoutError(
  actor: string,
  { name }: Method,
  waited: { readonly timeoutMs: number; readonly stage: Stage },
): ActorError {
  const { timeoutMs, stage } = waited;
  return new ActorError(
    'ACTOR_ASK_TIMEOUT',
    `${actor} did not reply to "${name}" within ${timeoutMs} ms; the request was ${stage}.`,
    {
      // A request that was still queued in this process will never run, so it is safe to retry.
      outcome: stage === 'queued' ? 'none' : 'unknown',
      details: { stage, actor, method: name, timeoutMs },
    },
  );
}

/** Creates the error for a reliable send that timed out. Its `cause` is the error of the last attempt. */
export function unacknowledgedError(
  actor: string,
  { name }: Method,
  tried: {
    readonly timeoutMs: number;
    readonly tries: number;
    readonly outcome: Outcome;
    readonly cause: unknown;
  },
): ActorError {
  const { timeoutMs, tries, outcome, cause } = tried;
  const text = `${actor} did not acknowledge "${name}" within ${timeoutMs} ms (${tries} attempts).`;
  const details = { actor, method: name, timeoutMs, tries };
  return new ActorError('ACTOR_ASK_TIMEOUT', text, { details, outcome, cause });
}

export function callCycleError(path: readonly string[], { name }: Method): ActorError {
  return new ActorError(
    'ACTOR_CALL_CYCLE',
    `The call of "${name}" would deadlock because it waits for itself: ${path.join(' → ')}. Send one of these messages without waiting for it: use ctx.outbox in an entity with a store, or a plain tell.`,
    {
      details: { cycle: path, method: name },
    },
  );
}

export function interceptedError(actor: string, { name }: Method, options?: { cause: unknown }): ActorError {
  const why = `An interceptor rejected the message "${name}" to ${actor}.`;
  return new ActorError('ACTOR_INTERCEPTED', why, { ...options, details: { actor, method: name } });
}

export function nameTakenError(path: string): ActorError {
  return new ActorError('ACTOR_NAME_TAKEN', `An actor named "${path}" already exists. Choose another name.`, {
    details: { path },
  });
}

export function invalidNameError(name: string): ActorError {
  return configError(
    `name: ${JSON.stringify(name)} is not a valid actor name. Use 1 to 256 characters, without "/", control characters or a leading "$".`,
    { path: 'name', value: name },
  );
}

export function notAChildError(path: string, actor: string): ActorError {
  return configError(`${path} can't stop ${actor}, which is not one of its children.`, {
    path: 'child',
    actor,
  });
}

/** Creates the error for a reply or stream value that fails the caller's schema. */
export function invalidReplyError(actor: string, { name }: Method, why: string): ActorError {
  const text = `The reply of ${actor} to "${name}" does not match the schema: ${why}.`;
  const details = { actor, method: name };
  return new ActorError('ACTOR_PAYLOAD_INVALID', text, { details, outcome: 'unknown' });
}

export function invalidPayloadError(actor: string, { name }: Method, why: string): ActorError {
  return new ActorError(
    'ACTOR_PAYLOAD_INVALID',
    `${actor} received an invalid payload for "${name}": ${why}`,
    {
      details: { actor, method: name, why },
    },
  );
}

export function notDurableError(actor: string, { name }: Pick<Method, 'name'>): ActorError {
  const why = `${actor} can't store its reply to "${name}". A reliable ask needs an entity that is defined with durable().`;
  return new ActorError('ACTOR_CONFIG_INVALID', why, {
    details: { actor, method: name, path: 'durable' },
  });
}

/**
 * Creates the error for a request that would change its receiver, although it has `readOnlyFor`.
 * @experimental
 */
export function mayOnlyReadError(actor: string, method: string, readOnlyFor: string): ActorError {
  const why = `${actor} rejected "${method}", because it makes a change, and a handler of ${readOnlyFor} waits for it in a call without a key, which may only read. In that handler, use ctx.outbox(), a call with a key, or ctx.afterCommit(): ${upgradeHint('handlerCalls')}.`;
  return configError(why, { actor, method, readOnlyFor });
}

export function keyReusedError(
  actor: string,
  method: string,
  use: 'other-payload' | 'other-user',
): ActorError {
  const why =
    use === 'other-payload'
      ? `${actor} has already handled "${method}" with this key and a different payload, so this call had no effect. If it repeats that request, as a provider's event may with a changed field, treat it as handled. Only a new request needs a new key.`
      : `${actor} has already handled "${method}" with this key and a different subject header. If each user makes a request of their own, put the user's id in the key. If they repeat one request, send it with one subject.`;
  return new ActorError('ACTOR_KEY_REUSED', why, { details: { actor, method } });
}

export function replyExpiredError(actor: string, method: string): ActorError {
  const why = `${actor} has already handled "${method}" with this key, and no longer stores the reply. Read its state instead.`;
  return new ActorError('ACTOR_REPLY_EXPIRED', why, { details: { actor, method } });
}
