// Sends the requests that read a view, and reopens a watch when its stream breaks. `live(ref)` and gateways build on it.

import { leaseLostError, terminatedError } from '../contract/caller-errors.ts';
import { askOptions } from '../contract/call-options.ts';
import { Envelope } from '../contract/envelope.ts';
import type { Method } from '../contract/method.ts';
import { applyPatch, type Patch } from '../values/patch.ts';
import { PatchSource } from '../values/patch-source.ts';
import type { Recipient } from '../contract/recipient.ts';
import type { ActorRef, AskOptions } from '../contract/ref.ts';
import type { ReplySink, StreamSink } from '../contract/reply.ts';
import {
  declaredNameOf,
  type ViewFrame,
  type ViewMethods,
  viewMethodsOf,
  type ViewPosition,
} from '../contract/view-frame.ts';
import { configError, isActorError } from '../errors.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Caller } from '../kernel/run.ts';
import { aboutEntity } from '../runtime/logger.ts';
import { PendingAsk } from './ask.ts';
import { Group } from './group.ts';
import { RefHandle } from './ref-handle.ts';
import { attemptMinMs } from '../async/backoff.ts';
import { lastRealError, mayFareBetter, waitBeforeRetry } from './retry.ts';
import { StreamCall } from './stream-call.ts';

/** The number of frames that may be in flight. A slower reader gets one patch for all the values that it skips. */
const framesAheadMax = 4;
/** A stream that breaks sooner doesn't reset the backoff, because its actor may be stopping itself at each start. */
const recoveredAfterMs = 50;
/** A watch logs a warning once it has failed this often in a row, which takes at least about five seconds. */
const silentFailuresMax = 8;

/**
 * Receives the events of {@link ViewReader.watch}.
 * @experimental
 */
export interface ViewObserver {
  /** Called before each stream is opened. Its first value includes every write acknowledged before this call. */
  onOpening?(): void;
  /**
   * Called after {@link ViewReader.source} has been updated. The patch starts from the previous value, even if that
   * came from an earlier stream, and is empty if a new stream starts with the same value.
   */
  onValue(position: ViewPosition, patch: Patch): void;
  /** Called when a stream has broken, before the backoff, with its error if it had one. */
  onStale(error?: unknown): void;
}

/**
 * Reads one view of an actor with fixed parameters. Values have the form that `toWire` returns.
 * @experimental
 */
export class ViewReader {
  /** The newest value that `watch` has received. */
  readonly source: PatchSource = new PatchSource();
  readonly #kernel: Kernel;
  readonly #recipient: Recipient;
  readonly #methods: ViewMethods;
  readonly #params: unknown;
  /** The actor that created this reader. Requests that are sent later still carry its identity and headers. */
  readonly #caller: { readonly [K in 'self' | 'tenure' | 'headers']: Caller[K] | undefined };

  /**
   * @param ref - for a `userView`, a ref with the `subject` header
   * @param view - the view's entry in the `methods` of its protocol
   * @param options - With `isShared`, the reader doesn't belong to the actor in whose context it was created.
   * @throws {@link ActorError} ACTOR_CONFIG_INVALID if the ref is a group or a router.
   */
  constructor(ref: ActorRef, view: Method, params: unknown, options?: { readonly isShared: boolean }) {
    if (RefHandle.recipientOf(ref) instanceof Group) {
      const why = `Can't read the view "${view.name}" through the router ${ref.address}, whose actors each have their own state. Use the ref of one actor.`;
      throw configError(why, { path: 'ref' });
    }
    this.#kernel = RefHandle.kernelOf(ref);
    this.#recipient = RefHandle.targetOf(ref);
    this.#methods = viewMethodsOf(view);
    this.#params = params;
    const caller = options?.isShared === true ? undefined : this.#kernel.caller();
    this.#caller = { self: caller?.self, tenure: caller?.tenure, headers: caller?.headers };
  }

