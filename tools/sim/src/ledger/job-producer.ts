// Enqueues waves of concurrent jobs around the faults, as an application should, and checks that each job takes effect as
// its caller was told. Some calls have so short a timeout that they end with the outcome `none` or `unknown`.
import { isActorError, type Runtime } from '@actor/core';
import { messageOf, pause } from '@actor/core/plugin';
import type { RandomStream } from '@actor/core/testkit';
import type { JobQueues } from './job-workflows.ts';
import type { JobForm, Ledger, QueuedJob } from './ledger.ts';
import { recoveryMs } from './provider.ts';
import { untilStored } from './store-outages.ts';

export interface JobProducerOptions {
  readonly queues: JobQueues;
  readonly ledger: Ledger;
  readonly runtime: Runtime;
  readonly random: RandomStream;
  /** True if a job may be deleted before its status is read. */
  readonly hasShortKeep: boolean;
}

/** What the caller knows in the end: that the job is stored under an id, that it is not, or neither. */
type Answer = { readonly id: string } | 'none' | 'unknown';

const pollMs = 500;
const startTimeoutMs = 20_000;
/** A job ends within this time after the faults, although a crash or a failed write may delay it by 30 s each. */
const jobMaxMs = 180_000;
/** An id remembers its deleted job for at least this long. */
const tombstoneMs = 60_000;

export class JobProducer {
  readonly #options: JobProducerOptions;
  readonly #answers = new Map<QueuedJob, Promise<Answer>>();
  /** The jobs whose ids may have been free again when their callers started them. */
  readonly #reused = new Set<QueuedJob>();

  constructor(options: JobProducerOptions) {
    this.#options = options;
  }

  /** Enqueues a few jobs at once. */
  enqueueWave(): void {
    const { random } = this.#options;
    const form = random.pick(['batched', 'batched', 'unbatched'] as const);
    const timeoutMs = random.pick([5, 300, 2_000, 120_000]);
    for (let left = 1 + random.below(5); left > 0; left -= 1) {
      const shape = random.pick(['quick', 'quick', 'quick', 'large', 'flaky', 'two-steps'] as const);
      void this.#enqueue(this.#open(form, shape, random.pick([0, 300, 3_000, 8_000])), timeoutMs);
    }
  }

