// One client's watch of a shared view. Values are never queued: when the client can receive again, it gets a
// single patch from the value that it has to the newest one.

import { weightOf } from '@actor/client/wire';
import { highWaterMarkBytes } from '../connection.ts';
import type { SharedView, Watcher } from '../views/shared-view.ts';
import type { ViewAccess } from '../views/view-request.ts';
import type { SendQueue } from './send-queue.ts';

/** The session's side of a watch. */
export interface WatchOwner {
  readonly sendQueue: SendQueue;
  readonly sessionMaxBytes: number;
  /** Returns false if a frame of this weight doesn't fit in the user's memory budget. */
  tryFitInBudget(bytes: number): boolean;
  /** Called when replies that wait for a barrier may be ready to send. */
  releaseReplies(): void;
  fail(watch: Watch, error: unknown): void;
}

export interface WatchCall {
  readonly id: number;
  readonly access: ViewAccess;
  /** False if the client reads the view as a plain stream, which has whole values and no status. */
  readonly takesPatches: boolean;
  /** The number of values that the client accepts before it grants more. */
  readonly credit: number;
}

export class Watch implements Watcher {
  readonly id: number;
  readonly access: ViewAccess;
  readonly takesPatches: boolean;
  readonly view: SharedView;
  readonly #owner: WatchOwner;
  #credit: number;
  /** The value that the client has once it has received all frames so far. */
  #sentTree: unknown;
  /** True if the client considers its value current. */
  #isLive = false;
  /** No value is sent until the view has passed this barrier. */
  #requiredBarrier: number;
  /** The session's frame count after this watch's latest value. */
  #lastFrameNumber = 0;

  /** @param join - Adds the watch to its shared view. It may throw if a limit is reached. */
  constructor(owner: WatchOwner, call: WatchCall, join: (watcher: Watcher) => SharedView) {
    this.#owner = owner;
    this.id = call.id;
    this.access = call.access;
    this.takesPatches = call.takesPatches;
    this.#credit = call.credit;
    this.view = join(this);
    this.#requiredBarrier = this.view.requestBarrier(this);
  }

  /** After a reconnect, the next patch is as fresh as a first value, and is sent even if it is empty. */
  scheduleConfirmation(): void {
    if (!this.takesPatches) return;
    this.#requiredBarrier = this.view.requestBarrier(this);
    this.#sendStaleNotice();
  }

  grant(added: number): void {
    this.#credit += added;
    this.onChange();
  }

  /**
   * Prepares the client for a reply that is sent next. Afterwards, the client either has a value that has
   * passed the barrier, or knows that its value is stale.
   */
  precedeReply(barrier: number): void {
    this.#requiredBarrier = Math.max(this.#requiredBarrier, barrier);
    if (!this.#isViewCurrent() || !this.#trySendValue()) this.#sendStaleNotice();
  }

  onChange(): void {
    if (!this.#isViewCurrent()) this.#sendStaleNotice();
    else if (!this.#isClientLagging()) this.#trySendValue();
  }

  onBarrier(): void {
    this.onChange();
    this.#owner.releaseReplies();
  }

  onFailure(error: unknown): void {
    this.#owner.fail(this, error);
  }

  #isViewCurrent(): boolean {
    return !this.view.isStale && this.view.hasPassed(this.#requiredBarrier);
  }

  /**
   * A client with many unacknowledged frames gets one frame of each view at a time. Pausing views completely
   * would let a busy stream in the same session starve them.
   */
  #isClientLagging(): boolean {
    const { sendQueue } = this.#owner;
    if (this.#credit <= 0 || sendQueue.isFull) return true;
    return sendQueue.unackedBytes >= highWaterMarkBytes && sendQueue.ackedFrameCount < this.#lastFrameNumber;
  }

  /** Returns true if the client has been sent the newest value, now or earlier. */
  #trySendValue(): boolean {
    const { value } = this.view;
    const { sendQueue, sessionMaxBytes } = this.#owner;
    if (this.#isLive && this.#sentTree === value.tree) return true;
    if (sendQueue.unackedBytes >= sessionMaxBytes) return false;
    const { text, bytes } = this.takesPatches
      ? value.patchFrame(this.id, this.#sentTree)
      : value.wholeFrame(this.id);
    if (!this.#owner.tryFitInBudget(weightOf(text))) {
      this.#sendStaleNotice();
      return false;
    }
    sendQueue.writeViewValue(text, bytes);
    this.#sentTree = value.tree;
    this.#isLive = true;
    this.#credit -= 1;
    this.#lastFrameNumber = sendQueue.writtenFrameCount;
    return true;
  }

  /** The notice needs no limit of its own, because at most one follows each value. */
  #sendStaleNotice(): void {
    if (!this.#isLive || !this.takesPatches) return;
    this.#isLive = false;
    this.#owner.sendQueue.write(`{"item":${this.id},"p":null}`);
  }
}
