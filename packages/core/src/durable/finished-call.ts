// A message whose handler has ended, and whose outputs and reply wait until everything that the handler saw is stored.

import { toCallerError } from '../contract/caller-errors.ts';
import { type Envelope, isReliableAsk } from '../contract/envelope.ts';
import type { ReplySink } from '../contract/reply.ts';
import { ActorError, isActorError } from '../errors.ts';
import { type MessageCounts, type Outcome, outcomeOf } from '../kernel/counts.ts';
import type { Kernel } from '../kernel/kernel.ts';
import { storeDetails } from '../store-failure.ts';
import { messageOf } from '../thrown.ts';
import type { NotStored, WaitingCall } from './group-commit.ts';
import type { Transaction } from './transaction.ts';

/** How a handler has ended, as its caller and the counters see it. */
export interface CallResult {
  readonly outcome: Outcome;
  readonly value?: unknown;
  readonly error?: ActorError | undefined;
}

interface CalledEntity {
  readonly address: string;
  readonly kernel: Kernel;
}

export class FinishedCall implements WaitingCall {
  readonly #entity: CalledEntity;
  readonly #counts: MessageCounts;
  readonly #message: Envelope;
  readonly #result: CallResult;
  readonly #transaction: Transaction | undefined;

  /** @param transaction - undefined if the handler was rolled back or has not run */
  constructor(
    entity: CalledEntity,
    counts: MessageCounts,
    message: Envelope,
    result: CallResult,
    transaction: Transaction | undefined,
  ) {
    this.#entity = entity;
    this.#counts = counts;
    this.#message = message;
    this.#result = result;
    this.#transaction = transaction;
  }

  release(notStored: NotStored | undefined): void {
    const reply = this.#message.reply as ReplySink | undefined;
    const { outcome, value, error } = this.#result;
    this.#transaction?.end(notStored === undefined);
    if (notStored !== undefined) return this.#reportNotStored(reply, this.#errorFor(notStored));
    this.#counts[outcome] += 1;
    if (error !== undefined) reply?.reject(error);
    // The sender of a reliable tell only gets an acknowledgement.
    else reply?.resolve(reply.key === undefined || isReliableAsk(reply) ? value : undefined);
  }

  /** Tells the caller. A plain tell has no caller to tell, so it becomes a dead letter. */
  #reportNotStored(reply: ReplySink | undefined, error: ActorError): void {
    const { kernel, address } = this.#entity;
    const reason = error.outcome === 'none' ? 'terminated' : 'stop-timeout';
    if (reply === undefined) return kernel.discard(this.#message, address, reason, error.message);
    this.#counts[outcomeOf(error)] += 1;
    reply.reject(error);
  }

  #errorFor(notStored: NotStored): ActorError {
    const { address } = this.#entity;
    if (notStored.kind === 'skipped') return skippedError(address);
    const { error } = notStored;
    const { store, isValueTooLarge } = storeDetails(error);
    const isOfStore = store !== undefined || isActorError(error, 'ACTOR_LEASE_LOST');
    // The application's own statements and an oversized state fail the call, as an error of its handler would.
    if (isValueTooLarge === true || (this.#transaction?.hasStatements === true && !isOfStore))
      return toCallerError(address, this.#counts.name, error);
    const why = `${address} failed to store "${this.#counts.name}": ${messageOf(error)}`;
    if (!isActorError(error)) return new ActorError('ACTOR_STORAGE_IO', why, { cause: error });
    const { code, outcome, retryable } = error;
    const details = { ...error.details, ...(store && { store }) };
    return new ActorError(code, why, { details, outcome, retryable, cause: error });
  }
}

export function skippedError(actor: string): ActorError {
  const why = `${actor} did not store the call, because an earlier write failed or the entity stopped. Retry the call.`;
  return new ActorError('ACTOR_SHARD_MOVING', why, { details: { actor }, outcome: 'none' });
}
