// Rejects outbox messages for a receiver that already has too many waiting. A send never waits for the store
// to count them. Instead, the node counts a receiver's waiting messages in the background after every 100
// messages that it has stored for that receiver.
//
// A full backlog is read (surveyed) to find its senders. If those whose messages fail have filled it, only they are rejected.

import type { Runtime } from '@actor/core';
import { backoffMs, pause, queueCountMax, type StateQueue } from '@actor/core/plugin';
import { blockedSendersMax } from './blocked-senders.ts';

/** The number of waiting messages at which further sends to their receiver are rejected. */
export const backlogMax: number = queueCountMax;

const sendsBetweenBacklogChecks = 100;
const fullBacklogPollMs = 1_000;
const trackedReceiversMax = 10_000;
/**
 * The delay between two surveys. It starts short, because a sender counts as failing only once the receiver has tried
 * one of its messages.
 */
const surveyBackoff = { minMs: fullBacklogPollMs, maxMs: 8_000 };

/**
 * The size of the first page of a survey. It can be small, because an inbox delivers in order, so failed messages are usually at
 * the front.
 */
const firstSurveyPageMax = 100;
const surveyPageMax = 1_000;
const surveyPageMaxBytes = 2_000_000;
const surveyPagesMax = 200;

interface BacklogSurvey {
  /** The senders whose oldest message has failed and waits for a retry, or waits for a newer application version. */
  readonly failingSenders: ReadonlySet<string>;
  /** The number of messages that the other senders may add. */
  readonly freeCount: number;
}

interface FullBacklog extends BacklogSurvey {
  /** The number of messages that this node has added since the survey. */
  sends: number;
}

export class BacklogGuard {
  readonly #queue: Pick<StateQueue, 'count' | 'read'>;
  readonly #runtime: Runtime;
  readonly #signal: AbortSignal;
  /**
   * For each receiver, the number of messages that were sent to it since its waiting messages were last
   * counted.
   */
  readonly #sendsSinceCheckByReceiver = new Map<string, number>();
  /**
   * The receivers whose waiting messages are currently being counted. The value is set if the last count
   * reached `backlogMax`.
   */
  readonly #backlogsByReceiver = new Map<string, FullBacklog | undefined>();

  constructor(queue: Pick<StateQueue, 'count' | 'read'>, runtime: Runtime, signal: AbortSignal) {
    this.#queue = queue;
    this.#runtime = runtime;
    this.#signal = signal;
  }

  isFull(receiver: string, sender: string): boolean {
    const backlog = this.#backlogsByReceiver.get(receiver);
    return (
      backlog !== undefined && (backlog.sends >= backlog.freeCount || backlog.failingSenders.has(sender))
    );
  }

  recordSend(receiver: string): void {
    const backlog = this.#backlogsByReceiver.get(receiver);
    if (backlog !== undefined) backlog.sends += 1;
    const sends = (this.#sendsSinceCheckByReceiver.get(receiver) ?? 0) + 1;
    if (sends >= sendsBetweenBacklogChecks) {
      this.#sendsSinceCheckByReceiver.delete(receiver);
      if (!this.#backlogsByReceiver.has(receiver)) void this.#pollBacklogWhileFull(receiver);
      return;
    }
    // Bound the memory by resetting all send counters. That only postpones a backlog check slightly, because
    // a busy receiver gets another 100 messages long before the map is full again.
    if (this.#sendsSinceCheckByReceiver.size >= trackedReceiversMax) this.#sendsSinceCheckByReceiver.clear();
    this.#sendsSinceCheckByReceiver.set(receiver, sends);
  }

  async #pollBacklogWhileFull(receiver: string): Promise<void> {
    const runtime = this.#runtime;
    this.#backlogsByReceiver.set(receiver, undefined);
    try {
      let [surveys, nextSurveyMs] = [0, 0];
      while (!this.#signal.aborted && (await this.#queue.count(receiver)) >= backlogMax) {
        const last = this.#backlogsByReceiver.get(receiver);
        const isRunningOut = last !== undefined && last.freeCount > 0 && 2 * last.sends > last.freeCount;
        if (last === undefined || isRunningOut || runtime.monotonicMs() >= nextSurveyMs) {
          this.#backlogsByReceiver.set(receiver, { ...(await this.#survey(receiver)), sends: 0 });
          nextSurveyMs = runtime.monotonicMs() + backoffMs(surveyBackoff, (surveys += 1));
        }
        await pause(runtime, fullBacklogPollMs, this.#signal);
      }
    } catch {
      // Counting failed because the store is unavailable or the node is stopping. No backpressure is needed
      // then, because senders can't store new messages either.
    } finally {
      this.#backlogsByReceiver.delete(receiver);
    }
  }

  /**
   * Finds the senders that have filled the backlog. If it can't be read, as with a corrupt message, it counts as full
   * for all senders.
   */
  #survey(receiver: string): Promise<BacklogSurvey> {
    return surveyBacklog(this.#queue, receiver).catch(() => ({ failingSenders: new Set(), freeCount: 0 }));
  }
}

/**
 * Reads a backlog that has reached `backlogMax`, and finds its failing senders. It may miss a message that is written
 * meanwhile, which only makes the count too low.
 */
async function surveyBacklog(queue: Pick<StateQueue, 'read'>, receiver: string): Promise<BacklogSurvey> {
  const failingSenders = new Set<string>();
  let [after, otherCount] = [0, 0];
  for (let pages = 0; pages < surveyPagesMax; pages += 1) {
    const page = await queue.read(receiver, {
      after,
      limit: pages === 0 ? firstSurveyPageMax : surveyPageMax,
      maxBytes: surveyPageMaxBytes,
      exceptSenders: [...failingSenders],
    });
    if (page.length === 0) return { failingSenders, freeCount: backlogMax - otherCount };
    for (const { sender, attempts, dueMs, sequence } of page) {
      if (attempts > 0 || dueMs > 0) failingSenders.add(sender);
      if (!failingSenders.has(sender)) otherCount += 1;
      after = sequence;
    }
    // Stop after the first page if no sender is failing. The receiver is then only slow or unavailable.
    if (failingSenders.size === 0 || failingSenders.size >= blockedSendersMax || otherCount >= backlogMax)
      break;
  }
  return { failingSenders, freeCount: 0 };
}
