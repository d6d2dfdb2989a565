// Implements `enqueue`. A call resolves only once its job is stored.
//
// By default, a job is started like any run. In a batched workflow, every job is stored in a batch, even if it is the only
// one, so that its id and its behaviour don't depend on other callers. Concurrent calls share a batch. But a batch is one
// message and carries only one caller's context, so a call that has a context gets a batch of its own.

import { ActorError, type Interceptor, isActorError } from '@actor/core';
import { isInHandler } from '@actor/core/internal';
import { messageOf, optionsError, unlessAborted } from '@actor/core/plugin';
import { startRetryMaxMs } from '../history/starts.ts';
import { retryStart } from '../handle/retry-ask.ts';
import { RunCall } from '../handle/run-call.ts';
import type { EnqueueOptions } from '../contract/run-handle.ts';
import { enqueueOptions } from '../handle/call-options.ts';
import { RemoteRunHandle } from '../handle/run-handle.ts';
import { WorkflowError } from '../contract/workflow-error.ts';
import { newEnqueuedBatchId, newEnqueuedRunId, runIdAt } from '../handle/batch-ids.ts';
import { fitsInBatch, serializeInput, type StartAllTarget } from './start-all.ts';

interface Job {
  readonly text: string;
  readonly resolve: (id: string) => void;
  readonly reject: (error: unknown) => void;
}

interface OpenBatch {
  readonly jobs: Job[];
  readonly timeoutMs: number;
  bytes: number;
}

/** How long a batch collects jobs while an earlier one is in flight. It bounds the delay that a stuck batch causes. */
const lingerMaxMs = 25;

/** Starts a job of a workflow that is not batched, and returns its new id. */
export async function enqueueRun(
  { runtime, protocol, refOf, hasShortIds }: StartAllTarget,
  input: unknown,
  options: EnqueueOptions | undefined,
): Promise<string> {
  const { timeoutMs, signal } = enqueueOptions.read(options);
  signal?.throwIfAborted();
  const id = newEnqueuedRunId(runtime, hasShortIds());
  const call = new RunCall(runtime, { retryMs: timeoutMs });
  try {
    await new RemoteRunHandle(id, refOf(id), protocol, runtime, { call, isIdGenerated: true }).start(
      input,
      options,
    );
    return id;
  } catch (error) {
    if (error instanceof WorkflowError || error === signal?.reason) throw error;
    throw describeFailure(error, id, call);
  }
}

/** Collects the jobs of a batched workflow. */
export class BatchEnqueuer {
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
    const { timeoutMs: wantedMs, signal, ...runOptions } = enqueueOptions.read(options);
    // Only a run with its own entity has an index row, by which an erasure finds it.
    if (runOptions.subject !== undefined) return enqueueRun(this.#target, input, options);
    rejectRunOptions(runOptions);
    signal?.throwIfAborted();
    const timeoutMs = Math.min(wantedMs, startRetryMaxMs);
    const { text, bytes } = serializeInput(this.#target, input, 'The input');
    // An interceptor may take a trace, a user or a tenant from the async context, and a handler passes on its headers.
    const hasContext =
      this.#sendInterceptors.some((interceptor) => interceptor.hasContext?.() !== false) ||
      isInHandler(this.#target.refOf('any'));
    const stored = new Promise<string>((resolve, reject) => {
      const job = { text, resolve, reject };
      if (hasContext) void this.#send([job], timeoutMs);
      else this.#add(job, bytes, timeoutMs);
    });
    return unlessAborted(stored, signal);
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
    const batch = { jobs: [], bytes: 0, timeoutMs };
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
    void this.#send(batch.jobs, batch.timeoutMs).then(() => {
      this.#batchesInFlight -= 1;
      // Send the open batches after a macrotask, so that the callers that were just answered can add their next jobs.
      for (const next of this.#openBatches.values()) this.#target.runtime.macrotask(() => this.#close(next));
    });
  }

  /** Stores the jobs as one batch, and settles their calls. The timeout starts here, so that waiting for other calls doesn't shorten it. */
  async #send(
    jobs: readonly Job[],
    timeoutMs: number,
    untilMs = this.#target.runtime.monotonicMs() + timeoutMs,
  ): Promise<void> {
    const { runtime, refOf, hasShortIds } = this.#target;
    const id = newEnqueuedBatchId(runtime, hasShortIds());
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
      if (mayBeStoredEarlier || !isInputRejected(error))
        for (const [at, job] of jobs.entries())
          job.reject(describeFailure(error, runIdAt({ batch: id, at }), call));
      else if (jobs.length === 1) jobs[0]?.reject(error);
      // A worker whose schema is stricter than this node's rejects the whole batch for one input.
      else await Promise.all(jobs.map((job) => this.#send([job], timeoutMs, untilMs)));
    }
  }
}

/** @throws ACTOR_CONFIG_INVALID if any of these options is set. */
function rejectRunOptions(options: Omit<EnqueueOptions, 'timeoutMs' | 'signal'>): void {
  const message = "can't be stored for a job of a batched workflow. Start this job with get(id).start()";
  const issues = Object.entries(options).flatMap(([path, value]) =>
    value === undefined ? [] : { path, message },
  );
  if (issues.length > 0) throw optionsError(issues);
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