  /** Reads the value once, without changing `source`. Until the timeout, it retries if the actor moves or restarts. */
  async get(options?: AskOptions): Promise<unknown> {
    const { runtime, askTimeoutMs } = this.#kernel;
    const { timeoutMs = askTimeoutMs, signal } = askOptions.read(options);
    const deadlineMs = runtime.monotonicMs() + timeoutMs;
    let failure: unknown;
    for (let attempts = 1, remainingMs = timeoutMs; ; attempts += 1) {
      try {
        const frame = (await this.#ask(this.#methods.get, remainingMs, signal)) as ViewFrame;
        return applyPatch(undefined, JSON.parse(frame.patch) as Patch);
      } catch (error) {
        // An actor that has failed to start would most likely fail again, and the caller needs to see why.
        if (!this.#mayRetry(error) || isActorError(error, 'ACTOR_REMOTE')) throw error;
        failure = lastRealError(failure, error, remainingMs, timeoutMs);
        await waitBeforeRetry(this.#kernel, attempts, deadlineMs - runtime.monotonicMs(), signal);
        signal?.throwIfAborted();
        remainingMs = deadlineMs - runtime.monotonicMs();
        if (remainingMs < attemptMinMs) throw failure;
      }
    }
  }

  /**
   * Asks the owner for the position of its newest value, which includes every write acknowledged before this call. An
   * open stream will reach that position, unless its `life` differs: it is then broken, and must be replaced.
   */
  position({ timeoutMs, signal }: AskOptions = {}): Promise<ViewPosition> {
    return this.#ask(
      this.#methods.position,
      timeoutMs ?? this.#kernel.askTimeoutMs,
      signal,
    ) as Promise<ViewPosition>;
  }

  /**
   * Keeps `source` current until the signal aborts, and reopens a broken stream with backoff. It rejects if a retry
   * can't help. Abort one watch before you start the next on the same reader.
   */
  async watch(signal: AbortSignal, observer: ViewObserver): Promise<void> {
    const { self, tenure } = this.#caller;
    const { runtime } = this.#kernel;
    let failures = 0;
    let liveSinceMs = Infinity;
    const onValue: ViewObserver['onValue'] = (position, patch) => {
      if (liveSinceMs === Infinity) liveSinceMs = runtime.monotonicMs();
      observer.onValue(position, patch);
    };
    while (!signal.aborted) {
      let failure: unknown;
      try {
        observer.onOpening?.();
        await this.#readStream(signal, onValue);
      } catch (error) {
        if (signal.aborted) return;
        // During a deploy, the owner may run a version of the application that lacks the view.
        const isAwaitingDeploy =
          isActorError(error, 'ACTOR_UNKNOWN_MESSAGE') && this.#recipient.uid === undefined;
        if (!isAwaitingDeploy && !this.#mayRetry(error)) throw error;
        if (failures === silentFailuresMax) this.#warnOfRetries(error);
        failure = error;
      }
      if (signal.aborted) return;
      observer.onStale(failure);
      if (runtime.monotonicMs() - liveSinceMs >= recoveredAfterMs) failures = 0;
      liveSinceMs = Infinity;
      await waitBeforeRetry(this.#kernel, (failures += 1), Infinity, signal);
      if (signal.aborted) return;
      if (this.#kernel.stopped) throw terminatedError(this.#kernel.origin);
      if (self !== undefined && tenure?.isHeld === false) throw leaseLostError(self.address, 'none');
    }
  }

  #warnOfRetries(error: unknown): void {
    const fields = {
      err: error,
      actor: this.#recipient.address,
      ...aboutEntity(this.#recipient.address),
      view: declaredNameOf(this.#methods.watch.name),
    };
    this.#kernel.log(
      'warn',
      fields,
      'failed to open the watch of a view several times, and will keep trying',
    );
  }

  async #readStream(signal: AbortSignal, onValue: ViewObserver['onValue']): Promise<void> {
    const method = this.#methods.watch;
    const call = new StreamCall({
      kernel: this.#kernel,
      recipient: this.#recipient,
      method,
      cause: undefined,
      aheadMax: framesAheadMax,
      timeoutMs: Infinity,
      signal,
      open: (sink) => this.#send(method, sink),
    });
    let isFirst = true;
    for await (const frame of call.iterator() as AsyncIterable<ViewFrame>) {
      if (signal.aborted) return;
      let patch = JSON.parse(frame.patch) as Patch;
      if (isFirst) patch = this.source.replace(applyPatch(undefined, patch));
      else this.source.apply(patch);
      isFirst = false;
      onValue({ life: frame.life, seq: frame.seq }, patch);
    }
  }

  #ask(method: Method, timeoutMs: number, signal: AbortSignal | undefined): Promise<unknown> {
    return new Promise((resolve, reject) => {
      signal?.throwIfAborted();
      // A shard that is about to move answers only the requests that its running handlers wait for.
      const cause = this.#kernel.caller()?.cause();
      const call = new PendingAsk(this.#kernel, this.#recipient, method, timeoutMs, cause, resolve, reject);
      if (signal !== undefined) call.cancelOn(signal);
      this.#send(method, call);
    });
  }

  #send(method: Method, sink: ReplySink | StreamSink): void {
    const { self, tenure, headers } = this.#caller;
    this.#kernel.send(new Envelope(method, this.#params, self, sink, headers), this.#recipient, tenure);
  }

  #mayRetry(error: unknown): boolean {
    const maySend = !this.#kernel.stopped && this.#caller.tenure?.isHeld !== false;
    return maySend && isActorError(error) && mayFareBetter(error, this.#recipient);
  }
}
