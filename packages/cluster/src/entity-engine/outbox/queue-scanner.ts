// Scans the queue of one store for receivers that have messages, and notifies them. This recovers from lost
// notifications, and finds the messages that were inserted from outside the cluster. If several nodes share a
// store, each scans a part of the queue, in proportion to the number of shards that it owns.

import { type DueWork, timeSkippings } from '@actor/core/internal';
import { pause, queueCountMax, type QueueHead, type QueueHeadsOptions } from '@actor/core/plugin';
import type { QueueStore } from '../persistence/store-adapter.ts';
import { CleanupRunner } from '../collections/cleanup-runner.ts';
import { isCleanupDue } from '../collections/item-cleanup.ts';
import { deadLetterReceiver } from './message-codec.ts';
import { isProbe } from './probe-cleanup.ts';
import { isNonEntityKey, parseEntityKey } from '../persistence/entity-key.ts';
import { pageMaxBytes } from './queue-page.ts';
import { outageDelayMaxMs } from './retry-policy.ts';
import { resendStrandedReplies } from './stranded-replies.ts';
import type { RetentionClock } from '../deduplication/retention-clock.ts';
import type { EngineContext } from '../context/engine-context.ts';

export interface QueueScannerOptions extends EngineContext {
  readonly store: QueueStore;
  readonly signal: AbortSignal;
  readonly clock: RetentionClock;
  readonly share: () => ScanShare;
  /** Notifies a receiver. Returns false if no node owns it. */
  readonly notify: (receiver: string) => boolean;
  /** Returns a string that changes with the receiver's owner. */
  readonly ownerOf: (receiver: string) => string;
  /** Removes the leftovers of an interrupted check of a store wrapper. */
  readonly removeProbe: (receiver: string) => Promise<void>;
}

/** The waiting messages for one entity type, in the part of a queue that one node scans. */
interface Backlog {
  count: number;
  /** When the oldest message was sent, in milliseconds since the Unix epoch. */
  oldestSentMs: number;
  /** The number of these messages whose receiver has no owner. */
  unroutable: number;
  /**
   * An example of a stalled receiver. A node owns this entity, but the entity's oldest message has been due
   * for `stalledAfterMs` and is still unhandled.
   */
  stalledReceiver?: string;
  /** An example of a receiver that handles its messages, but only after they have waited for `stalledAfterMs`. */
  laggingReceiver?: string;
}

/** The result of one complete scan. */
export interface ScanSummary {
  readonly backlogs: Map<string, Backlog>;
  deadLetters: number;
  oldestDeadLetterId?: string;
}

/** What the previous scans saw of a receiver. */
interface ReceiverScanState {
  /** Changes whenever the receiver's queue or its owner does. */
  readonly fingerprint: string;
  /** The number of scans for which the fingerprint has not changed. */
  readonly unchangedScans: number;
  /**
   * The id of the receiver's oldest message, and the monotonic time at which a scan first found it due or nearly due.
   * Undefined during a longer backoff.
   */
  readonly due: { readonly id: string; readonly sinceMs: number } | undefined;
}

/** How long a message may stay unhandled before the node reports a health warning. */
export const stalledAfterMs = 60_000;
const scanPauseMinMs = 2_000;
const scanPauseMaxMs = 20_000;
/** The pause after a slow scan, as a multiple of the time for which it has waited for the store. */
const scanPauseFactor = 4;
const queueHeadsPerPage = 500;
/** Most scans stop counting a receiver's messages here, which costs a store about as much as finding the receiver. */
const quickCountMax = 100;
/** The interval between the scans that count longer queues too. Only metrics and inspections need those counts. */
const fullCountIntervalMs = 60_000;
/** The pause between two pages, which limits the rate of notifications and so of activations. */
const pagePauseMs = 100;
/**
 * The maximum number of scans between two notifications of a receiver. While the receiver's queue doesn't
 * change, the interval doubles up to this limit.
 */
