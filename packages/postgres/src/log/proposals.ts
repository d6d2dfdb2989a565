// The pending proposals of this node. Queued proposals are appended to the log as one batch. A batch with an
// unknown outcome is resent with the same id, and the database deduplicates it. A proposal resolves once it is
// applied and a commit of this node has covered it, because a failover can lose an entry that is only visible.

import { ActorError, type CapacityUsage, isActorError, type Receipt, type Runtime } from '@actor/core';
import { pause, type PendingRequest, type PendingRequests, type RequestTimeout } from '@actor/core/plugin';

import { encodeEntries, entryHeaderBytes } from './entries.ts';
import type { Batch } from './head.ts';
import type { ClusterStore } from './cluster-tables.ts';
import type { Replica } from './replica.ts';
import { stoppedError, unconfirmedError } from './request-errors.ts';

export type Committed = Extract<Receipt, { kind: 'committed' }>;

export interface ProposalsOptions {
  readonly log: string;
  readonly runtime: Runtime;
  readonly requests: PendingRequests;
  readonly tables: ClusterStore['logs'];
  readonly replica: Replica;
  readonly newId: () => string;
  readonly term: () => number;
  /** Called after this node has appended to the log. */
  readonly onGrown: (lastIndex: number) => void;
}

interface Proposal {
  readonly value: Uint8Array;
  readonly waiter: PendingRequest<Committed>;
  /** The batch in which the proposal was sent, if any. */
  batch: InFlightBatch | undefined;
}

interface InFlightBatch {
  readonly id: string;
  readonly proposals: readonly Proposal[];
  /** True if an attempt may have appended the batch. */
  mayBeAppended: boolean;
  /** The last log index that this node had applied when it first tried to append the batch. */
  sinceIndex: number;
  /** The results of the proposals, once this node has applied the batch. */
  applied?: { readonly lastIndex: number; readonly term: number; readonly results: readonly Uint8Array[] };
  /** The last index of the batch, once a commit of this node has covered it. */
  confirmedIndex?: number;
}

const proposalMaxBytes = 1_048_576;
const batchMaxBytes = 1_048_576;
const batchMaxEntries = 1_024;
const pendingMaxBytes = 67_108_864;
const pendingProposalsMax = 65_536;
const appendRetryDelayMs = 50;

export class Proposals {
  readonly #options: ProposalsOptions;
  readonly #queuedProposals = new Set<Proposal>();
  /** The batches that were sent but are not yet both applied and confirmed. */
  readonly #inFlightBatches = new Map<string, InFlightBatch>();
  #pendingBytes = 0;
  #pendingCount = 0;
  #isSending = false;
  /** The error of the last failed append. */
  #lastError: unknown;
  readonly #stopController = new AbortController();

  constructor(options: ProposalsOptions) {
    this.#options = options;
  }

