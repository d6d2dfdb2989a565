// One seed of `pnpm sim lasting`: one fault lasts for five minutes under keyed load, and the cluster must stay available.
import { messageOf } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { type Job, type Outcome, replayCommand } from '../job.ts';
import { simulateCopies } from './copies/simulate.ts';
import { Deployment, shardCount, shardsOf } from './deployment.ts';
import { drawFault } from './faults.ts';
import { drawPlan, type Plan } from './plan.ts';
import { judge, type Problem, recoveryMs, type Sample, showTime } from './verdict.ts';
import { Workload } from './workload.ts';

/** The duration of the load before the fault, and again after the recovery. */
const calmMs = 15_000;
const sampleEveryMs = 500;
const runMaxMs = 1_800_000;

export async function simulateLasting(job: Job): Promise<Outcome> {
  if (job.size?.copies === true) return simulateCopies(job);
  const run = new LastingRun(job);
  const { simulation, plan, problems } = run;
  await simulation
    .settle(run.run(), { withinMs: runMaxMs })
    .catch((error: unknown) => problems.push({ check: 'the run ends', text: messageOf(error) }));
  const checks = [...new Set(problems.map(({ check }) => check))];
  const result = checks.length === 0 ? 'passed' : 'FAILED';
  const lines = [
    `Seed ${job.seed} breaks these checks (the fault lasts from 0 s to ${plan.faultMs / 1_000} s):`,
    ...problems.flatMap((problem) => run.explain(problem)),
    `To run it again: ${replayCommand(job)}`,
  ];
  return {
    job,
    traceHash: simulation.traceHash(),
    stats: { virtualMs: Math.round(simulation.nowMs), events: simulation.events, messages: 0, faults: 1 },
    counts: {
      'acknowledged calls': run.workload.calls.filter(({ error }) => error === undefined).length,
      [`fault ${plan.fault}${plan.victim === 'all' ? ' on all nodes' : ''}: ${result}`]: 1,
      ...Object.fromEntries(checks.map((check) => [`seeds that break "${check}"`, 1])),
    },
    summary: `Seed ${job.seed} ${result}: ${run.drawn.join('; ')}`,
    failure: checks.length === 0 ? undefined : lines.join('\n  '),
    ...(job.isTold === true && { story: run.story() }),
  };
}

class LastingRun {
  readonly simulation: Simulation;
  readonly plan: Plan;
  readonly workload: Workload;
  readonly drawn: string[];
  readonly problems: Problem[] = [];
  readonly #deployment: Deployment;
  readonly #samples: Sample[] = [];
  readonly #events: { readonly atMs: number; readonly text: string }[] = [];
  #singleton = { node: '', epoch: -1 };
  #startMs = 0;

  constructor({ seed, size, isTold }: Job) {
    this.simulation = new Simulation({ seed });
    this.plan = drawPlan(this.simulation.random('plan'), size);
    const { backend, nodes, hasGossip, hasLocks } = this.plan;
    this.drawn = [
      `${backend}, ${nodes} nodes, ${hasGossip ? 'gossip' : 'heartbeats'}, ${hasLocks ? 'locks' : 'no locks'}`,
    ];
    this.#deployment = new Deployment(this.simulation, this.plan, {
      onSingletonAct: (node, epoch) => this.#checkSingleton(node, epoch),
      onLog: isTold === true ? (line) => this.#note(line) : undefined,
    });
    this.workload = new Workload(this.#deployment);
  }

  async run(): Promise<void> {
    const { simulation, plan, workload, problems } = this;
    const deployment = this.#deployment;
    await deployment.start();
    if (plan.hasLocks) workload.holdLocks();
    const loading = workload.run();
    this.#sample();
    await deployment.sleep(calmMs);

    const fault = drawFault(deployment, plan, simulation.random('fault'));
    this.drawn.push(`leaders ${deployment.leaders().join(', ')}`, fault.description);
    const startMs = (this.#startMs = simulation.nowMs);
    this.#note(`the fault starts: ${fault.description}`);
    await fault.hold();
    this.#note('the fault ends');
    await deployment.sleep(recoveryMs);
    this.#checkShares();
    await deployment.sleep(calmMs);
    workload.stop();
    await loading;

    const { calls, lockAborts, violations } = workload;
    const hitsAll = plan.victim === 'all';
    problems.push(
      ...judge({ startMs, faultMs: plan.faultMs, fault, hitsAll, samples: this.#samples, calls, lockAborts }),
    );
    try {
      await workload.checkEffects(simulation.random('reader').pick(deployment.nodes));
    } finally {
      problems.push(...violations.slice(0, 10).map((text) => ({ check: 'safety', text })));
    }
  }

  /** Returns the lines that report a problem, with each node's health at its time. */
  explain({ check, text, atMs }: Problem): readonly string[] {
    const sample = atMs === undefined ? undefined : this.#samples.findLast((one) => one.atMs <= atMs);
    return [`${check}: ${text}`, ...(sample?.nodes.map((node) => `    ${showHealth(node)}`) ?? [])];
  }

  /** Returns the nodes' logs, the changes of their health and the failed calls, in order. */
  story(): readonly string[] {
    const failures = this.workload.calls.flatMap(({ atMs, node, target, wasReady, error }) => {
      const text = `a call to ${target} through ${wasReady ? 'ready' : 'unready'} ${node} will fail: ${error?.code}`;
      return error === undefined ? [] : { atMs, text };
    });
    return [...this.#events, ...failures]
      .sort((a, b) => a.atMs - b.atMs)
      .map(({ atMs, text }) => `${showTime(atMs - this.#startMs)}: ${text}`);
  }

  #sample(): void {
    const nodes = this.#deployment.nodes.map(({ name, cluster }) => ({ name, ...cluster.health() }));
    const before = this.#samples.at(-1)?.nodes;
    for (const [at, node] of nodes.entries())
      if (node.ready !== before?.[at]?.ready) this.#note(showHealth(node));
    this.#samples.push({ atMs: this.simulation.nowMs, nodes });
    this.simulation.after(sampleEveryMs, () => this.#sample());
  }

  /** A node has its share if it owns at least half of an even split of the shards. */
  #checkShares(): void {
    const { nodes } = this.#deployment;
    if (nodes.every((node) => 2 * shardsOf(node) >= shardCount / nodes.length)) return;
    const text = `the nodes own ${nodes.map(shardsOf).join(', ')} of ${shardCount} shards`;
    this.problems.push({ check: 'share after recovery', text, atMs: this.simulation.nowMs });
  }

  /** Two instances overlap if the older one acts after the newer one has. */
  #checkSingleton(node: string, epoch = -1): void {
    const newest = this.#singleton;
    if (epoch > newest.epoch) this.#singleton = { node, epoch };
    else if (epoch < newest.epoch || node !== newest.node)
      this.workload.violations.push(
        `at ${showTime(this.simulation.nowMs - this.#startMs)}, the singleton acted on ${node} in epoch ${epoch}, ` +
          `after it had on ${newest.node} in epoch ${newest.epoch}`,
      );
  }

  #note(text: string): void {
    this.#events.push({ atMs: this.simulation.nowMs, text });
  }
}

const showHealth = ({ name, ready, reasons, warnings = [] }: Sample['nodes'][number]): string =>
  [
    `${name} is ${ready ? 'ready' : 'NOT ready'}`,
    ...reasons,
    ...warnings.map((one) => `warning: ${one}`),
  ].join(' | ');
