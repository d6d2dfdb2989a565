// A bounded broadcast of values to any number of readers. A slow reader loses its oldest values and can see
// how many it missed, so memory stays bounded and no loss is silent.

import { onAbort } from './abort.ts';
import * as rules from './options/rules.ts';
import { OptionTable } from './options/table.ts';
import { RingBuffer } from './ring-buffer.ts';

/** The options for opening a feed. */
export interface FeedOptions {
  /** Ends the iteration normally, without an error. */
  readonly signal?: AbortSignal | undefined;
  /**
   * The maximum number of values buffered for a slow reader. The oldest value is dropped first.
   * @defaultValue 1024
   */
  readonly bufferMax?: number | undefined;
}

/** @internal */
export const feedOptions: OptionTable<FeedOptions, 'signal'> = new OptionTable(
  { signal: { rule: rules.signal }, bufferMax: { rule: rules.limit, default: 1_024 } },
  { others: 'any', takesNull: true },
);

/** The reading end of a feed. It buffers values from the moment it is opened, not from the first `next`. */
export interface Feed<T> extends AsyncIterableIterator<T>, AsyncDisposable {
  /** The number of values that this reader has lost because it fell behind. */
  readonly missed: number;
}

/**
 * The writing end of a feed. Keep one in an actor's `local` to let stream handlers follow changes.
 * @example
 * const changes = new FeedSource<number>();
 * const feed = changes.open({ bufferMax: 100 });
 * changes.publish(1);
 * changes.close();
 * for await (const value of feed) console.log(value);
 */
export class FeedSource<T> {
  readonly #readers = new Set<FeedReader<T>>();
  readonly #onLastReaderClosed: () => void;
  #isClosed = false;

  /** @param deserted - called whenever the last reader closes */
  constructor(deserted: () => void = () => {}) {
    this.#onLastReaderClosed = deserted;
  }

  /** The number of open readers. A writer can skip building a value when it is 0. */
  get readers(): number {
    return this.#readers.size;
  }

  /** Sends a value to every open reader. */
  publish(value: T): void {
    for (const reader of this.#readers) reader.push(value);
  }

  /**
   * Opens a reader that receives all values published from now on.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if `bufferMax` is not an integer of at least 1.
   */
  open(options: FeedOptions = {}): Feed<T> {
    const { bufferMax, signal } = feedOptions.read(options);
    const reader = new FeedReader<T>(bufferMax, signal, (ended) => {
      this.#readers.delete(ended);
      if (this.#readers.size === 0) this.#onLastReaderClosed();
    });
    this.#readers.add(reader);
    if (this.#isClosed || signal?.aborted === true) reader.end();
    return reader;
  }

  /** Ends every reader once it has consumed its buffer. Readers that are opened later end immediately. */
  close(): void {
    this.#isClosed = true;
    for (const reader of [...this.#readers]) reader.end();
  }
}

class FeedReader<T> implements Feed<T> {
  readonly #bufferMax: number;
  readonly #onEnd: (reader: FeedReader<T>) => void;
  readonly #removeAbortListener: (() => void) | undefined;
  readonly #pendingReads: ((result: IteratorResult<T>) => void)[] = [];
  #buffer = new RingBuffer<T>();
  #hasEnded = false;
  #missedCount = 0;

  constructor(bufferMax: number, signal: AbortSignal | undefined, onEnd: (reader: FeedReader<T>) => void) {
    this.#bufferMax = bufferMax;
    this.#onEnd = onEnd;
    this.#removeAbortListener = signal && onAbort(signal, () => this.#discardAndEnd());
  }

  get missed(): number {
    return this.#missedCount;
  }

  push(value: T): void {
    const waiter = this.#pendingReads.shift();
    if (waiter !== undefined) {
      waiter({ value, done: false });
      return;
    }
    this.#buffer.push(value);
    if (this.#buffer.length > this.#bufferMax) {
      this.#buffer.shift();
      this.#missedCount += 1;
    }
  }

  end(): void {
    if (this.#hasEnded) return;
    this.#hasEnded = true;
    this.#removeAbortListener?.();
    this.#onEnd(this);
    for (const waiter of this.#pendingReads.splice(0)) waiter({ value: undefined, done: true });
  }

  next(): Promise<IteratorResult<T>> {
    if (this.#buffer.length > 0) return Promise.resolve({ value: this.#buffer.shift() as T, done: false });
    if (this.#hasEnded) return Promise.resolve({ value: undefined, done: true });
    return new Promise((resolve) => this.#pendingReads.push(resolve));
  }

  return(): Promise<IteratorResult<T>> {
    this.#discardAndEnd();
    return Promise.resolve({ value: undefined, done: true });
  }

  [Symbol.asyncIterator](): this {
    return this;
  }

  [Symbol.asyncDispose](): Promise<void> {
    this.#discardAndEnd();
    return Promise.resolve();
  }

  #discardAndEnd(): void {
    this.#buffer = new RingBuffer();
    this.end();
  }
}
