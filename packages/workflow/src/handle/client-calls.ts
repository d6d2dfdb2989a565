// Translates the calls that a gateway has accepted from a client into requests to a run. Only the messages of
// `runProtocol` are translated, so a client can't reach the engine's own messages. The user always comes from the
// `subject` header, which the gateway sets.

import {
  ActorError,
  type ActorRef,
  isActorError,
  type Protocol,
  type Runtime,
  type SendResult,
  withHeaders,
} from '@actor/core';
import {
  declaredNameOf,
  Envelope,
  mustNotParseAgain,
  Method,
  payloadFingerprintOf,
  type ReplySink,
  sendEnvelope,
  withDelivery,
  withoutPayloadFingerprint,
} from '@actor/core/internal';
import { pause } from '@actor/core/plugin';
import { FinalError } from '../contract/final-error.ts';
import { type CallIdentity, type RunRef, type SendRequest, type ViewParams } from './messages.ts';
import { RunCall } from './run-call.ts';
import type { SendOptions } from '../contract/run-handle.ts';
import { RemoteRunHandle } from './run-handle.ts';
import type { RunRefusals } from './run-protocol.ts';
import { newToken } from './token.ts';
import { WorkflowError } from '../contract/workflow-error.ts';

export interface ClientCallTarget {
  readonly id: string;
  readonly ref: RunRef;
  readonly runtime: Runtime;
  /** The workflow's own protocol. */
  readonly protocol: Protocol;
  /** The messages that clients can send, with the schemas that the run applies. */
  readonly clientProtocol: Protocol;
}

/**
 * How long a message waits for its run to be started. A client may send both without waiting in between, and the
 * message can overtake a start that has to be retried.
 */
const startWaitMs = 2_000;
const startRecheckMs = 250;

/** How long an attempt can still arrive after its call's timeout, from a device that slept or a gateway that stalled. */
const lateAttemptMaxMs = 180_000;

const codesWithoutEffect = ['WORKFLOW_ID_TAKEN', 'WORKFLOW_NOT_STARTED', 'WORKFLOW_TOO_LARGE'];
const sendAsTell = new Method('workflow-send', 'tell');

export const createClientRef = (target: ClientCallTarget): ActorRef =>
  withDelivery(target.ref, target.clientProtocol, (envelope) => deliver(target, envelope));

function deliver(target: ClientCallTarget, envelope: Envelope): SendResult {
  const { ref, runtime, clientProtocol } = target;
  const { method, payload, reply, headers } = envelope;
  const name = declaredNameOf(method.name);
  const known = clientProtocol.methods.get(name);
  const subject = headers?.['subject'];
  if (known?.view !== undefined) {
    const renamed = new Method(`workflow-view${method.name.slice(name.length)}`, method.kind);
    const params: ViewParams = { isForClient: true, withStored: true };
    return sendEnvelope(ref, new Envelope(renamed, params, undefined, reply, headers));
  }
  if (known?.kind !== method.kind || subject === undefined || reply?.kind === 'stream') {
    // Not ACTOR_UNKNOWN_MESSAGE, after which a watch would wait for a deploy.
    const why = `Clients can't send "${name}" to a run of "${clientProtocol.name}". Expose runProtocol() of that workflow.`;
    reply?.reject(new ActorError('ACTOR_CONFIG_INVALID', why, { details: { path: 'messages' } }));
    return 'no-route';
  }
  if (reply !== undefined) {
    answer(target, envelope, reply, subject);
    return 'accepted';
  }
  // A plain tell is sent once. No limit of the gateway counts it after this, so retries could pile up.
  const isChecked = mustNotParseAgain(method);
  const request: SendRequest = { name, payload, subject, isChecked, key: newToken(runtime) };
  return sendEnvelope(ref, new Envelope(sendAsTell, request, undefined, undefined, headers));
}

function answer(target: ClientCallTarget, envelope: Envelope, reply: ReplySink, subject: string): void {
  const controller = new AbortController();
  const abort = (reason: unknown): void => controller.abort(reason);
  reply.onAbort = abort;
  reply.stage = 'started';
  const timeoutMs = Math.max(1, reply.deadlineMs - target.runtime.monotonicMs());
  const runCall = new RunCall(target.runtime, identify(target, envelope.method, reply, timeoutMs));
  call(target, envelope, runCall, { subject, timeoutMs, signal: controller.signal }).then(
    (value) => reply.resolve(value),
    (error: unknown) => reply.reject(toClientError(envelope.method, error, runCall.mayHaveRun)),
  );
}

