// Decides what follows from the calls that a run makes to entities. A call is an outbox message with a reply.
//
// The write that sends a call also records it in the state of its step, and the write that consumes the reply adds the
// outcome to that record. A call is sent only while it has no record. A record is removed before its step ends only if
// the outcome shows that the call had no effect. So a call takes effect once, without a key that could expire.

import { ActorError, isActorErrorCode } from '@actor/core';
import type { QueuedReply } from '@actor/core/internal';
import { type Change, hasEnded, type History } from './history.ts';
import { isStrict } from './keys.ts';
import type { CallRecord, Summary } from './records.ts';
import { parseStepId } from './step-id.ts';
import { type Serialized, serializedByteLength, type ValueCodec } from './values.ts';

export interface Call {
  /** The name of the call in the history. */
  readonly name: string;
  readonly to: { readonly type: string; readonly id: string };
  readonly method: string;
  readonly payload: Serialized;
}

/** A call, and the record that is stored when it is sent. */
export interface UnsentCall {
  readonly call: Call;
  readonly record: CallRecord;
}

type CallOutcome = { readonly value: unknown } | { readonly error: ActorError };

/** The most calls that a workflow function has in flight. */
const waveCallsMax = 100;
/** The same if the run stores each reply as it arrives. They must all fit into the half of its state that the history leaves free. */
export const unqueuedCallsMax = 6;
/** The limit for the payloads of the calls in flight, so that one write can send them all. */
const wavePayloadsMaxBytes = 600_000;
/** Further replies wait in their queue while those that the function has not taken have this size. */
const storedRepliesMaxBytes = 256_000;

export const isInFlight = ({ outcome }: CallRecord): boolean => outcome === undefined;

export const hasCallInFlight = ({ waits }: History, step: string): boolean =>
  waits[step]?.calls?.some(isInFlight) === true;

/** Returns the calls in flight of the step that the summary names. */
export const findAwaitedCalls = ({ waits }: History, { state, step }: Summary): readonly CallRecord[] =>
  Object.entries(state === 'waiting' ? waits : {}).flatMap(([id, { calls = [] }]) =>
    parseStepId(id).name === step ? calls.filter(isInFlight) : [],
  );

/**
 * Returns true if the workflow function may have these calls in flight together. The previous release stores each reply
 * as it arrives, and a non-strict round can't move a refusal to a history page.
 */
export const fitsInWave = (history: History, calls: readonly Call[], isUpgraded: boolean): boolean =>
  calls.length <= (isUpgraded && isStrict(history) ? waveCallsMax : unqueuedCallsMax) &&
  calls.reduce((sum, { payload }) => sum + serializedByteLength(payload), 0) <= wavePayloadsMaxBytes;

/** Returns the size of the replies that the workflow function has not taken yet. */
export const measureStoredReplies = ({ waits }: History): number =>
  Object.entries(waits).reduce(
    (sum, [id, { calls }]) => sum + (id.startsWith('call ') ? serializedByteLength(calls?.[0]?.outcome) : 0),
    0,
  );

export const hasRoomForReply = (history: History): boolean =>
  hasEnded(history.summary) || measureStoredReplies(history) < storedRepliesMaxBytes;

/** Returns the reply without its value, or without the details of its refusal. */
export const withoutValue = ({ payload, failure }: QueuedReply): QueuedReply => ({
  payload,
  failure: { ...failure, ...(failure.reason === 'refused' ? { details: {} } : { value: undefined }) },
});

/** Returns the change that stores the outcome of a call, or undefined if the run doesn't wait for it. */
export function recordCallOutcome(
  { waits }: History,
  values: ValueCodec,
  { payload: { id }, failure }: QueuedReply,
): Change | undefined {
  for (const [step, wait] of Object.entries(waits)) {
    const at = wait.calls?.findIndex((call) => call.id === id && isInFlight(call)) ?? -1;
    if (at < 0) continue;
    const outcome = values.write(failure, 'The reply', Infinity);
    return {
      is: 'wait',
      step,
      wait: { ...wait, calls: wait.calls?.with(at, { ...wait.calls[at], id, outcome }) },
    };
  }
  return undefined;
}

/** Converts a stored outcome to the reply or the error that a plain ask would have. */
export function readCallOutcome({ to, method }: Call, outcome: string, values: ValueCodec): CallOutcome {
  const read = values.read(outcome) as QueuedReply['failure'];
  const actor = `entity://${to.type}/${to.id}`;
  if (read.reason === 'replied') return { value: read.value };
  if (read.reason === 'refused') {
    const refusal = { protocol: to.type, name: read.name, actor };
    const details = read.details as ActorError['details'];
    return {
      error: new ActorError('ACTOR_REFUSED', `${actor} refused "${method}": ${read.name}.`, {
        details,
        refusal,
      }),
    };
  }
  // A refusal that the handler got from another actor is not the receiver's answer, so it isn't final.
  const code = isActorErrorCode(read.code) && read.code !== 'ACTOR_REFUSED' ? read.code : 'ACTOR_REMOTE';
  const why = `The call "${method}" to ${actor} failed and had no effect: ${read.message}`;
  return { error: new ActorError(code, why, { outcome: 'none' }) };
}
