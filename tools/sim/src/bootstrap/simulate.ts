// One seed of `pnpm sim bootstrap`: nodes with a drawn configuration start in a drawn order, and an operator then
// restarts, wipes, adds and partitions them while clients write through every node. Machines boot with wrong clocks.
import { messageOf } from '@actor/core/plugin';
import { type RandomStream, Simulation } from '@actor/core/testkit';
import { type Job, type Outcome, replayCommand } from '../job.ts';
import { Machines, type RunningNode } from './machines.ts';
import { drawPlan, firstNode, type Plan } from './plan.ts';

const allNames = ['a', 'b', 'c', 'd', 'e', 'f', 'g', 'h'];
const operationCount = 4;
/** Long enough for every node to dial each of its addresses several times. */
const reportWithinMs = 20_000;
/** Longer than `voterReplaceAfterMs`. */
const readyWithinMs = 90_000;
const situations = ['safe runs', 'unsafe runs', 'reported splits', 'restarts without data', 'growths'];

export async function simulateBootstrap(job: Job): Promise<Outcome> {
  const run = new BootstrapRun(job.seed);
  const { simulation, plan, problems, story, counts } = run;
  await simulation
    .settle(run.run(), { withinMs: 900_000 })
    .catch((error: unknown) => problems.push(messageOf(error)));
  const drawn = `${plan.initialCount} nodes, ${plan.name}, ${plan.source}, ${plan.storage}`;
  const lines = [
    `Seed ${job.seed} breaks the bootstrap (${drawn}):`,
    ...problems,
    `To run it again: ${replayCommand(job)}`,
  ];
  return {
    job,
    traceHash: simulation.traceHash(),
    stats: {
      virtualMs: Math.round(simulation.nowMs),
      events: simulation.events,
      messages: 0,
      faults: operationCount,
    },
    counts,
    expected: situations,
    failure: problems.length === 0 ? undefined : lines.join('\n  '),
    ...(job.isTold === true && { story }),
  };
}

class BootstrapRun {
  readonly simulation: Simulation;
  readonly plan: Plan;
  readonly problems: string[] = [];
  readonly story: string[] = [];
  readonly counts: Record<string, number> = {};
  readonly #random: RandomStream;
  readonly #machines: Machines;
  /** The number of acknowledged writes, by cluster id. */
  readonly #acknowledged = new Map<string | undefined, number>();
  #names: readonly string[];
  /** True while the run has stayed within the manual's conditions for its configuration. */
  #isSafe: boolean;
  /** True once a node has lost its data while the others could not do without it. */
  #mayLackQuorum = false;

