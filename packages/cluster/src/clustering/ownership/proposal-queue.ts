// Passes the application's proposals to the consensus in call order, a few megabytes at a time. The consensus
// limits the total size of its pending calls. Without this queue, a burst of large values would reach that
// limit, and lease renewals would be rejected.

import { ActorError, type ProposeOptions, type Runtime } from '@actor/core';
import { onAbort } from '@actor/core/plugin';

/**
 * The maximum total size of the proposals that are in flight. A single proposal is admitted even if it is
 * larger.
 */
const admittedMaxBytes = 4 * 1_048_576;
const queuedMaxBytes = 64 * 1_048_576;
/**
 * The fixed overhead that each proposal counts against the size limits, in addition to the size of its value.
 */
const proposalOverheadBytes = 1_024;

interface QueuedProposal {
  readonly bytes: number;
  readonly start: () => void;
}

export class ProposalQueue {
  readonly #runtime: Runtime;
  readonly #isExclusive: () => boolean;
  readonly #waitingProposals = new Set<QueuedProposal>();
  #admittedBytes = 0;
  #queuedBytes = 0;

  /** @param isExclusive - While it returns true, only one proposal is admitted at a time. */
  constructor(runtime: Runtime, isExclusive: () => boolean) {
    this.#runtime = runtime;
    this.#isExclusive = isExclusive;
  }

  /**
   * Calls `propose` as soon as the earlier proposals leave enough capacity for it.
   * @throws {@link ActorError} ACTOR_PROPOSAL_DROPPED if the queue is full, or ACTOR_NO_QUORUM on timeout. If
   * the signal aborts, the call rejects with its reason.
   */
  run<T>(
    valueBytes: number,
    { timeoutMs, signal }: Pick<ProposeOptions, 'signal'> & { readonly timeoutMs: number },
    propose: () => Promise<T>,
  ): Promise<T> {
    const bytes = valueBytes + proposalOverheadBytes;
    return new Promise<T>((resolve, reject) => {
      signal?.throwIfAborted();
      if (this.#queuedBytes > 0 && this.#queuedBytes + bytes > queuedMaxBytes) throw queueFullError();
      let stopWaiting = (): void => {};
      const finish = (): void => {
        stopWaiting();
        this.#queuedBytes -= bytes;
        if (!this.#waitingProposals.delete(waiter)) this.#admittedBytes -= bytes;
        this.#admitWaiting();
      };
      const start = (): void => {
        stopWaiting();
        propose().finally(finish).then(resolve, reject);
      };
      const waiter = { bytes, start };
      this.#waitingProposals.add(waiter);
      this.#queuedBytes += bytes;
      this.#admitWaiting();
      if (!this.#waitingProposals.has(waiter)) return;
      const giveUp = (reason: Error): void => {
        finish();
        reject(reason);
      };
      const timer =
        timeoutMs === Infinity
          ? undefined
          : this.#runtime.after(timeoutMs, () => giveUp(queueTimeoutError(timeoutMs)));
      const unlisten = signal && onAbort(signal, () => giveUp(signal.reason as Error));
      stopWaiting = () => {
        timer?.cancel();
        unlisten?.();
      };
    });
  }

  #admitWaiting(): void {
    for (const waiter of this.#waitingProposals) {
      const hasCapacity = !this.#isExclusive() && this.#admittedBytes + waiter.bytes <= admittedMaxBytes;
      if (this.#admittedBytes > 0 && !hasCapacity) return;
      this.#waitingProposals.delete(waiter);
      this.#admittedBytes += waiter.bytes;
      waiter.start();
    }
  }
}

function queueFullError(): ActorError {
  const message = 'The proposal queue of this node is full (64 MiB). Wait for earlier proposals, then retry.';
  return new ActorError('ACTOR_PROPOSAL_DROPPED', message, { details: { reason: 'full' } });
}

function queueTimeoutError(timeoutMs: number): ActorError {
  const message = `The value was not proposed: earlier proposals of this node were not committed within ${timeoutMs} ms.`;
  return new ActorError('ACTOR_NO_QUORUM', message, { outcome: 'none', details: { timeoutMs } });
}
