// One seed of `pnpm sim lasting`: one fault lasts for five minutes under keyed load, and the cluster must stay available.
// A seed that draws a load instead of a fault is also compared with runs in which the protection is off.
import { messageOf } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import { type Job, type Outcome, replayCommand } from '../job.ts';
import { compareWithControls } from './comparison.ts';
import { simulateCopies } from './copies/simulate.ts';
import { Deployment, type Node } from './deployment.ts';
import { drawFault, type Fault } from './faults.ts';
import type { Problem } from './injection.ts';
import { drawPlan, isLoad, type Plan } from './plan.ts';
import { judge, recoveryMs, type Sample, showTime } from './verdict.ts';
import { type Call, Workload } from './workload.ts';

/** The duration of the load before the fault, and again after the recovery. */
const calmMs = 15_000;
const sampleEveryMs = 500;
const shardsReturnWithinMs = 900_000;
const runMaxMs = 1_800_000;

export async function simulateLasting(job: Job): Promise<Outcome> {
  if (job.size?.copies === true) return simulateCopies(job);
  const run = new LastingRun(job);
  const { simulation, plan, problems } = run;
  let controlRuns = 0;
  const runControl = (number: number): Promise<readonly Call[]> => {
    controlRuns += 1;
    const control = new LastingRun({ ...job, isTold: false });
    return control.simulation.settle(control.runAsControl(number), { withinMs: runMaxMs });
  };
  try {
    await simulation.settle(run.run(), { withinMs: runMaxMs });
    if (isLoad(plan.fault)) problems.push(...(await compareWithControls(run.callsDuringFault, runControl)));
  } catch (error) {
    problems.push({
      check: controlRuns === 0 ? 'the run ends' : 'the control run ends',
      text: messageOf(error),
    });
  }
  const checks = [...new Set(problems.map(({ check }) => check))];
  const result = checks.length === 0 ? 'passed' : 'FAILED';
  const lines = [
    `Seed ${job.seed} breaks these checks (the fault lasts from 0 s to ${showTime(run.faultMs)}):`,
    ...problems.flatMap((problem) => run.explain(problem)),
    `To run it again: ${replayCommand(job)}`,
  ];
  return {
    job,
    traceHash: simulation.traceHash(),
    stats: { virtualMs: Math.round(simulation.nowMs), events: simulation.events, messages: 0, faults: 1 },
    counts: {
      'acknowledged calls': run.workload.calls.filter(({ error }) => error === undefined).length,
      ...(controlRuns > 0 && { 'runs without the protection': controlRuns }),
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
  #endMs: number | undefined;

  constructor({ seed, size, isTold }: Job) {
    this.simulation = new Simulation({ seed });
    this.plan = drawPlan(this.simulation.random('plan'), size);
    const { backend, nodes, hasGossip, hasLocks } = this.plan;
    this.drawn = [
      `${backend}, ${nodes} nodes, ${hasGossip ? 'gossip' : 'heartbeats'}, ${hasLocks ? 'locks' : 'no locks'}`,
    ];
    this.#deployment = new Deployment(this.simulation, this.plan, {
      onSingletonAct: (node, epoch) => this.#checkSingleton(node, epoch),
      onReplaced: (node) => this.#holdLocks(node),
      onLog: isTold === true ? (line) => this.#note(line) : undefined,
    });
    this.workload = new Workload(this.#deployment);
  }

  /** The length of the fault. A deploy can prolong a load. */
  get faultMs(): number {
    return (this.plan.hasDeploy || ['processor', 'leader', 'limit'].includes(this.plan.part)) &&
      this.#endMs !== undefined
      ? this.#endMs - this.#startMs
      : this.plan.faultMs;
  }

  get callsDuringFault(): readonly Call[] {
    return this.workload.calls.filter(
      ({ atMs }) => atMs >= this.#startMs && atMs < this.#startMs + this.faultMs,
    );
  }

  async run(): Promise<void> {
    const { simulation, plan, workload, problems } = this;
    const deployment = this.#deployment;
    const { loading } = await this.#start();
    this.#sample();
    await deployment.sleep(calmMs);

    const fault = await this.#holdFault();
    await deployment.sleep(recoveryMs);
    const hasMovedForLoad = plan.fault === 'saturating-handlers';
    if (!hasMovedForLoad) this.#checkShares();
    await deployment.sleep(calmMs);
    workload.stop();
    await loading;
    if (hasMovedForLoad) {
      // The balancer waits ten minutes before it returns shards to a node that they have saturated.
      const untilMs = simulation.nowMs + shardsReturnWithinMs;
      while (deployment.imbalance() !== undefined && simulation.nowMs < untilMs)
        await deployment.sleep(5_000);
      this.#checkShares();
    }

    const { calls, lockAborts, violations } = workload;
    const [startMs, faultMs, samples] = [this.#startMs, this.faultMs, this.#samples];
    problems.push(...judge({ startMs, faultMs, fault, plan, samples, calls, lockAborts }));
    try {
      problems.push(...((await fault.check?.()) ?? []));
      await workload.checkEffects(simulation.random('reader').pick(deployment.nodes));
    } finally {
      problems.push(...violations.slice(0, 10).map((text) => ({ check: 'safety', text })));
    }
  }

  /** Runs until the load has ended, with the protection off from its start. Each number gives another schedule. */
  async runAsControl(number: number): Promise<readonly Call[]> {
    const deployment = this.#deployment;
    const { loading } = await this.#start();
    await deployment.sleep(calmMs);
    deployment.turnProtectionOff();
    for (const { runtime } of deployment.nodes)
      for (let skipped = 0; skipped < number; skipped += 1) runtime.random();
    await this.#holdFault();
    this.workload.stop();
    await loading;
    return this.callsDuringFault;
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

  /** Starts the nodes and the workload. `loading` resolves when the workload has stopped. */
  async #start(): Promise<{ readonly loading: Promise<void> }> {
    await this.#deployment.start();
    for (const node of this.#deployment.nodes) this.#holdLocks(node);
    return { loading: this.workload.run() };
  }

  #holdLocks(node: Node): void {
    if (this.plan.hasLocks) this.workload.holdLocks(node);
  }

  async #holdFault(): Promise<Fault> {
    const { simulation } = this;
    const fault = drawFault(this.#deployment, this.plan, simulation.random('fault'));
    this.drawn.push(`leaders ${this.#deployment.leaders().join(', ')}`, fault.description);
    this.#startMs = simulation.nowMs;
    this.#note(`the fault starts: ${fault.description}`);
    await fault.hold();
    this.#endMs = simulation.nowMs;
    this.#note('the fault ends');
    return fault;
  }

  #sample(): void {
    const nodes = this.#deployment.nodes.map(({ name, cluster }) => ({ name, ...cluster.health() }));
    const before = this.#samples.at(-1)?.nodes;
    for (const node of nodes)
      if (node.ready !== before?.find(({ name }) => name === node.name)?.ready) this.#note(showHealth(node));
    this.#samples.push({ atMs: this.simulation.nowMs, nodes });
    this.simulation.after(sampleEveryMs, () => this.#sample());
  }

  #checkShares(): void {
    const text = this.#deployment.imbalance();
    if (text === undefined) return;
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
