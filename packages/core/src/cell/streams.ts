// Manages the streams that an actor serves concurrently with its messages. It enforces the stream limits, and
// ends all streams when the actor stops or restarts.

import type { Envelope } from '../contract/envelope.ts';
import type { StopReason } from '../contract/event.ts';
import {
  streamEndedError,
  streamsFullError,
  subjectStreamsFullError,
  toCallerError,
} from '../contract/caller-errors.ts';
import type { StreamSink } from '../contract/reply.ts';
import type { ActorError } from '../errors.ts';
import { type MessageCounts, outcomeOf } from '../kernel/counts.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Caller } from '../kernel/run.ts';
import { StreamRun } from './stream-run.ts';

export interface StreamOwner extends Pick<Caller, 'self' | 'tenure'> {
  readonly kernel: Kernel;
  readonly address: string;
}

interface StreamLimits {
  readonly streamsMax: number;
  readonly subjectStreamsMax: number;
}

interface ServedStream {
  readonly sink: StreamSink;
  readonly counts: MessageCounts;
  /** Called whenever the handler has produced a value. */
  readonly onValue?: (() => void) | undefined;
  /** Called once when a stream that has started ends, for any reason. */
  readonly onEnd?: (() => void) | undefined;
}

export class Streams {
  readonly #owner: StreamOwner;
  readonly #limits: StreamLimits;
  readonly #onFailure: (error: unknown, isReported: boolean, message: string) => void;
  readonly #runningStreams = new Set<StreamRun>();
  /** The number of running streams of each user. */
  readonly #streamCountByUser = new Map<string, number>();

  /**
   * @param onFailure - called when a stream fails, with a flag that says whether a waiting consumer received
   * the error
   */
  constructor(
    owner: StreamOwner,
    limits: StreamLimits,
    onFailure: (error: unknown, isReported: boolean, message: string) => void,
  ) {
    this.#owner = owner;
    this.#limits = limits;
    this.#onFailure = onFailure;
  }

  get size(): number {
    return this.#runningStreams.size;
  }

  get isEmpty(): boolean {
    return this.#runningStreams.size === 0;
  }

  /**
   * Starts a stream, or rejects it if a limit is reached.
   * @param createHandler - returns the function that produces the stream's values
   */
  serve(
    envelope: Envelope,
    { sink, counts, onValue, onEnd }: ServedStream,
    createHandler: (run: StreamRun) => () => unknown,
  ): void {
    const { kernel, address, self, tenure } = this.#owner;
    // The per-user limit applies only to streams that are opened from outside any actor. A stream that an
    // actor opens merely inherits the `subject` header of the message that the actor is handling.
    const subject = envelope.sender === undefined ? envelope.headers?.['subject'] : undefined;
    const refusal = this.#checkLimits(subject);
    if (refusal !== undefined) {
      kernel.discard(envelope, address, 'streams-full');
      sink.reject(refusal);
      return;
    }
    const run: StreamRun = new StreamRun(kernel, { self, tenure, envelope, sink, onValue }, (failure) => {
      onEnd?.();
      if (this.#runningStreams.delete(run)) this.#adjustUserCount(subject, -1);
      counts[failure === undefined ? 'ok' : outcomeOf(failure.error)] += 1;
      if (failure === undefined) return;
      const isReported = !sink.closed;
      sink.reject(toCallerError(this.#owner.address, envelope.method.name, failure.error));
      this.#onFailure(failure.error, isReported, envelope.method.name);
    });
    this.#runningStreams.add(run);
    this.#adjustUserCount(subject, 1);
    run.start(createHandler(run));
  }

  end(reason: StopReason): void {
    if (this.isEmpty) return;
    const error = streamEndedError(this.#owner.address, reason);
    for (const run of [...this.#runningStreams]) run.stop(error);
  }

  #checkLimits(subject: string | undefined): ActorError | undefined {
    const { streamsMax, subjectStreamsMax } = this.#limits;
    if (this.#runningStreams.size >= streamsMax) return streamsFullError(this.#owner.address, streamsMax);
    if (subject === undefined || (this.#streamCountByUser.get(subject) ?? 0) < subjectStreamsMax)
      return undefined;
    return subjectStreamsFullError(this.#owner.address, subjectStreamsMax);
  }

  #adjustUserCount(subject: string | undefined, added: number): void {
    if (subject === undefined) return;
    const count = (this.#streamCountByUser.get(subject) ?? 0) + added;
    if (count > 0) this.#streamCountByUser.set(subject, count);
    else this.#streamCountByUser.delete(subject);
  }
}