const scansBetweenNotificationsMax = 16;
/** The number of scans after which the message of a wrapper check counts as abandoned. */
const abandonedProbeScans = 10;
const trackedReceiversMax = 100_000;
const positionPrefixRange = 2 ** 32;
/**
 * The maximum number of ranges in a scan, each of which costs the store a lookup. Only a type with over 2,000 shards
 * can exceed it.
 */
const rangesMax = 1_000;

export class QueueScanner {
  readonly #options: QueueScannerOptions;
  #scanStatesByReceiver = new Map<string, ReceiverScanState>();
  /** The last dead letter that was checked, and the state of the list when no further one was found. */
  #deadLetterCheck: { readonly after?: number | undefined; readonly finishedAt?: string } = {};
  readonly #cleanups: CleanupRunner;
  /** How long each of the last two complete scans has waited for the store. */
  #storeWaitsMs: readonly [number, number] = [0, 0];
  /** The monotonic time of the last scan that counted in full, and its counts above `quickCountMax`. */
  #fullCounts = { atMs: -Infinity, byReceiver: new Map<string, number>() };
  /** The result of the last complete scan. */
  summary: ScanSummary = { backlogs: new Map(), deadLetters: 0 };

  constructor(options: QueueScannerOptions) {
    this.#options = options;
    this.#cleanups = new CleanupRunner(options);
  }

  /** Makes the next scan treat all messages as new, because the store may have gone back to an earlier queue. */
  forget(): void {
    this.#scanStatesByReceiver.clear();
    this.#deadLetterCheck = {};
    this.#fullCounts.atMs = -Infinity;
  }

  /** Scans until the signal aborts. */
  async run(): Promise<void> {
    const { runtime, logger, signal } = this.#options;
    timeSkippings.get(runtime)?.sources.add(this);
    while (!signal.aborted) {
      try {
        // Use the faster of the last two scans, so that a single slow one, as during a failover, doesn't delay the
        // next.
        const pauseMs = scanPauseFactor * Math.min(...this.#storeWaitsMs);
        await pause(runtime, Math.min(scanPauseMaxMs, Math.max(scanPauseMinMs, pauseMs)), signal);
        await this.#scan();
      } catch (error) {
        if (!signal.aborted) logger.debug({ err: error }, 'failed to scan the queue of a store');
      }
    }
    timeSkippings.get(runtime)?.sources.delete(this);
  }

  /** Resolves with the oldest message of each entity, and the retries behind it. A test uses them to skip time. */
  async listDueWork(): Promise<readonly DueWork[]> {
    const [{ queue }, work] = [this.#options.store, [] as DueWork[]];
    for (let after: string | undefined = ''; after !== undefined;) {
      const heads = await queue.heads(after, queueHeadsPerPage, { countMax: 1 });
      for (const head of heads.filter(({ receiver }) => !isNonEntityKey(receiver))) {
        const page = { limit: quickCountMax, maxBytes: pageMaxBytes };
        const retries = head.dueMs > 0 ? await queue.read(head.receiver, page) : [];
        const nameOf = (id: string): string => `the outbox message ${id} for ${head.receiver}`;
        if (retries[0]?.id !== head.id) work.push({ name: nameOf(head.id), dueMs: head.dueMs });
        // A message that was postponed without an attempt waits for the end of an outage.
        for (const { id, dueMs, attempts } of retries)
          if (dueMs > 0) work.push({ name: nameOf(id), dueMs, kind: attempts === 0 ? 'poll' : undefined });
      }
      after = heads[queueHeadsPerPage - 1]?.position;
    }
    return work;
  }

  async #scan(): Promise<void> {
    const { store, runtime, signal } = this.#options;
    const share = this.#options.share();
    const summary: ScanSummary = { backlogs: new Map(), deadLetters: 0 };
    const sightings = new Map<string, ReceiverScanState>();
    const isFullCount = runtime.monotonicMs() - this.#fullCounts.atMs >= fullCountIntervalMs;
    if (isFullCount) this.#fullCounts = { atMs: runtime.monotonicMs(), byReceiver: new Map() };
    const countMax = isFullCount ? queueCountMax : quickCountMax;
    const ranges = rangesOfScanShare(share);
    let deadLetters: QueueHead | undefined;
    let storeWaitMs = 0;
    for (let after = nextCursorInScanShare('', share); after !== undefined;) {
      const startMs = runtime.monotonicMs();
      const heads = await store.queue.heads(after, queueHeadsPerPage, { countMax, ranges });
      storeWaitMs += runtime.monotonicMs() - startMs;
      signal.throwIfAborted();
      for (const head of heads) {
        if (!share.isMine(scanPartOfPosition(head.position, share))) continue;
        if (head.receiver === deadLetterReceiver) deadLetters = head;
        this.#processQueueHead(head, this.#bestCountOf(head, countMax), summary, sightings);
      }
      const last = heads.length < queueHeadsPerPage ? undefined : heads.at(-1);
      after = last && nextCursorInScanShare(last.position, share);
      if (after !== undefined) await pause(runtime, pagePauseMs, signal);
    }
    this.#scanStatesByReceiver = sightings;
    this.#storeWaitsMs = [this.#storeWaitsMs[1], storeWaitMs];
    this.summary = summary;
    if (deadLetters !== undefined) await this.#checkDeadLetters(deadLetters);
  }

  /** Returns the count of a head, or the last full count if the store has stopped counting early. */
  #bestCountOf({ receiver, count, newestSequence }: QueueHead, countMax: number): number {
    const { byReceiver } = this.#fullCounts;
    if (newestSequence === undefined) return count;
    if (count === countMax && countMax === quickCountMax) return byReceiver.get(receiver) ?? count;
    if (count > quickCountMax && byReceiver.size < trackedReceiversMax) byReceiver.set(receiver, count);
    else byReceiver.delete(receiver);
    return count;
  }

