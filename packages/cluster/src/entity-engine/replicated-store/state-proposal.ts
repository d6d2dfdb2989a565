// Commits one command to the log of the replicated state store, retrying across leader changes.

import { ActorError, type ConsensusGroup, isActorError, type Outcome } from '@actor/core';
import { assert, attemptMinMs, pause, type StateLimits, type StateStoreContext } from '@actor/core/plugin';
import { decodeResult, type CommandResult } from './state-codec.ts';

export type ProposalContext = Pick<StateStoreContext, 'runtime'>;

const writeTimeoutMs = 5_000;
export const proposalRetryMs = 20;
/**
 * An upper bound for what a write carries besides its state and reminders: an index row, and the messages and items with
 * their names. It also covers an update of the queue that replaces the largest message.
 */
export const changesEntryMaxBytes: number = 2 * 1024 * 1024;

/** Returns an upper bound for the log entry of a write whose parts are each within their limit. */
export const writeEntryMaxBytes = ({ valueMaxBytes }: StateLimits): number =>
  Math.min(Number.MAX_SAFE_INTEGER, 2 * valueMaxBytes + changesEntryMaxBytes);

interface ProposalOptions {
  readonly signal?: AbortSignal | undefined;
  /** The outcome of an earlier call for the same write, if the write is being sent again in another form. */
  readonly before?: Outcome | undefined;
  /** The limit for the entry, if it may exceed that of the consensus. */
  readonly maxBytes?: number | undefined;
}

/**
 * Commits a command, with retries. Resolves to its result, and to the outcome `unknown` if an earlier attempt
 * may also have been applied. Retrying is safe, because commands are idempotent.
 */
export async function propose(
  { runtime }: ProposalContext,
  group: ConsensusGroup,
  entry: Uint8Array,
  { signal, before = 'none', maxBytes }: ProposalOptions = {},
): Promise<readonly [CommandResult, Outcome]> {
  const untilMs = runtime.monotonicMs() + writeTimeoutMs;
  let outcome = before;
  // The option costs a full validation, so only an entry that needs it has it.
  const raised = entry.length > (group.proposalMaxBytes ?? Infinity) ? { maxBytes } : undefined;
  for (let timeoutMs = writeTimeoutMs; ;) {
    try {
      const receipt = await group.propose(entry, { timeoutMs, signal, ...raised });
      assert(receipt.kind === 'committed', 'a total-order consensus returns a committed result');
      return [decodeResult(receipt.result), outcome];
    } catch (error) {
      if (!isActorError(error)) throw error;
      if (error.code === 'ACTOR_FRAME_TOO_LARGE') throw entryTooLargeError(error, outcome);
      if (error.outcome === 'unknown') outcome = 'unknown';
      const nextAttemptMs = runtime.monotonicMs() + proposalRetryMs;
      // Retry only after an unknown outcome, as when the leader or the link was lost. A proposal that was rejected
      // would just be rejected again.
      const isTransient = error.retryable && outcome === 'unknown';
      if (!isTransient || nextAttemptMs >= untilMs) throw withOutcome(error, outcome);
      await pause(runtime, proposalRetryMs, signal);
      timeoutMs = untilMs - runtime.monotonicMs();
      if (timeoutMs < attemptMinMs) throw withOutcome(error, outcome);
    }
  }
}

/** Creates the error for a command whose result is `unknown`. */
export function unsupportedCommandError(): ActorError {
  const message =
    "The nodes that store the states run a release that doesn't support this change. Upgrade all nodes.";
  return new ActorError('ACTOR_PROTOCOL_MISMATCH', message);
}

function entryTooLargeError(cause: ActorError, outcome: Outcome): ActorError {
  const message = `A state or event, with its index fields and reminders, must fit in one log entry together with the outbox messages and collection items of the same write. ${cause.message}`;
  return new ActorError('ACTOR_STORAGE_FULL', message, {
    details: { ...cause.details, isValueTooLarge: true },
    cause,
    outcome,
  });
}

/**
 * Returns the error with the outcome of all attempts combined, since an earlier attempt may have been applied
 * although the last one failed.
 */
function withOutcome(error: ActorError, outcome: Outcome): ActorError {
  if (error.outcome === outcome) return error;
  const { code, message, details } = error;
  return new ActorError(code, message, { details, cause: error, outcome });
}
