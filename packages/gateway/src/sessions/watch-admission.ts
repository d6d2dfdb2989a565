// Admits the watches and presence joins of one session. They are authorized concurrently, outside the queue of calls,
// so they never delay a call. One that exceeds a limit is rejected instead of queued, so the client learns of the limit.

import { publicError, toFailure } from '../access/failures.ts';
import type { GatewayContext } from '../context.ts';
import { watchesPerSecond } from '../limits.ts';
import { TokenBucket } from '../token-bucket.ts';
import type { QueuedCall } from './queued-call.ts';
import type { SendQueue } from './send-queue.ts';

export interface AdmittingSession {
  readonly sendQueue: SendQueue;
  /** The number of watches and presence joins that have been authorized and are still open. */
  readonly openWatchCount: number;
  isCallOpen(id: number): boolean;
}

export class WatchAdmission {
  readonly #context: GatewayContext;
  readonly #session: AdmittingSession;
  readonly #rate: TokenBucket;
  /** The calls that are being authorized. A cancelled one stays until `to` has returned, which bounds the calls of `to`. */
  readonly #starting = new Set<QueuedCall>();

  constructor(context: GatewayContext, session: AdmittingSession) {
    this.#context = context;
    this.#session = session;
    this.#rate = new TokenBucket(watchesPerSecond(context.settings));
  }

  has(id: number): boolean {
    return this.#find(id) !== undefined;
  }

  /** @param open - Authorizes and opens the call, unless it is cancelled by then. It never rejects. */
  start(call: QueuedCall, open: () => Promise<void>): void {
    const { runtime, settings } = this.#context;
    if (this.#isFull()) {
      const reason = `This client already has ${settings.viewsMax} watches and presence joins (viewsMax).`;
      return this.#reject(call, 'viewsMax', reason);
    }
    if (this.#rate.take(runtime.monotonicMs()) > 0) {
      const reason = `This client opens more than ${watchesPerSecond(settings)} watches per second (watchesPerSecond).`;
      return this.#reject(call, 'watchesPerSecond', reason);
    }
    const { subject } = this.#session.sendQueue;
    subject.reserveIncoming(call.frameBytes);
    this.#starting.add(call);
    void open().finally(() => {
      this.#starting.delete(call);
      subject.releaseIncoming(call.frameBytes);
    });
  }

  cancel(id: number): void {
    const call = this.#find(id);
    if (call !== undefined) call.isCancelled = true;
  }

  end(): void {
    for (const call of this.#starting) call.isCancelled = true;
  }

  #find(id: number): QueuedCall | undefined {
    for (const call of this.#starting) if (call.id === id && !call.isCancelled) return call;
    return undefined;
  }

  #isFull(): boolean {
    let free = this.#context.settings.viewsMax - this.#session.openWatchCount;
    if (free > this.#starting.size) return false;
    // A call that has just opened is still in the set.
    for (const { id } of this.#starting) if (!this.#session.isCallOpen(id as number)) free -= 1;
    return free <= 0;
  }

  #reject({ id }: QueuedCall, limit: 'viewsMax' | 'watchesPerSecond', reason: string): void {
    const { sendQueue } = this.#session;
    this.#context.limits.recordHit(limit, { subject: sendQueue.subject.name });
    const error = publicError('ACTOR_STREAMS_FULL', reason, { retryable: limit === 'watchesPerSecond' });
    sendQueue.write(JSON.stringify({ error: id, ...toFailure(error) }));
  }
}