  /** Checks one page of the dead letters that this node has not seen yet. */
  async #checkDeadLetters(head: QueueHead): Promise<void> {
    const { store, runtime, gate } = this.#options;
    const fingerprint = fingerprintOf(head);
    const { after, finishedAt } = this.#deadLetterCheck;
    if (fingerprint === finishedAt || !gate.isOpen) return;
    const last = await resendStrandedReplies(store.queue, after, runtime);
    this.#deadLetterCheck = last === undefined ? { after, finishedAt: fingerprint } : { after: last };
  }

  #processQueueHead(
    head: QueueHead,
    count: number,
    summary: ScanSummary,
    sightings: Map<string, ReceiverScanState>,
  ): void {
    const { receiver, id, dueMs, sentMs } = head;
    if (receiver === deadLetterReceiver) [summary.deadLetters, summary.oldestDeadLetterId] = [count, id];
    else if (isCleanupDue(receiver, this.#options.clock.earliestMs())) this.#cleanups.add(receiver);
    else if (isProbe(receiver)) this.#visitProbe(receiver, sightings);
    if (isNonEntityKey(receiver)) return;
    const { runtime, gate } = this.#options;
    const isDue = dueMs <= runtime.wallMs();
    const fingerprint = `${fingerprintOf(head)} ${dueMs} ${isDue} ${this.#options.ownerOf(receiver)}`;
    const before = this.#scanStatesByReceiver.get(receiver);
    const sinceMs = before?.due?.id === id ? before.due.sinceMs : runtime.monotonicMs();
    // Count a message that is due soon as due. During an outage it is postponed briefly again and again, and must
    // still be reported as stalled. The backoff of a failing handler soon exceeds this margin.
    const due = dueMs <= runtime.wallMs() + outageDelayMaxMs ? { id, sinceMs } : undefined;
    const unchangedScans = before?.fingerprint === fingerprint ? before.unchangedScans + 1 : 0;
    const isPowerOfTwo = (unchangedScans & (unchangedScans - 1)) === 0;
    const isOwned =
      !gate.isOpen ||
      !(isPowerOfTwo || unchangedScans % scansBetweenNotificationsMax === 0) ||
      this.#options.notify(receiver);
    // Don't remember a receiver that no node owns. The next scan then treats it as new, and tries to notify
    // it without a backoff. The same applies during a pause, whose duration must not count as a stall.
    if (isOwned && gate.isOpen && sightings.size < trackedReceiversMax)
      sightings.set(receiver, { fingerprint, unchangedScans, due });
    const { type } = parseEntityKey(receiver);
    const backlog = summary.backlogs.get(type) ?? { count: 0, oldestSentMs: sentMs, unroutable: 0 };
    backlog.count += count;
    backlog.oldestSentMs = Math.min(backlog.oldestSentMs, sentMs);
    if (!isOwned) backlog.unroutable += count;
    else if (due !== undefined && runtime.monotonicMs() - sinceMs > stalledAfterMs)
      backlog.stalledReceiver ??= receiver;
    else if ((before?.due?.id ?? id) !== id && dueMs === 0 && runtime.wallMs() - sentMs > stalledAfterMs)
      backlog.laggingReceiver ??= receiver;
    summary.backlogs.set(type, backlog);
  }

  #visitProbe(receiver: string, sightings: Map<string, ReceiverScanState>): void {
    const { removeProbe, logger } = this.#options;
    const unchangedScans = (this.#scanStatesByReceiver.get(receiver)?.unchangedScans ?? 0) + 1;
    if (unchangedScans < abandonedProbeScans)
      sightings.set(receiver, { fingerprint: '', unchangedScans, due: undefined });
    else
      removeProbe(receiver).catch((error: unknown) =>
        logger.debug({ err: error }, 'failed to remove the message of an interrupted check of a store'),
      );
  }
}

/** Returns a string that changes with a receiver's messages. It doesn't depend on where the scan stopped counting. */
const fingerprintOf = ({ id, count, newestSequence }: QueueHead): string =>
  newestSequence === undefined
    ? `${id} ${count}`
    : `${id} ${Math.min(count, quickCountMax)} ${newestSequence}`;

/**
 * The parts of a queue that this node scans. The queue is divided into `count` equal parts. All nodes must divide it
 * in the same way, or a deploy would leave parts unscanned.
 */
export interface ScanShare {
  readonly count: number;
  readonly isMine: (part: number) => boolean;
}

const scanPartOfPosition = (position: string, { count }: ScanShare): number =>
  Math.floor((Number.parseInt(position.slice(0, 8) || '0', 16) * count) / positionPrefixRange);

const startOfPart = (part: number, { count }: ScanShare): string =>
  Math.ceil((part * positionPrefixRange) / count)
    .toString(16)
    .padStart(8, '0');

/** Returns the cursor from which to continue after a position, or undefined if this node scans no later part. */
function nextCursorInScanShare(position: string, share: ScanShare): string | undefined {
  const current = scanPartOfPosition(position, share);
  for (let part = current; part < share.count; part += 1)
    if (share.isMine(part)) return part === current ? position : startOfPart(part, share);
  return undefined;
}

/** Returns the positions of this node's parts. Adjacent parts form one range. Too many ranges give undefined. */
function rangesOfScanShare(share: ScanShare): QueueHeadsOptions['ranges'] {
  const ranges = [];
  for (let part = 0; part < share.count; part += 1) {
    if (!share.isMine(part)) continue;
    const from = startOfPart(part, share);
    while (part < share.count && share.isMine(part)) part += 1;
    ranges.push({ from, to: part < share.count ? startOfPart(part, share) : undefined });
  }
  return ranges.length > rangesMax ? undefined : ranges;
}
