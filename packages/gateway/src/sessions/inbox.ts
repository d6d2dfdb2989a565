// Queues the calls of one client, and starts them in order within the rate limit. A call is acknowledged only
// when it has started, and a client stops sending once `windowBytes` are unacknowledged. A client that sends
// too fast is therefore slowed down, but loses nothing.

import type { Timer } from '@actor/core';
import { badFrameError } from '../access/failures.ts';
import type { GatewayContext } from '../context.ts';
import { markCausedByLimit, type Limit, watchesPerSecond } from '../limits.ts';
import { type Subject, windowBytes } from '../subjects.ts';
import { TokenBucket } from '../token-bucket.ts';
import type { CatchUp } from './catch-up.ts';
import type { CallFrame } from './frame.ts';
import { QueuedCall } from './queued-call.ts';

export interface InboxReader {
  /**
   * Returns the reason why a queued call can't start yet, or undefined if it can start. The reason is the
   * name of the limit that was reached, or `other`. The inbox checks the call again when `Inbox.resumeProcessing` is
   * called.
   */
  findBlockingLimit(call: QueuedCall): Limit | 'other' | undefined;
  /**
   * Returns true for a watch or a presence join, which have their own limits, and for a stream that `start` will
   * reject immediately, because too many streams are open.
   */
  isExemptFromCallRate(call: QueuedCall): boolean;
  /** Starts a call. Never rejects. */
  start(call: QueuedCall): Promise<void>;
  /** Called when a call has left the queue, so that it can be acknowledged to the client. */
  onProgress(): void;
}

/**
 * The maximum number of streams per second that the gateway rejects for a session before it slows the session down.
 * They don't count towards `callsPerSecond`. Otherwise a client that keeps retrying them would use up the rate limit
 * that its asks need.
 */
const streamRejectionsPerSecondMax = 10_000;

export class Inbox {
  readonly #context: GatewayContext;
  readonly #reader: InboxReader;
  readonly #subject: Subject;
  readonly #queue: QueuedCall[] = [];
  #callRateLimiter: TokenBucket | undefined;
  #exemptRateLimiter: TokenBucket | undefined;
  #rateLimitTimer: Timer | undefined;
  #receivedFrameCount = 0;
  /** The number of upcoming frames on the current connection that are retransmissions. */
  #expectedRetransmissionCount = 0;
  #catchUp: CatchUp | undefined;
  #queuedBytes = 0;
  #isProcessing = false;

  constructor(context: GatewayContext, subject: Subject, reader: InboxReader) {
    this.#subject = subject;
    this.#context = context;
    this.#reader = reader;
  }

  get isEmpty(): boolean {
    return this.#queue.length === 0;
  }

  get acknowledgedFrameCount(): number {
    return this.#queue[0]?.precedingFrameCount ?? this.#receivedFrameCount;
  }

  /**
   * Prepares for a new connection, on which the client resends all unacknowledged frames. Returns the number
   * of acknowledged frames.
   */
  prepareForResend(catchUp: CatchUp | undefined): number {
    this.#catchUp = catchUp;
    this.#expectedRetransmissionCount = this.#receivedFrameCount - this.acknowledgedFrameCount;
    return this.acknowledgedFrameCount;
  }

  /** Counts a received frame. Returns false if it is a retransmission. */
  recordReceivedFrame(): boolean {
    const isNew = this.#expectedRetransmissionCount === 0;
    if (isNew) this.#receivedFrameCount += 1;
    else this.#expectedRetransmissionCount -= 1;
    return isNew;
  }

  /**
   * Queues a call. Call `recordReceivedFrame` for the call's frame first.
   * @throws {@link ActorError} ACTOR_BAD_FRAME if the client has exceeded its flow control window.
   */
  add(frame: CallFrame, text: string): void {
    if (this.#queuedBytes >= windowBytes)
      throw markCausedByLimit('windowBytes', badFrameError('The client exceeded its flow control window.'));
    const call = new QueuedCall(
      text,
      frame,
      this.#context.runtime.monotonicMs(),
      this.#receivedFrameCount - 1,
    );
    if (!this.#subject.tryReserveIncoming(call.frameBytes)) call.discardAsOverBudget();
    this.#queue.push(call);
    this.#queuedBytes += call.frameBytes;
    this.resumeProcessing();
    const hasStarted = this.#isProcessing && this.#queue[0] === call;
    if (!hasStarted) call.freeParsedFrame();
  }

  cancel(id: number): void {
    for (const call of this.#queue) if (call.id === id) call.isCancelled = true;
    this.resumeProcessing();
  }

  /**
   * Discards the queued calls.
   * @param keepsTells - Whether to still deliver plain tells, because the client closed the session
   * gracefully.
   */
  end(keepsTells: boolean): void {
    this.#rateLimitTimer?.cancel();
    this.#rateLimitTimer = undefined;
    for (const call of this.#queue) call.isCancelled ||= !(keepsTells && call.id === null);
    this.resumeProcessing();
  }

  resumeProcessing(): void {
    if (!this.#isProcessing && this.#rateLimitTimer === undefined && this.#queue.length > 0)
      void this.#processQueue();
  }

  async #processQueue(): Promise<void> {
    this.#isProcessing = true;
    for (let call; (call = this.#queue[0]) !== undefined;) {
      if (!call.isCancelled) {
        if (!this.#tryAdmit(call)) break;
        await this.#reader.start(call);
      }
      this.#queue.shift();
      this.#queuedBytes -= call.frameBytes;
      if (!call.isOverBudget) this.#subject.releaseIncoming(call.frameBytes);
      this.#reader.onProgress();
    }
    // Resetting the length frees the array's memory, which `shift` does not do.
    if (this.isEmpty) this.#queue.length = 0;
    this.#isProcessing = false;
  }

  #tryAdmit(call: QueuedCall): boolean {
    const blocker = this.#reader.findBlockingLimit(call);
    if (blocker !== undefined) {
      if (blocker !== 'other') this.#reportDelay(call, blocker);
      return false;
    }
    if (this.#catchUp?.tryAdmit() === true) {
      call.catchUp = this.#catchUp;
      return true;
    }
    this.#catchUp = undefined;
    const { runtime, settings } = this.#context;
    const isExempt = this.#reader.isExemptFromCallRate(call);
    const rate = isExempt
      ? (this.#exemptRateLimiter ??= new TokenBucket(
          watchesPerSecond(settings) + streamRejectionsPerSecondMax,
        ))
      : (this.#callRateLimiter ??= new TokenBucket(settings.callsPerSecond));
    const waitMs = rate.take(runtime.monotonicMs());
    if (waitMs === 0) return true;
    if (!isExempt) this.#reportDelay(call, 'callsPerSecond');
    this.#rateLimitTimer = runtime.after(waitMs, () => {
      this.#rateLimitTimer = undefined;
      this.resumeProcessing();
    });
    return false;
  }

  /**
   * Reports that a limit is delaying the call. The same limit is reported only once for a call, however often
   * the queue is processed.
   */
  #reportDelay(call: QueuedCall, limit: Limit): void {
    if (call.delayedBy !== limit) this.#context.limits.recordHit(limit, { subject: this.#subject.name });
    call.delayedBy = limit;
  }
}
