// A `handle` interceptor that rejects messages to the generated runs, and a caller that sends such messages just before a
// step ends, so that the run has a step to lose and a write to make. The interceptor also rejects the first delivery of
// some ordinary outbox messages. The other rules then check that a rejection affects nothing else.
import type { Intercepted, Interceptor } from '@actor/core';
import { errorHead, pause } from '@actor/core/plugin';
import type { RandomStream, Simulation } from '@actor/core/testkit';
import type { Workflows } from '@actor/workflow';
import { type Messages, Payment, storeKeyOf } from './interpreter.ts';
import type { Ledger, RunRecord } from './ledger.ts';
import type { OutboxSender } from './outbox-sender.ts';
import { injected } from './provider.ts';
import type { RepeatCheck, Worker } from './repeat-check.ts';

export interface ScreeningOptions {
  readonly simulation: Simulation;
  readonly ledger: Ledger;
  readonly repeats: RepeatCheck;
  readonly runs: Workflows<Messages>;
  readonly outbox: OutboxSender | undefined;
}

const unwantedMark = 'unwanted-';
const unwantedMax = 30;
/** How long the asynchronous interceptor holds a message. The run's other messages wait meanwhile. */
const holdMaxMs = 300;
/** In this simulation, only an outbox sends these messages to a run. */
const outboxMessages = new Set(['run', 'note', 'workflow-reply']);

export class Screening {
  readonly #options: ScreeningOptions;
  readonly #random: RandomStream;
  /** The calls that send an unwanted message. Each run has at most one. */
  readonly #sending = new Map<RunRecord, Promise<void>>();
  /** The outbox messages that have been delivered before. */
  readonly #delivered = new Set<string>();
  #sent = 0;

  constructor(options: ScreeningOptions) {
    this.#options = options;
    this.#random = options.simulation.random('screening');
  }

  /** May send the run an unwanted message, which arrives at about the end of a step that takes `stepMs`. */
  onStep(run: RunRecord, stepMs: number): void {
    const random = this.#random;
    if (this.#sent >= unwantedMax || this.#sending.has(run) || !random.chance(0.4)) return;
    const id = `${unwantedMark}${(this.#sent += 1)}`;
    const delayMs = Math.max(0, stepMs - random.below(holdMaxMs));
    const due = new Promise<void>((resolve) => this.#options.simulation.after(delayMs, resolve));
    const sending = due.then(() => this.#send(run, id)).finally(() => this.#sending.delete(run));
    this.#sending.set(run, sending);
  }

  get isActive(): boolean {
    return this.#sending.size > 0;
  }

  /** Resolves when the sender of each unwanted message has got its answer. */
  async idle(): Promise<void> {
    await Promise.all(this.#sending.values());
  }

  createInterceptor(worker: Worker): Interceptor {
    return {
      handle: (message, next) => {
        if (message.protocol !== Payment.name) return next();
        const text = JSON.stringify([message.recipient, message.name, message.payload]);
        const isUnwanted = text.includes(unwantedMark);
        const isQueued = outboxMessages.has(message.name);
        const isFirst = isQueued && !this.#delivered.has(text);
        if (isFirst) this.#delivered.add(text);
        const random = this.#random;
        if (!isUnwanted && !(isFirst && random.chance(0.2))) return next();
        const isAsync = random.chance(0.6);
        const wasStepRunning = isAsync && this.#isStepRunning(message);
        const decide = (): unknown => {
          if (!isUnwanted && isAsync && random.chance(0.5)) return next();
          this.#countRejection(message, { isQueued, isAsync, wasStepRunning });
          // An error makes the outbox deliver the message again, and a refusal fails it.
          const isRefused = isUnwanted && !(isFirst && random.chance(0.5)) && isQueued;
          const why = `${injected} the interceptor rejects the message`;
          throw isRefused ? new worker.engine.core.ActorError('ACTOR_REFUSED', why) : new Error(why);
        };
        return isAsync ? pause(worker.runtime, random.below(holdMaxMs)).then(decide) : decide();
      },
    };
  }

  #runOf({ recipient }: Intercepted): RunRecord | undefined {
    const address = decodeURIComponent(recipient);
    return [...this.#options.ledger.runs.values()].find((run) => address.endsWith(`/${storeKeyOf(run)}`));
  }

  #isStepRunning(message: Intercepted): boolean {
    const run = this.#runOf(message);
    return run !== undefined && this.#options.repeats.isStepRunning(storeKeyOf(run));
  }

  #countRejection(
    message: Intercepted,
    {
      isQueued,
      isAsync,
      wasStepRunning,
    }: Readonly<Record<'isQueued' | 'isAsync' | 'wasStepRunning', boolean>>,
  ): void {
    const { ledger } = this.#options;
    const run = this.#runOf(message);
    ledger.note(run, `an interceptor rejects ${message.name}${isAsync ? ' after holding it' : ''}`);
    const kind = `${isQueued ? 'outbox' : 'plain'} messages`;
    ledger.count(`rejected ${kind}, by ${isAsync ? 'an async' : 'a sync'} interceptor`);
    if (this.#isStepRunning(message)) ledger.count(`rejected ${kind}, while a step was running`);
    else if (wasStepRunning) ledger.count(`rejected ${kind}, held while a step's outcome was written`);
    if (run?.isPadded === true) ledger.count(`rejected ${kind}, to a run above 2 kB`);
  }

  async #send(run: RunRecord, id: string): Promise<void> {
    const { ledger, runs, outbox } = this.#options;
    const runId = run.id ?? run.path;
    if (outbox !== undefined && this.#random.chance(0.6)) {
      const failure = await outbox.send(runId, { note: id });
      if (failure === undefined)
        ledger.violate('message', run, `${id} was rejected, but its sender was not told.`);
      return;
    }
    const answer = await runs
      .get(runId)
      .tell.note({ id }, { timeoutMs: Infinity })
      .then(
        () => 'an acknowledgement',
        (error: unknown) => errorHead(error).message,
      );
    if (!answer.includes(injected))
      ledger.violate('message', run, `${id} was rejected, but its sender got: ${answer}`);
  }
}
