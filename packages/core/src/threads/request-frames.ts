// Converts messages and errors to and from the frames that threads exchange.

import type { Envelope } from '../contract/envelope.ts';
import { toCallerError } from '../contract/caller-errors.ts';
import type { ActorRef } from '../contract/ref.ts';
import { type Cause, causesMax } from '../contract/reply.ts';
import { ActorError, isActorError } from '../errors.ts';
import type { RequestHead } from '../exchange/served-request.ts';
import type { Runtime } from '../runtime/runtime.ts';
import type { FailedFrame, MessageFrame, MessageExtras } from './frames.ts';
import { packError, type PayloadPacker, type RefData, unpack, unpackError } from './payload.ts';

type Clock = Pick<Runtime, 'monotonicMs'>;

/** Creates the frame for a message. This packs the payload, so the frame must be added to the writer next. */
export function messageFrame(
  packer: PayloadPacker,
  clock: Clock,
  id: number,
  { method, payload, sender, reply, headers }: Envelope,
  to?: RefData,
): MessageFrame {
  const { value, changes } = packer.pack(payload);
  const isTell =
    reply === undefined || reply.isTell === true || (reply.kind === 'ask' && reply.key !== undefined);
  const kind = isTell ? 'tell' : reply.kind;
  const hasNoDeadline = reply === undefined || reply.deadlineMs === Infinity;
  const leftMs = hasNoDeadline ? 0 : Math.max(1, reply.deadlineMs - clock.monotonicMs());
  const isPlain = (changes ?? sender ?? headers ?? to ?? reply?.cause) === undefined;
  if (isPlain && kind !== 'stream' && (reply === undefined || !isTell))
    return [kind, id, method.name, value, leftMs];
  const extras: MessageExtras = {
    ...(to !== undefined && { to }),
    ...(changes !== undefined && { changes }),
    ...(sender !== undefined && { sender: packer.serializeRef(sender) }),
    ...(headers !== undefined && { headers: packer.packHeaders(headers) }),
    ...(reply?.cause !== undefined && { causes: serializeCauses(reply.cause) }),
    ...(reply?.readOnlyFor !== undefined && { readOnlyFor: reply.readOnlyFor }),
    ...(reply?.kind === 'ask' && reply.key !== undefined && { key: reply.key }),
    ...(reply?.kind === 'stream' && { credit: reply.credit }),
  };
  return [kind, id, method.name, value, leftMs, extras];
}

export function toRequestHead([, id, method, , leftMs, extras]: MessageFrame, clock: Clock): RequestHead {
  const cause = extras?.causes?.reduceRight<Cause | undefined>(
    (parent, [address, run]) => ({ address, run, parent }),
    undefined,
  );
  const deadlineMs = leftMs === 0 ? Infinity : clock.monotonicMs() + leftMs;
  return { id, method, cause, readOnlyFor: extras?.readOnlyFor, deadlineMs };
}

/**
 * Creates the frame for an error. This packs a refusal's details, so the frame must be added to the writer
 * next.
 */
export function failedFrame(packer: PayloadPacker, id: number, error: ActorError): FailedFrame {
  if (error.code !== 'ACTOR_REFUSED') return ['failed', id, packError(error)];
  const { message, refusal, outcome, cause, stack } = error;
  const bare = Object.assign(new ActorError('ACTOR_REFUSED', message, { refusal, outcome, cause }), {
    stack,
  });
  const { value, changes } = packer.pack(error.details);
  return ['failed', id, packError(bare), value, changes];
}

export function decodeFailedFrame(
  [, , packed, details, changes]: FailedFrame,
  refOf: (data: RefData) => ActorRef,
): ActorError {
  const error = unpackError(packed);
  // Any other error is wrapped, because a request can only be rejected with an ActorError.
  if (!isActorError(error)) return toCallerError('another thread', '', error);
  return details === undefined ? error : Object.assign(error, { details: unpack(details, changes, refOf) });
}

/** Serializes the chain of asks, newest first. */
function serializeCauses(cause: Cause): MessageExtras['causes'] {
  const links: [string, number][] = [];
  for (
    let link: Cause | undefined = cause;
    link !== undefined && links.length < causesMax;
    link = link.parent
  )
    links.push([link.address, link.run]);
  return links;
}
