// One view with fixed parameters, and the single stream from its actor that all watchers on this node share.

import { isActorError, type Timer } from '@actor/core';
import {
  aboutEntity,
  type Patch,
  PatchSource,
  type ViewPosition,
  type ViewReader,
} from '@actor/core/internal';
import { isForClient } from '../access/failures.ts';
import type { GatewayContext } from '../context.ts';
import { Barriers } from './barriers.ts';
import { EncodedValue } from './encoded-value.ts';
import { type ViewSource, viewTooLargeError } from './view-request.ts';

export interface Watcher {
  /** Called when the view's value or `isStale` may have changed. */
  onChange(): void;
  /** Called when the view has passed a barrier or has become stale, while the watcher waits for a barrier. */
  onBarrier(): void;
  /** Called when the view has failed, or has hit a limit. The watcher must leave it. */
  onFailure(error: unknown): void;
}

/**
 * The minimum time between two rounds of updates to all watchers. The owner has the same limit, but it sends a
 * value early for each barrier, and only the watchers that wait for the barrier need that value at once.
 */
const updateIntervalMinMs = 50;
/** How long an open stream may take to pass a barrier before it counts as broken. */
const barrierTimeoutMs = 5_000;
/** The part of `sessionMaxBytes` that is left for the frame around a value, and for the fixed weight of a frame. */
const frameOverheadBytes = 1_024;

export class SharedView {
  readonly id: string;
  /** The newest value. A watcher may use it only after its first barrier. */
  readonly value: EncodedValue;
  /** True from when the stream breaks until the next stream has delivered a value. */
  isStale = false;
  /** True once the view has failed. It takes no new watchers, while the existing ones are leaving. */
  hasFailed = false;
  readonly #address: string;
  readonly #context: GatewayContext;
  readonly #reader: ViewReader;
  readonly #name: string;
  readonly #onFailure: (error: unknown) => void;
  readonly #openTimer: Timer | undefined;
  /** Updates `value` from the reader's value, and returns the change. */
  readonly #applySchema: () => Patch;
  readonly #barriers = new Barriers();
  readonly #watchers = new Set<Watcher>();
  /** The watchers that wait for a barrier, each with its latest one. */
  readonly #waitingWatchers = new Map<Watcher, number>();
  #stream: AbortController | undefined;
  /** The timeout of the request for the owner's position that is in progress. */
  #barrierTimer: Timer | undefined;
  #updateTimer: Timer | undefined;
  #updatedAtMs = -Infinity;