/** Returns the identity of the client's whole call, of which the gateway sees only one attempt. */
function identify(
  { runtime, protocol }: ClientCallTarget,
  { name }: Method,
  { askId, key: given = askId, generatedKey }: ReplySink,
  timeoutMs: number,
): CallIdentity {
  if (given === undefined) return { retryMs: timeoutMs };
  // A start's key keeps its payload fingerprint, because a run doesn't compare the input of a start whose key it knows.
  const key = name !== 'run' && protocol.methods.has(name) ? withoutPayloadFingerprint(given) : given;
  // A key that the user has chosen can be repeated at any time.
  const { timeoutMs: totalMs = Infinity, firstSentMs } = generatedKey ?? {};
  const ageMs = firstSentMs === undefined ? undefined : Math.max(0, runtime.wallMs() - firstSentMs);
  return { key, retryMs: totalMs + lateAttemptMaxMs, ageMs };
}

async function call(
  { id, ref, runtime, protocol }: ClientCallTarget,
  { method, payload, reply, headers = {} }: Envelope,
  runCall: RunCall,
  { subject, ...deadline }: SendOptions,
): Promise<unknown> {
  const { name, kind } = method;
  const own = protocol.methods.get(name);
  const handle = new RemoteRunHandle(id, withHeaders(ref, headers), protocol, runtime, {
    call: runCall,
    isReliable: reply?.kind === 'ask' && (reply.key ?? reply.askId) !== undefined,
    digest: payloadFingerprintOf(reply),
    isPayloadParsed: mustNotParseAgain(method),
    isReplyParsedLater: own?.reply === method.reply,
  });
  if (name === 'run') return handle.run(payload, { subject, ...deadline });
  if (own === undefined) {
    if (name === 'start') return { started: (await handle.start(payload, { subject, ...deadline })).started };
    if (name === 'cancel') await handle.cancel(`the user ${JSON.stringify(subject)} cancelled it`, deadline);
    else await handle.retry(deadline);
    return undefined;
  }
  const send = handle[kind === 'tell' ? 'tell' : 'ask'][name];
  for (let waitedMs = 0; ; waitedMs += startRecheckMs) {
    try {
      return await send?.(payload, { subject, ...deadline });
    } catch (error) {
      const isEarly = error instanceof WorkflowError && error.code === 'WORKFLOW_NOT_STARTED';
      if (!isEarly || waitedMs >= startWaitMs) throw error;
    }
    await pause(runtime, startRecheckMs, deadline.signal);
  }
}

/** Converts a `WorkflowError` to a refusal without its message, which may quote the error of a step. */
function toClientError({ protocol }: Method, error: unknown, mayHaveRun: boolean): ActorError {
  if (error instanceof WorkflowError)
    return new ActorError('ACTOR_REFUSED', `The run refused the request: ${error.code}.`, {
      refusal: { protocol, name: error.code },
      details: error.code === 'WORKFLOW_CANCELLED' ? describeFailure(protocol, error.cause) : {},
      outcome: codesWithoutEffect.includes(error.code) ? 'none' : 'unknown',
    });
  // The last request may have had no effect although an earlier one had, such as the start before a wait for the result.
  if (isActorError(error) && error.outcome === 'none' && mayHaveRun)
    return new ActorError(error.code, error.message, {
      details: error.details,
      outcome: 'unknown',
      cause: error,
    });
  if (error instanceof ActorError) return error;
  return new ActorError('ACTOR_REMOTE', 'The call to the run failed.', { cause: error, outcome: 'unknown' });
}

/**
 * Returns the part of a final failure that the application has written for its callers. The code of any other
 * error, such as that of a database driver, is internal.
 */
function describeFailure(protocol: string, failure: unknown): RunRefusals['WORKFLOW_CANCELLED'] {
  if (failure instanceof FinalError) return typeof failure.code === 'string' ? { code: failure.code } : {};
  if (!isActorError(failure, 'ACTOR_REFUSED') || failure.refusal === undefined) return {};
  const { refusal, details } = failure;
  return { refusal: refusal.name, ...(refusal.protocol === protocol && { details }) };
}