  /** Checks the jobs so far, and that new ones succeed and keep their order. Call it after the last fault. */
  async finish(): Promise<void> {
    const { ledger, runtime } = this.#options;
    while (ledger.wasDisruptedSince(ledger.nowMs - recoveryMs)) await pause(runtime, pollMs);
    const enqueue = async (job: QueuedJob): Promise<void> => {
      const startMs = ledger.nowMs;
      const answer = await this.#enqueue(job, 2_000);
      if (typeof answer === 'string' || ledger.nowMs - startMs >= 2_000)
        this.#violate(job, 'could not be enqueued after the faults');
    };
    const openLimited = (): QueuedJob => this.#open('unbatched', 'limited', 100);
    const earlier = Array.from({ length: 6 }, openLimited);
    await Promise.all([...earlier, this.#open('batched', 'quick', 0)].map(enqueue));
    const last = openLimited();
    await enqueue(last);
    await Promise.all([...this.#answers].map(async ([job, answer]) => this.#untilDone(job, await answer)));
    for (const [job, answer] of this.#answers) this.#checkEffect(job, await answer);
    this.#checkOrder(earlier, last);
  }

  #open(form: JobForm, shape: QueuedJob['shape'], stepMs: number): QueuedJob {
    const { jobs } = this.#options.ledger;
    const name = `${form}-${shape}-${jobs.size + 1}`;
    const job = { name, form, shape, stepMs, ids: new Set<string>(), keys: new Set<string>() };
    jobs.set(name, job);
    return job;
  }

  #enqueue(job: QueuedJob, timeoutMs: number): Promise<Answer> {
    const { queues, ledger } = this.#options;
    const startMs = ledger.nowMs;
    const report = (outcome: string, id: unknown): void => {
      ledger.note(undefined, `${job.name}: enqueue() ends with the outcome ${outcome}, id ${String(id)}`);
      ledger.count(`${job.form} jobs with the outcome ${outcome}`);
    };
    ledger.note(undefined, `${job.name}: enqueue() begins`);
    const answer = queues[job.form].enqueue(job.name, { timeoutMs }).then(
      (id) => {
        report('stored', id);
        return { id };
      },
      (error: unknown) => {
        const { outcome, details } = isActorError(error) ? error : { outcome: undefined, details: undefined };
        const id = details?.['id'];
        report(String(outcome), id);
        if (outcome === 'none') return outcome;
        if (typeof id === 'string') return this.#startAgain(job, id, startMs);
        this.#violate(job, `failed without an id: ${messageOf(error)}`);
        return 'unknown';
      },
    );
    this.#answers.set(job, answer);
    return answer;
  }

  /** Finishes a call whose outcome is unknown. */
  async #startAgain(job: QueuedJob, id: string, enqueuedMs: number): Promise<Answer> {
    const { ledger, hasShortKeep } = this.#options;
    try {
      const started = await untilStored(this.#options, () => this.#start(job, id));
      ledger.note(undefined, `${job.name}: start() says started: ${started}`);
      ledger.count(
        `${job.form} jobs that start() ${started ? 'started' : 'found'} after the outcome unknown`,
      );
      if (hasShortKeep && ledger.nowMs - enqueuedMs > tombstoneMs) this.#reused.add(job);
      return { id };
    } catch (error) {
      this.#violate(job, `could not be finished with start(): ${messageOf(error)}`);
      return 'unknown';
    }
  }

  /** Starts the job unless it is stored, and returns true if it did. */
  async #start(job: QueuedJob, id: string): Promise<boolean> {
    const { queues } = this.#options;
    for (;;) {
      try {
        const { started } = await queues[job.form].get(id).start(job.name, { timeoutMs: startTimeoutMs });
        return started === true;
      } catch (error) {
        if (!isActorError(error, 'ACTOR_ASK_TIMEOUT')) throw error;
      }
    }
  }

  /** Waits without a call to the job, because a call would wake a job that the engine has forgotten. */
  async #untilDone(job: QueuedJob, answer: Answer): Promise<void> {
    if (typeof answer === 'string') return;
    const { queues, ledger, runtime, hasShortKeep } = this.#options;
    for (const endMs = ledger.nowMs + jobMaxMs; job.hasReturned !== true && ledger.nowMs < endMs;)
      await pause(runtime, pollMs);
    const handle = queues[job.form].get(answer.id);
    if (job.hasReturned !== true)
      return this.#violate(job, `never ended: ${JSON.stringify(await handle.status())}`);
    const result = hasShortKeep ? job.name : await handle.result().catch(messageOf);
    if (result !== job.name) this.#violate(job, `has the result "${result}"`);
  }

  #checkEffect(job: QueuedJob, answer: Answer): void {
    const { ids, keys } = job;
    if (answer === 'none' && ids.size > 0) this.#violate(job, 'ran after the outcome none');
    if (keys.size > 1 && !this.#reused.has(job)) this.#violate(job, `took effect under ${keys.size} keys`);
    if (typeof answer !== 'string' && [...ids].some((id) => id !== answer.id))
      this.#violate(job, `has the id ${answer.id}, but ran as ${[...ids].join(' and ')}`);
  }

  #checkOrder(earlier: readonly QueuedJob[], last: QueuedJob): void {
    this.#options.ledger.count('queues whose order was checked');
    const overtaken = earlier.filter(({ startedMs = 0 }) => startedMs > (last.startedMs ?? Infinity));
    if (overtaken.length > 0) this.#violate(last, `overtook ${overtaken.length} acknowledged jobs`);
  }

  #violate({ name }: QueuedJob, text: string): void {
    this.#options.ledger.violate('job', undefined, `${name} ${text}.`);
  }
}
