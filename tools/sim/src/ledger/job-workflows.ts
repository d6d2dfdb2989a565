// The two workflows whose jobs `job-producer.ts` enqueues: a batched one, and one that is not. Their steps record
// their calls in the job, which the producer then checks.
import type { ClusterManager } from '@actor/cluster';
import { ask, protocol, type StateStoreFactory } from '@actor/core';
import { pause } from '@actor/core/plugin';
import type { Run, StepContext, Workflows } from '@actor/workflow';
import { type Engine, strict } from './engine.ts';
import type { JobForm, Ledger } from './ledger.ts';
import { injected } from './provider.ts';
import type { RepeatCheck, Worker } from './repeat-check.ts';

const messages = { run: ask<string, string>() };
const protocols = { batched: protocol('mail', messages), unbatched: protocol('report', messages) };

export type JobQueues = Readonly<Record<JobForm, Workflows<typeof messages>>>;

const limit = { name: 'printer', atOnce: 1 };

/** Returns the queues for a node that only enqueues. */
export function openJobQueues(cluster: ClusterManager, engine: Engine): JobQueues {
  const open = (form: JobForm): JobQueues[JobForm] =>
    engine.workflow.workflows(cluster, protocols[form], { batched: form === 'batched' });
  return { batched: open('batched'), unbatched: open('unbatched') };
}

interface JobEnvironment {
  readonly ledger: Ledger;
  readonly repeats: RepeatCheck;
  readonly worker: Worker;
}

export function hostJobs(
  cluster: ClusterManager,
  environment: JobEnvironment,
  options: { readonly store: StateStoreFactory; readonly keepMs: number; readonly stopTimeoutMs: number },
): void {
  const { engine } = environment.worker;
  const { workflow, workflows } = engine.workflow;
  for (const form of ['batched', 'unbatched'] as const) {
    const settings = { ...strict, batched: form === 'batched' };
    const code = workflow(protocols[form], (run, name) => execute(environment, run, name), settings);
    workflows(cluster, code, { ...options, shards: 2, deployGapMs: 0 });
  }
}

async function execute(
  { ledger, repeats, worker }: JobEnvironment,
  run: Pick<Run, 'id' | 'step'>,
  name: string,
): Promise<string> {
  const job = ledger.jobs.get(name);
  if (job === undefined) throw new Error(`The ledger has no job ${name}.`);
  const { shape, form, stepMs } = job;
  const work = async (step: 'send' | 'file', context: StepContext): Promise<string> => {
    const { key, attempt, signal } = context;
    ledger.note(
      undefined,
      `${name}: ${step} is called on ${worker.runtime.node}, attempt ${attempt}, key ${key}`,
    );
    const storeKey = `${protocols[form].name}/${run.id}`;
    const end = repeats.start({ step: `${name}/${step}`, worker, storeKey, context });
    job.startedMs ??= ledger.nowMs;
    job.ids.add(run.id);
    if (step === 'send') job.keys.add(key);
    if (stepMs > 0) await pause(worker.runtime, stepMs, signal);
    const fails = shape === 'flaky' && attempt === 1;
    end(fails ? 'failed' : 'succeeded');
    if (fails) throw new Error(`${injected} the first attempt of ${name}`);
    return shape === 'large' ? name.padEnd(5_000) : name;
  };
  const options = { retry: { max: 1, minMs: 200 }, limit: shape === 'limited' ? limit : undefined };
  await run.step('send', (context) => work('send', context), options);
  if (shape === 'two-steps') await run.step('file', (context) => work('file', context));
  job.hasReturned = true;
  return name;
}
