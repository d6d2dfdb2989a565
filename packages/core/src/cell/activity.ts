// What an actor is doing: one thing at a time, a handler, a hook or a timer's body, from its first line to its end. The
// order of such runs is in life.ts. The fields of a cell are private by declaration and not by `#`: V8 keeps an object with
// this many `#` fields in a slow form, four times as large. And they are `declare`d and set by the constructors: V8 runs the
// initializers of each class as a function of its own, which would make spawning half again as slow.

import { terminated } from '../contract/failure.ts';
import type { Kernel } from '../kernel/kernel.ts';
import type { Headers } from '../contract/envelope.ts';
import type { ActorRef } from '../contract/ref.ts';
import type { Run, Speaker } from '../kernel/run.ts';
import type { Tenure } from '../kernel/ownership.ts';
import { Extras } from './extras.ts';
import type { Child } from './family.ts';
import { isThenable } from './thenable.ts';
import { Works } from '../kernel/works.ts';

export type Failure = { readonly error: unknown } | undefined;

export abstract class Activity<C extends Child<C>> implements Speaker {
  declare readonly kernel: Kernel;
  abstract readonly self: ActorRef;
  abstract readonly address: string;
  abstract readonly ownership: Tenure | undefined;
  abstract readonly headers: Headers | undefined;
  /** Something asynchronous is under way. */
  declare protected busy: boolean;
  /** The run that is under way; 0 for none. */
  declare runId: number;
  /** The same with all that belongs to it; undefined until somebody needs that. */
  declare private currentRun: Run | undefined;
  declare runsAt: number;
  /** Undefined until the first of them is used. */
  declare protected extras: Extras<C> | undefined;

  constructor(kernel: Kernel) {
    this.kernel = kernel;
    this.busy = false;
    this.runId = 0;
    this.currentRun = undefined;
    this.runsAt = 0;
    this.extras = undefined;
  }

  /** The extras, to change one. */
  protected extra(): Extras<C> {
    return (this.extras ??= new Extras());
  }

  /** Those of an entity: whoever else ends does so at once. */
  get works(): Works | undefined {
    return this.ownership && (this.extra().works ??= new Works(this.kernel.runtime));
  }

  /** It begins with no message any more, as it ends once its work is done. */
  protected get isFinishing(): boolean {
    return this.extras?.works?.areLast === true;
  }

  /** True while the actor starts neither messages nor timers, because its shard waits for a moment to move. */
  protected get isPaused(): boolean {
    return this.extras?.works?.isPaused === true;
  }

  /** False while it finishes its work or is paused. */
  protected get takesMail(): boolean {
    const works = this.extras?.works;
    return works === undefined || !(works.areLast || works.isPaused);
  }

  /** Of the message under way; undefined for what is none. */
  abstract readonly messageName: string | undefined;

  /** What is under way, with the chain that it belongs to. */
  protected abstract newRun(runId: number): Run;
  /** Goes on with what there is to do. */
  protected abstract rouse(): void;

  protected begin(): void {
    this.runId = this.kernel.nextRun();
  }

  protected end(): void {
    this.runId = 0;
    const run = this.currentRun;
    if (run === undefined) return;
    this.currentRun = undefined;
    run.limit?.cancel();
    // Whatever it has begun may keep it for long, as a socket does.
    run.limit = run.aborter = undefined;
  }

  /** Runs a body to its end; throwing and rejecting are one. */
  protected perform(body: () => unknown, promising: boolean, done: (failure: Failure) => void): void {
    const over = (failure: Failure): void => {
      // As in a handler: to throw the reason of one's own aborted signal is not a failure.
      const gaveUp = failure !== undefined && this.gaveUpWith(failure.error);
      this.end();
      done(gaveUp ? undefined : failure);
    };
    this.begin();
    let result: unknown;
    let waits: boolean;
    try {
      result = promising ? this.kernel.runAs(this.asRun(), body) : this.kernel.isolate(body);
      waits = isThenable(result);
    } catch (error) {
      over({ error });
      return;
    }
    if (!waits) over(undefined);
    else this.follow(result, over);
  }

  /** Calls back when the promise settles, unless the run has been cut off; until then nothing else runs. */
  protected follow(promise: unknown, over: (failure: Failure, value?: unknown) => void): void {
    const { runId, kernel } = this;
    this.busy = true;
    kernel.runs.add(this);
    const settle = (failure: Failure, value?: unknown): void => {
      if (this.runId !== runId) return;
      this.busy = false;
      kernel.runs.remove(this);
      const before = kernel.current;
      kernel.current = this;
      over(failure, value);
      kernel.current = before;
      this.rouse();
    };
    const fail = (error: unknown): void => settle({ error });
    // Even a promise may be changed so that it throws here, or calls back at once.
    try {
      void Promise.resolve(promise).then((value) => settle(undefined, value), fail);
    } catch (error) {
      kernel.runtime.microtask(() => fail(error));
    }
  }

  /** Forgets the run that is under way: what comes of it reaches nobody. */
  protected abandon(): void {
    this.abort();
    if (this.busy) this.kernel.runs.remove(this);
    this.busy = false;
    this.end();
  }

  /** Gives what is under way so long to end, and then calls `late`. */
  protected limitTo(ms: number, late: () => void): void {
    this.asRun().limit ??= this.kernel.runtime.after(ms, late);
  }

  /** The run under way as the chain of asks knows it. */
  protected asRun(): Run {
    this.currentRun ??= this.newRun(this.runId);
    return this.currentRun;
  }

  cause(): Run {
    return this.asRun();
  }

  /** Whether the code that calls belongs to the run under way, and not to one that still has something to do; undefined where that is not known. */
  protected speaks(): boolean | undefined {
    if (this.runId === 0) return false;
    const speaker = this.kernel.speaker();
    return speaker === undefined ? undefined : speaker === this || speaker === this.currentRun;
  }

  /** Aborts with the run that is under way. */
  protected controller(): AbortController {
    return (this.asRun().aborter ??= new AbortController());
  }

  /** The signal of the run under way is aborted, and this error is its reason: the run gave up. */
  protected gaveUpWith(error: unknown): boolean {
    const signal = this.currentRun?.aborter?.signal;
    return signal?.aborted === true && signal.reason === error;
  }

  protected abort(
    reason: unknown = terminated(this.address, 'stops'),
    controller: AbortController = this.controller(),
  ): void {
    // Who listens runs as this actor, whoever stops it.
    const { kernel } = this;
    const before = kernel.current;
    kernel.current = this;
    this.kernel.isolate(() => controller.abort(reason));
    kernel.current = before;
  }
}