  /**
   * @param delayMs - How long the view is stale before it opens its stream.
   * @param onFailure - Called before the watchers learn that the view has failed.
   */
  constructor(
    context: GatewayContext,
    { id, name, address, createReader, applySchema }: ViewSource,
    delayMs: number,
    onFailure: (error: unknown) => void,
  ) {
    this.#onFailure = onFailure;
    if (delayMs > 0) {
      this.isStale = true;
      this.#openTimer = context.runtime.after(delayMs, () => this.#openStream());
    }
    this.id = id;
    this.#name = name;
    this.#address = address;
    this.#context = context;
    const { source } = (this.#reader = createReader());
    const exposedSource = new PatchSource();
    this.value = new EncodedValue(exposedSource);
    this.#applySchema = () => exposedSource.replace(applySchema(source.value));
  }

  get isClosed(): boolean {
    return this.#watchers.size === 0;
  }

  add(watcher: Watcher): void {
    this.#watchers.add(watcher);
  }

  remove(watcher: Watcher): void {
    this.#watchers.delete(watcher);
    this.#waitingWatchers.delete(watcher);
    if (!this.isClosed) return;
    this.#stream?.abort();
    this.#openTimer?.cancel();
    this.#updateTimer?.cancel();
    this.#endPositionRequest();
  }

  /** Draws a barrier (see {@link Barriers}). The watcher is never called before this method has returned. */
  requestBarrier(watcher: Watcher): number {
    const barrier = this.#barriers.draw();
    this.#waitingWatchers.set(watcher, barrier);
    if (this.#stream === undefined && this.#openTimer === undefined) this.#openStream();
    else this.#requestPositionIfNeeded();
    return barrier;
  }

  hasPassed(barrier: number): boolean {
    return this.#barriers.hasPassed(barrier);
  }

  #openStream(): void {
    this.#stream?.abort();
    const { signal } = (this.#stream = new AbortController());
    this.#reader
      .watch(signal, {
        onOpening: () => this.#barriers.streamOpening(),
        onValue: (position) => this.#onValue(position),
        onStale: (error) =>
          isActorError(error, 'ACTOR_STREAMS_FULL') ? this.#fail(error) : this.#onStreamBroken(),
      })
      .catch((error: unknown) => this.#fail(error));
  }

  #onValue(position: ViewPosition): void {
    // The limit applies to the whole value, so that an open page holds only what a reloaded page can load.
    const maxLength = this.#context.settings.sessionMaxBytes - frameOverheadBytes;
    if (!this.value.fitsAfter(this.#applySchema(), maxLength))
      throw viewTooLargeError(this.#name, this.value.text, maxLength);
    this.isStale = false;
    const wasRoundOpen = this.#barriers.isRoundOpen;
    this.#barriers.valueReceived(position);
    if (wasRoundOpen) this.#finishRoundIfPassed();
    this.#scheduleUpdate();
  }

  #onStreamBroken(): void {
    this.isStale = true;
    this.#barriers.streamBroken();
    this.#endPositionRequest();
    for (const watcher of [...this.#waitingWatchers.keys()]) this.#notifyOfBarrier(watcher);
    this.#scheduleUpdate();
  }

  #requestPositionIfNeeded(): void {
    if (this.isClosed || !this.#barriers.needsPosition) return;
    this.#barriers.positionRequested();
    const timer = this.#context.runtime.after(barrierTimeoutMs, () => this.#replaceStream());
    this.#barrierTimer = timer;
    const settle = (position?: ViewPosition): void => {
      if (this.#barrierTimer !== timer) return;
      if (position !== undefined && this.#barriers.positionReceived(position)) this.#finishRoundIfPassed();
      else this.#replaceStream();
    };
    this.#reader.position({ timeoutMs: barrierTimeoutMs }).then(settle, () => settle());
  }

  #endPositionRequest(): void {
    this.#barrierTimer?.cancel();
    this.#barrierTimer = undefined;
  }

  #finishRoundIfPassed(): void {
    if (this.#barriers.isRoundOpen) return;
    this.#endPositionRequest();
    for (const [watcher, barrier] of [...this.#waitingWatchers]) {
      if (this.hasPassed(barrier)) this.#waitingWatchers.delete(watcher);
      this.#notifyOfBarrier(watcher);
    }
    this.#requestPositionIfNeeded();
  }

  /** Notifying one watcher can remove another, for example by ending a session to free memory. */
  #notifyOfBarrier(watcher: Watcher): void {
    if (this.#watchers.has(watcher)) watcher.onBarrier();
  }

  /** Replaces a stream that has broken without reporting it. The new one passes all waiting barriers. */
  #replaceStream(): void {
    this.#onStreamBroken();
    if (!this.isClosed) this.#openStream();
  }

  #scheduleUpdate(): void {
    if (this.#updateTimer !== undefined || this.isClosed) return;
    const { runtime } = this.#context;
    const update = (): void => {
      this.#updateTimer = undefined;
      this.#updatedAtMs = runtime.monotonicMs();
      for (const watcher of this.#watchers) watcher.onChange();
    };
    const waitMs = this.#updatedAtMs + updateIntervalMinMs - runtime.monotonicMs();
    if (waitMs <= 0) update();
    else this.#updateTimer = runtime.after(waitMs, update);
  }

  #fail(error: unknown): void {
    // Clients get only the code of the error. The actor's node has logged the errors of the view's function.
    if (!isForClient(error) && !isActorError(error, 'ACTOR_REMOTE'))
      this.#context.clientLog.warn({ err: error, ...aboutEntity(this.#address) }, 'a view failed');
    // Replies that are released while the watchers leave must not count on the last value.
    this.isStale = this.hasFailed = true;
    this.#onFailure(error);
    for (const watcher of this.#watchers) watcher.onFailure(error);
  }
}
