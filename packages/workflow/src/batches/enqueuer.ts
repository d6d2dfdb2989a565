// Implements `enqueue`: collects concurrent calls into batches. A call resolves only once its job is stored.
//
// A batch is one message, so it could carry only one caller's context. A call that has a context, or an option that a
// batch can't store for each job, therefore starts a run of its own. So does a call that no other has joined.

import { ActorError, type Interceptor, isActorError } from '@actor/core';
import { isInHandler } from '@actor/core/internal';
import { messageOf, unlessAborted } from '@actor/core/plugin';
import { startRetryMaxMs } from '../history/starts.ts';
import { retryStart } from '../retry-ask.ts';
import { RunCall } from '../run-call.ts';
import { type EnqueueOptions, enqueueOptions, RemoteRunHandle } from '../run-handle.ts';
import { newToken } from '../token.ts';
import { WorkflowError } from '../workflow-error.ts';
import { batchId, runIdAt } from '../runs/batch-ids.ts';
import { fitsInBatch, serializeInput, type StartAllTarget } from './start-all.ts';

interface Job {
  readonly text: string;
  readonly resolve: (id: string) => void;
  readonly reject: (error: unknown) => void;
}

interface OpenBatch {
  readonly jobs: Job[];
  readonly timeoutMs: number;
  readonly untilMs: number;
  bytes: number;
}

/** How long a batch collects jobs while an earlier one is in flight. It bounds the delay that a stuck batch causes. */
const lingerMaxMs = 25;

export class Enqueuer {
  readonly #target: StartAllTarget;
  readonly #sendInterceptors: readonly Interceptor[];
  /** The batches that have not been sent, by the timeout of their calls. */
  readonly #openBatches = new Map<number, OpenBatch>();
  #batchesInFlight = 0;

  constructor(target: StartAllTarget, interceptors: readonly Interceptor[]) {
    this.#target = target;
    this.#sendInterceptors = interceptors.filter((interceptor) => interceptor.send !== undefined);
  }

  async enqueue(input: unknown, options: EnqueueOptions | undefined): Promise<string> {
    const { timeoutMs, signal, subject, label, afterMs, at } = enqueueOptions.read(options);
    signal?.throwIfAborted();
    // An interceptor may take a trace, a user or a tenant from the async context, and a handler passes on its headers.
    const hasContext =
      this.#sendInterceptors.some((interceptor) => interceptor.hasContext?.() !== false) ||
      isInHandler(this.#target.refOf('any'));
    if (hasContext || (subject ?? label ?? afterMs ?? at) !== undefined)
      return this.#startOwnRun(input, { ...options, timeoutMs });
    const { text, bytes } = serializeInput(this.#target, input, 'The input');
    const stored = new Promise<string>((resolve, reject) =>
      this.#add({ text, resolve, reject }, bytes, Math.min(timeoutMs, startRetryMaxMs)),
    );
    return unlessAborted(stored, signal);
  }

  async #startOwnRun(input: unknown, options: EnqueueOptions): Promise<string> {
    const { runtime, protocol, refOf } = this.#target;
    const id = newToken(runtime, 16);
    const call = new RunCall(runtime, { retryMs: options.timeoutMs });
    try {
      await new RemoteRunHandle(id, refOf(id), protocol, runtime, { call }).start(input, options);
      return id;
    } catch (error) {
      if (error instanceof WorkflowError || error === options.signal?.reason) throw error;
      throw describeFailure(error, id, call);
    }
  }

  #add(job: Job, bytes: number, timeoutMs: number): void {
    const last = this.#openBatches.get(timeoutMs);
    if (last !== undefined && !fitsInBatch(last.jobs.length + 1, last.bytes + bytes)) this.#close(last);
    const batch = this.#openBatches.get(timeoutMs) ?? this.#open(timeoutMs);
    batch.jobs.push(job);
    batch.bytes += bytes;
  }

  #open(timeoutMs: number): OpenBatch {
    const { runtime } = this.#target;
    const batch = { jobs: [], bytes: 0, timeoutMs, untilMs: runtime.monotonicMs() + timeoutMs };
    this.#openBatches.set(timeoutMs, batch);
    if (this.#batchesInFlight === 0) runtime.macrotask(() => this.#close(batch));
    else runtime.after(lingerMaxMs, () => this.#close(batch));
    return batch;
  }

  /** Sends a batch, unless it has been sent. */
  #close(batch: OpenBatch): void {
    if (this.#openBatches.get(batch.timeoutMs) !== batch) return;
    this.#openBatches.delete(batch.timeoutMs);
    this.#batchesInFlight += 1;
    void (batch.jobs.length === 1 ? this.#startEach(batch) : this.#startTogether(batch)).then(() => {
      this.#batchesInFlight -= 1;
      // Send the open batches after a macrotask, so that the callers that were just answered can add their next jobs.
      for (const next of this.#openBatches.values()) this.#target.runtime.macrotask(() => this.#close(next));
    });
  }

  async #startEach({ jobs, untilMs }: OpenBatch): Promise<void> {
    const { runtime, values } = this.#target;
    const timeoutMs = Math.max(1, Math.ceil(untilMs - runtime.monotonicMs()));
    const start = async (text: string): Promise<string> =>
      this.#startOwnRun(values.read(text || undefined), { timeoutMs });
    await Promise.all(jobs.map(({ text, resolve, reject }) => start(text).then(resolve, reject)));
  }

  async #startTogether(batch: OpenBatch): Promise<void> {
    const { runtime, refOf } = this.#target;
    const { jobs, timeoutMs, untilMs } = batch;
    const id = batchId(newToken(runtime, 16), 0);
    const request = { inputs: jobs.map(({ text }) => text), retryMs: timeoutMs };
    const call = new RunCall(runtime, { key: id });
    let mayBeStoredEarlier = false;
    try {
      await retryStart(runtime, { timeoutMs, untilMs }, (options) => {
        mayBeStoredEarlier = call.mayHaveRun;
        return call.attempt(() => refOf(id).ask['workflow-batch'](request, options));
      });
      for (const [at, job] of jobs.entries()) job.resolve(runIdAt({ batch: id, at }));
    } catch (error) {
      // A worker whose schema is stricter than this node's rejects the whole batch for one input.
      if (isInputRejected(error) && !mayBeStoredEarlier) return this.#startEach(batch);
      for (const [at, job] of jobs.entries())
        job.reject(describeFailure(error, runIdAt({ batch: id, at }), call));
    }
  }
}

const isInputRejected = (error: unknown): boolean =>
  isActorError(error, 'ACTOR_PAYLOAD_INVALID') ||
  isActorError(error, 'ACTOR_NOT_SERIALIZABLE') ||
  (error instanceof WorkflowError && error.code === 'WORKFLOW_TOO_LARGE');

/** Returns the error for one caller, with the outcome of all attempts, and the id under which its job may be stored. */
function describeFailure(cause: unknown, id: string, { mayHaveRun }: RunCall): ActorError {
  const error = isActorError(cause) ? cause : undefined;
  return new ActorError(error?.code ?? 'ACTOR_REMOTE', messageOf(cause), {
    cause,
    details: { ...error?.details, id },
    retryable: error?.retryable,
    outcome: mayHaveRun ? 'unknown' : 'none',
  });
}
