// Tracks the proposals that this node accepted as the leader, until the outcome of each is known.
import { ActorError, type Receipt } from '@actor/core';
import type { Entry } from '../core/entry.ts';
import type { ApplyResult } from './replica.ts';

export type Committed = Extract<Receipt, { readonly kind: 'committed' }>;

export interface ProposalWaiter {
  readonly resolve: (committed: Committed) => void;
  readonly reject: (error: ActorError) => void;
}

interface PendingProposal {
  readonly term: number;
  readonly waiter: ProposalWaiter;
}

export class PendingProposals {
  readonly #proposalsByIndex = new Map<number, PendingProposal>();
  /** The term of the last applied entry. */
  #lastAppliedTerm = 0;

  get isEmpty(): boolean {
    return this.#proposalsByIndex.size === 0;
  }

  add(index: number, term: number, waiter: ProposalWaiter): void {
    // An older proposal may still be waiting at this log index. That happens if this node lost its
    // leadership, had its log truncated by the next leader, and was elected again. A third node may still
    // have the older entry and commit it, so reject that proposal with an unknown outcome.
    this.#proposalsByIndex.get(index)?.waiter.reject(leadershipLostError());
    this.#proposalsByIndex.set(index, { term, waiter });
  }

  /** Settles the proposal at the index of an entry that was just applied. */
  onApplied({ index, term }: Entry, result: ApplyResult): void {
    // Terms never decrease along the log, so pending proposals from earlier terms can no longer be committed.
    if (term !== this.#lastAppliedTerm)
      this.#rejectWhere((_, pending) => (pending.term < term ? overwrittenError() : undefined));
    this.#lastAppliedTerm = term;
    const pending = this.#proposalsByIndex.get(index);
    if (pending === undefined) return;
    this.#proposalsByIndex.delete(index);
    const { waiter } = pending;
    // If the applied entry has a different term than the proposal at its index, another leader's entry has
    // replaced the proposal. The applied entry's term may be higher or lower, so only equality is checked.
    if (pending.term !== term) waiter.reject(overwrittenError());
    else if (result === undefined) waiter.reject(sessionExpiredError());
    else waiter.resolve({ kind: 'committed', index, term, result });
  }

  /**
   * Rejects the proposals up to `index` after a snapshot restore. The snapshot doesn't show whether they were
   * applied.
   */
  onSnapshotRestored(index: number): void {
    this.#rejectWhere((at) => (at <= index ? leadershipLostError() : undefined));
  }

  /**
   * Rejects all proposals with an unknown outcome. Called when this node has not been the leader for an
   * election timeout.
   */
  onLeadershipLost(): void {
    // A follower gets here on every tick, and creating an error is slow.
    if (!this.isEmpty) this.rejectAll(leadershipLostError());
  }

  rejectAll(error: ActorError): void {
    this.#rejectWhere(() => error);
  }

  #rejectWhere(errorOf: (index: number, pending: PendingProposal) => ActorError | undefined): void {
    for (const [index, pending] of this.#proposalsByIndex) {
      const error = errorOf(index, pending);
      if (error === undefined) continue;
      this.#proposalsByIndex.delete(index);
      pending.waiter.reject(error);
    }
  }
}

function leadershipLostError(): ActorError {
  const message = 'Leadership was lost while the proposal was in flight. The proposal may still be applied.';
  return new ActorError('ACTOR_LEADERSHIP_LOST', message);
}

function overwrittenError(): ActorError {
  const message =
    'Leadership was lost and the new leader overwrote the proposal. It was not applied and is safe to retry.';
  return new ActorError('ACTOR_LEADERSHIP_LOST', message, { outcome: 'none' });
}

function sessionExpiredError(): ActorError {
  const message =
    'The session has expired, or the result of this command is no longer cached. The command may already have been applied.';
  return new ActorError('ACTOR_SESSION_EXPIRED', message);
}