  constructor(seed: number) {
    this.simulation = new Simulation({ seed });
    this.#random = this.simulation.random('plan');
    this.plan = drawPlan(this.#random);
    this.#names = allNames.slice(0, this.plan.initialCount);
    this.#isSafe = this.plan.configuration.staysSafe !== undefined;
    this.#machines = new Machines(this.simulation, this.plan, (line) => this.#log(line));
  }

  async run(): Promise<void> {
    await this.#maybePartitioned(this.#someNames(), () => this.#startInAnyOrder(this.#names));
    for (let count = 0; count < operationCount; count += 1) {
      if (this.plan.isCareful || this.#random.chance(0.7)) await this.#waitUntilReady(15_000);
      await this.#writeEverywhere();
      const mayGrow = this.#names.length === this.plan.initialCount;
      await (mayGrow && this.#random.chance(0.25) ? this.#grow() : this.#restart());
    }
    await this.#sleep(reportWithinMs);
    await this.#writeEverywhere();
    this.#checkSplitsAreReported();
    this.#checkStraysGiveWay();
    this.#note(this.#isSafe ? 'safe runs' : 'unsafe runs');
    if (!this.#isSafe) return;
    if (this.#acknowledged.size > 1)
      this.problems.push(`${this.#acknowledged.size} clusters have acknowledged writes.`);
    else if (!this.#mayLackQuorum) await this.#checkAllServe();
  }

  async #startInAnyOrder(names: readonly string[]): Promise<void> {
    const { configuration, initialCount } = this.plan;
    const expect = configuration.bootstrapExpect?.({ names: this.#names, initialCount });
    const start = async (name: string): Promise<void> => {
      await this.#sleep(this.#random.between(0, this.#random.pick([0, 1_000, 10_000])));
      this.#machines.start(name, configuration.listOf(name, this.#names, this.#random), expect);
    };
    await Promise.all(names.map(start));
  }

  async #grow(): Promise<void> {
    const added = allNames.slice(this.#names.length).slice(0, this.#random.pick([1, 2, 3]));
    this.#names = [...this.#names, ...added];
    this.#note('growths', added);
    this.#reviewSafety();
    await this.#maybePartitioned(added, () => this.#startInAnyOrder(added));
  }

  async #restart(): Promise<void> {
    const [random, machines] = [this.#random, this.#machines];
    const one = [random.pick(this.#names)];
    const names = this.plan.isCareful ? one : random.pick([one, [firstNode], this.#someNames()]);
    const losesData = this.plan.storage === 'memory' || random.chance(0.5);
    this.#note(losesData ? 'restarts without data' : 'restarts', names);
    this.#mayLackQuorum ||= losesData && (names.length > 1 || this.#names.length < 3 || !this.#areAllReady);
    if (random.chance(0.5)) await Promise.all(names.map((name) => machines.stop(name)));
    else for (const name of names) machines.kill(name);
    if (losesData) {
      for (const name of names) machines.wipe(name);
      this.#reviewSafety();
    }
    await this.#maybePartitioned(names, () => this.#startInAnyOrder(names));
  }

  async #maybePartitioned(side: readonly string[], body: () => Promise<void>): Promise<void> {
    if (this.#random.chance(0.4)) return body();
    this.#note('partitions', side);
    const heal = this.#machines.network.partition(
      side,
      allNames.filter((name) => !side.includes(name)),
    );
    await body();
    await this.#sleep(this.#random.between(500, 10_000));
    if (this.#random.chance(0.6)) await this.#writeEverywhere();
    this.#log('the partition heals');
    heal();
  }

  #reviewSafety(): void {
    const { configuration, initialCount } = this.plan;
    const withoutData = this.#names.filter((name) => this.#machines.clusterIdOf(name) === undefined);
    this.#isSafe &&= configuration.staysSafe?.({ names: this.#names, withoutData, initialCount }) === true;
  }

  async #writeEverywhere(): Promise<void> {
    const write = async ({ name, add }: RunningNode): Promise<void> => {
      await add(1);
      const clusterId = this.#machines.clusterIdOf(name);
      this.#acknowledged.set(clusterId, (this.#acknowledged.get(clusterId) ?? 0) + 1);
    };
    await Promise.allSettled(this.#nodes.map(write));
  }

  /** A node whose start was refused has reported the split with that error. */
  #checkSplitsAreReported(): void {
    const idOf = ({ name }: RunningNode): string | undefined => this.#machines.clusterIdOf(name);
    const nodes = this.#nodes.filter((node) => node.cluster.health().live && idOf(node) !== undefined);
    const dials = ({ list }: RunningNode, { name }: RunningNode): boolean =>
      this.plan.source === 'registry' || list.includes(name);
    for (const node of nodes) {
      const other = nodes.find((one) => idOf(one) !== idOf(node) && (dials(node, one) || dials(one, node)));
      if (other === undefined) continue;
      const { warnings = [] } = node.cluster.health();
      if (warnings.some((warning) => warning.includes('second cluster'))) this.#note('reported splits');
      else this.problems.push(`${node.name} doesn't report that ${other.name} is in another cluster.`);
    }
  }

  /** No node may serve in the cluster of a stray founder, whatever the clocks have shown. */
  #checkStraysGiveWay(): void {
    const machines = this.#machines;
    for (const stray of this.#nodes.filter(({ name }) => machines.isStray(name))) {
      this.#note('stray founders');
      for (const { name, cluster } of this.#nodes)
        if (machines.clusterIdOf(name) === machines.clusterIdOf(stray.name) && cluster.health().ready)
          this.problems.push(`${name} serves in the stray cluster of ${stray.name}.`);
    }
  }

  async #checkAllServe(): Promise<void> {
    await this.#waitUntilReady(readyWithinMs);
    const [acknowledged = 0] = this.#acknowledged.values();
    for (const { name, cluster, add } of this.#nodes) {
      const health = cluster.health();
      if (!health.ready) this.problems.push(`${name} is not ready: ${JSON.stringify(health)}`);
      else if ((await add(0)) < acknowledged) this.problems.push(`${name} lacks acknowledged writes.`);
    }
    this.#note('runs in which all nodes must serve');
  }

  async #waitUntilReady(withinMs: number): Promise<void> {
    for (let ms = 0; ms < withinMs && !this.#areAllReady; ms += 500) await this.#sleep(500);
  }

  get #nodes(): readonly RunningNode[] {
    return [...this.#machines.running.values()];
  }

  get #areAllReady(): boolean {
    return this.#nodes.every(({ cluster }) => cluster.health().ready);
  }

  #someNames(): readonly string[] {
    return this.#names.filter(() => this.#random.chance(0.5));
  }

  #sleep(ms: number): Promise<void> {
    return new Promise((resolve) => this.simulation.after(ms, resolve));
  }

  #note(situation: string, names: readonly string[] = []): void {
    this.#log(`${situation} ${names.join(', ')}`);
    this.counts[situation] = (this.counts[situation] ?? 0) + 1;
  }

  #log(line: string): void {
    this.story.push(`${Math.round(this.simulation.nowMs)} ms: ${line}`);
  }
}