  capacity(): readonly CapacityUsage[] {
    return [
      { limit: 'consensus.pendingMax', used: this.#pendingCount, max: pendingProposalsMax },
      { limit: 'consensus.pendingMaxBytes', used: this.#pendingBytes, max: pendingMaxBytes },
    ];
  }

  /**
   * Queues a proposal and resolves once it has been applied.
   * @throws {@link ActorError} like `ConsensusGroup.propose`.
   */
  async add(value: Uint8Array, timeout: RequestTimeout): Promise<Committed> {
    const bytes = value.length + entryHeaderBytes;
    if (value.length > proposalMaxBytes) throw proposalTooLargeError(value.length);
    if (this.#pendingCount >= pendingProposalsMax || this.#pendingBytes + bytes > pendingMaxBytes)
      throw new ActorError(
        'ACTOR_PROPOSAL_DROPPED',
        'Too many proposals are waiting for PostgreSQL. Retry later.',
        {
          details: { reason: 'full' },
        },
      );
    const { runtime, requests } = this.#options;
    const proposal: Proposal = {
      // Copy the value, because the caller may reuse the buffer.
      value: Uint8Array.from(value),
      batch: undefined,
      waiter: requests.open<Committed>({
        ...timeout,
        timeoutError: () => this.#timeoutError(proposal),
        onSettled: () => {
          this.#queuedProposals.delete(proposal);
          this.#pendingCount -= 1;
          this.#pendingBytes -= bytes;
        },
      }),
    };
    this.#pendingCount += 1;
    this.#pendingBytes += bytes;
    this.#queuedProposals.add(proposal);
    // Send in a microtask, so that proposals made synchronously share one batch.
    if (!this.#isSending) {
      this.#isSending = true;
      runtime.microtask(() => void this.#sendQueuedBatches());
    }
    return proposal.waiter.promise;
  }

  /** Records the results of a batch that this node has applied. */
  onBatchApplied({ id, lastIndex, term }: Batch, results: readonly Uint8Array[]): void {
    const inFlight = this.#inFlightBatches.get(id);
    if (inFlight === undefined) return;
    inFlight.applied = { lastIndex, term, results };
    this.#resolveIfConfirmed(inFlight);
  }

  #resolveIfConfirmed({ id, proposals, applied, confirmedIndex }: InFlightBatch): void {
    if (applied === undefined || applied.lastIndex !== confirmedIndex) return;
    this.#inFlightBatches.delete(id);
    const { lastIndex, term, results } = applied;
    const first = lastIndex - results.length + 1;
    for (const [at, { waiter }] of proposals.entries())
      waiter.resolve({ kind: 'committed', index: first + at, term, result: results[at] ?? new Uint8Array() });
  }

  /**
   * Called after this node has restored a snapshot. Rejects the in-flight proposals that the snapshot may
   * already include. Their outcome is unknown, because a snapshot doesn't record which batches it contains.
   */
  onSnapshotRestored(lastIndex: number): void {
    for (const { mayBeAppended, sinceIndex, proposals } of this.#inFlightBatches.values()) {
      if (!mayBeAppended || sinceIndex >= lastIndex) continue;
      const message = 'PostgreSQL may have committed the proposal while this node was lagging';
      for (const { waiter } of proposals)
        waiter.reject(unconfirmedError(message, 'unknown', this.#lastError));
    }
  }

  stop(): void {
    this.#stopController.abort();
    const all = [
      ...this.#queuedProposals,
      ...[...this.#inFlightBatches.values()].flatMap(({ proposals }) => proposals),
    ];
    for (const { waiter, batch } of all)
      waiter.reject(stoppedError(batch?.mayBeAppended === true ? 'unknown' : 'none'));
  }

  #timeoutError({ batch }: Proposal): ActorError {
    const message =
      batch?.mayBeAppended === true
        ? 'PostgreSQL did not confirm the proposal in time; it may still be applied'
        : 'PostgreSQL did not accept the proposal in time';
    return unconfirmedError(message, batch?.mayBeAppended === true ? 'unknown' : 'none', this.#lastError);
  }

  async #sendQueuedBatches(): Promise<void> {
    while (!this.#stopController.signal.aborted) {
      const proposals = this.#takeBatch();
      if (proposals.length === 0) break;
      const inFlight: InFlightBatch = {
        id: this.#options.newId(),
        proposals,
        mayBeAppended: false,
        sinceIndex: 0,
      };
      for (const proposal of proposals) proposal.batch = inFlight;
      this.#inFlightBatches.set(inFlight.id, inFlight);
      await this.#appendWithRetry(inFlight);
      this.#dropAbandonedBatches();
    }
    this.#isSending = false;
  }

  #takeBatch(): readonly Proposal[] {
    const proposals: Proposal[] = [];
    let bytes = 0;
    for (const proposal of this.#queuedProposals) {
      bytes += proposal.value.length;
      if (proposals.length === batchMaxEntries || (proposals.length > 0 && bytes > batchMaxBytes)) break;
      proposals.push(proposal);
      this.#queuedProposals.delete(proposal);
    }
    return proposals;
  }

  /** Retries until the batch is confirmed and applied, or until no caller is waiting for it. */
  async #appendWithRetry(inFlight: InFlightBatch): Promise<void> {
    const { runtime } = this.#options;
    const entries = encodeEntries(inFlight.proposals.map(({ value }) => value));
    while (this.#hasWaitingCallers(inFlight)) {
      try {
        // Don't resend an applied batch. If compaction has deleted its row, it would be appended twice.
        if (inFlight.applied === undefined) await this.#append(inFlight, entries);
        await this.#confirm(inFlight);
        if (!this.#hasWaitingCallers(inFlight)) {
          this.#lastError = undefined;
          return;
        }
      } catch (error) {
        this.#lastError = error;
        if (!isActorError(error) || !error.retryable) {
          // If an earlier attempt may have appended the batch, report an unknown outcome instead of this
          // attempt's error.
          const message = 'PostgreSQL rejected the proposal, but an earlier attempt may still be applied';
          const reported = inFlight.mayBeAppended ? unconfirmedError(message, 'unknown', error) : error;
          for (const { waiter } of inFlight.proposals) waiter.reject(reported);
          return;
        }
      }
      await pause(runtime, appendRetryDelayMs * (0.5 + runtime.random()), this.#stopController.signal);
    }
  }

  async #append(inFlight: InFlightBatch, entries: Buffer): Promise<void> {
    const { log, tables, replica, term, onGrown } = this.#options;
    const { id, proposals } = inFlight;
    const mayHaveBeenAppended = inFlight.mayBeAppended;
    const { highestSeenIndex, appliedIndex } = replica;
    if (!mayHaveBeenAppended) inFlight.sinceIndex = appliedIndex;
    inFlight.mayBeAppended = true;
    let placed: Awaited<ReturnType<ClusterStore['logs']['append']>>;
    try {
      placed = await tables.append(log, {
        id,
        entries,
        count: proposals.length,
        knownIndex: highestSeenIndex,
        appliedIndex,
        knownTerm: term(),
      });
    } catch (error) {
      if (isActorError(error) && error.outcome === 'none') inFlight.mayBeAppended = mayHaveBeenAppended;
      throw error;
    }
    // The database refuses an append if the log is paused or has changed. Catch up before retrying.
    if (placed === undefined) inFlight.mayBeAppended = mayHaveBeenAppended;
    if (placed === undefined || placed === 'taken') return replica.refresh();
    inFlight.confirmedIndex = placed.lastIndex;
    this.#resolveIfConfirmed(inFlight);
    const isApplied = replica.applyOwnBatch({ ...placed, id, entries: valuesOf(proposals) });
    onGrown(placed.lastIndex);
    if (!isApplied) await replica.refresh();
  }

  /** Confirms a batch that was read from the log although none of its appends has reported success. */
  async #confirm(inFlight: InFlightBatch): Promise<void> {
    const { log, tables } = this.#options;
    const { id, applied, proposals } = inFlight;
    if (applied === undefined || !this.#hasWaitingCallers(inFlight)) return;
    if (await tables.confirm(log, id, applied.lastIndex)) {
      inFlight.confirmedIndex = applied.lastIndex;
      return this.#resolveIfConfirmed(inFlight);
    }
    const message = 'PostgreSQL has lost or compacted the proposal before confirming it';
    for (const { waiter } of proposals) waiter.reject(unconfirmedError(message, 'unknown', this.#lastError));
  }

  #hasWaitingCallers({ id, proposals }: InFlightBatch): boolean {
    const isAwaited = proposals.some(({ waiter }) => !waiter.isSettled);
    return !this.#stopController.signal.aborted && this.#inFlightBatches.has(id) && isAwaited;
  }

  /** Drops the batches that no caller is waiting for. */
  #dropAbandonedBatches(): void {
    for (const inFlight of this.#inFlightBatches.values())
      if (!this.#hasWaitingCallers(inFlight)) this.#inFlightBatches.delete(inFlight.id);
  }
}

const valuesOf = (proposals: readonly Proposal[]): readonly Uint8Array[] =>
  proposals.map(({ value }) => value);

function proposalTooLargeError(bytes: number): ActorError {
  const message = `A proposal must be at most ${proposalMaxBytes} bytes long, but this one has ${bytes} bytes.`;
  return new ActorError('ACTOR_FRAME_TOO_LARGE', message, {
    details: { bytes, limitBytes: proposalMaxBytes },
  });
}
