// One run: starts the cluster and its load, injects faults until the time is over or a rule is violated, and audits.
import { readdirSync, readFileSync } from 'node:fs';
import { setTimeout as sleep } from 'node:timers/promises';
import { RandomStream } from '@actor/core/testkit';
import { checkCoverage } from './checks/coverage.ts';
import { checkGrowth } from './checks/growth.ts';
import { checkProgress } from './checks/progress.ts';
import { checkReplicas } from './checks/replicas.ts';
import { nowMs, pollUntil } from './clock.ts';
import { Cluster } from './cluster/cluster.ts';
import { killDuringTransfer, restart } from './faults.ts';
import type { History } from './history.ts';
import { Load } from './load.ts';
import type { ReplicaReport } from './messages.ts';
import type { Options } from './options.ts';
import { RollingDeploy } from './rolling-deploy.ts';
import { callMix } from './round.ts';
import type { Schedule } from './schedule.ts';

/** The cluster has recovered when every node is ready, and this many operations of each kind have succeeded. */
const recoveryOperations = 3;
const recoveryTimeoutMs = 120_000;
/** How long the nodes get to hash their replicas, before the marker is repeated. A snapshot may have skipped it. */
const hashTimeoutMs = 3_000;
const replicaEvents = { compared: 'replica comparisons', patched: 'replica comparisons after patches' };
/** In a shorter run, memory and disk usage have not levelled off. */
const warmUpMs = 600_000;

export class Run {
  readonly #options: Options;
  readonly #schedule: Schedule;
  readonly #history: History;
  readonly #cluster: Cluster;
  readonly #load: Load;
  readonly #operations: readonly string[];
  readonly #deploy: RollingDeploy | undefined;

  constructor(options: Options, schedule: Schedule, history: History) {
    this.#options = options;
    this.#schedule = schedule;
    this.#history = history;
    this.#cluster = new Cluster(options, history);
    this.#load = new Load(this.#cluster, history, new RandomStream(options.seed).fork('load'));
    const { release } = options;
    this.#operations = [...new Set(callMix), 'lock'];
    this.#deploy = release === undefined ? undefined : new RollingDeploy(release, this.#cluster, history);
  }

  /** Records the violations in the history. Rejects only if the test itself fails. */
  async execute(): Promise<void> {
    const [cluster, history] = [this.#cluster, this.#history];
    await cluster.open(this.#schedule.needsStandby);
    if (!(await this.#waitUntilReady('the start'))) return;
    if (!cluster.network.isUsed) throw new Error('The nodes bypass the proxies. Adapt node/routes.ts.');
    this.#load.start(this.#options.callsPerSecond);
    await this.#recover('the start');
    await this.#injectFaults();
    await this.#finishDeploy();
    this.#load.stop();
    if (history.hasFailed) return;
    // Killing all nodes makes the last audits read what is stored.
    await restart(cluster, cluster.nodes, 'SIGKILL');
    if (!(await this.#waitUntilReady('the last restart'))) return;
    await this.#compareReplicas('the last restart');
    await this.#load.auditAll();
    history.violate(...history.holders.check());
    this.#checkCoverage();
    if (this.#options.hasFastFailover) this.#countFastFailovers();
    const { checksGrowth, durationMs } = this.#options;
    if (checksGrowth && durationMs >= warmUpMs) history.violate(...checkGrowth(history.usages));
  }

  async close(): Promise<void> {
    this.#load.stop();
    await this.#cluster.close();
  }

  async #injectFaults(): Promise<void> {
    const endMs = nowMs() + this.#options.durationMs;
    while (!this.#history.hasFailed && (nowMs() < endMs || this.#deploy?.hasRolledBack === false)) {
      if (this.#deploy !== undefined) {
        await this.#deploy.step();
        await this.#recover('a deploy');
        if (this.#history.hasFailed) return;
      }
      if (nowMs() < endMs) await this.#injectFault();
      this.#history.violate(...this.#history.holders.check());
    }
  }

  /** Deploys the current code for good, and upgrades the cluster. */
  async #finishDeploy(): Promise<void> {
    const [cluster, history, deploy] = [this.#cluster, this.#history, this.#deploy];
    if (deploy === undefined) return;
    while (!history.hasFailed && cluster.nodes.some(({ release }) => release !== undefined)) {
      await deploy.step(false);
      await this.#recover('the last deploy');
    }
    const findFailures = async (): Promise<string[]> => {
      const response = await cluster.request('upgrade', undefined);
      return response.isOk ? [] : [response.code];
    };
    await this.#waitUntilNone(findFailures, 'the upgrade does not finish');
    await this.#recover('the upgrade');
  }

  async #injectFault(): Promise<void> {
    const [cluster, history] = [this.#cluster, this.#history];
    const { name, fault, durationMs, random } = this.#schedule.next();
    for (const node of cluster.nodes) await node.request('releaseLocks', undefined);
    await sleep(this.#options.gapMs + random.between(0, 1_500));
    const victim = random.pick(cluster.nodes);
    const others = random.shuffle(cluster.nodes.filter((node) => node !== victim));
    history.faults.add(name);
    history.write('fault', { name, victim: victim.name, durationMs, leader: (await cluster.leader())?.name });
    const recover = (): Promise<void> => this.#recover(name);
    const { hasDatabase } = this.#options;
    const observe = (event: string): void => history.observed.add(event);
    await fault.inject({
      cluster,
      victim,
      others,
      durationMs,
      random,
      hasDatabase,
      recover,
      observe,
    });
    history.write('fault-ended', { name });
    await recover();
    if (this.#options.checksGrowth) await this.#measureUsage();
  }

  async #recover(cause: string): Promise<void> {
    if (!(await this.#waitUntilReady(cause))) return;
    const { acknowledged } = this.#history;
    const before = new Map(acknowledged.counts);
    const missing = (): string[] =>
      this.#operations.filter((name) => acknowledged.of(name) < (before.get(name) ?? 0) + recoveryOperations);
    if (!(await this.#waitUntilNone(missing, `these operations don't succeed after ${cause}`))) return;
    // A node may have noticed the fault only in the meantime.
    if (!(await this.#waitUntilReady(cause))) return;
    this.#history.write('recovered', { cause });
    await this.#deploy?.observeLeader();
    await this.#compareReplicas(cause);
  }

  async #compareReplicas(cause: string): Promise<void> {
    if (this.#options.consensus !== 'raft') return;
    const [cluster, history] = [this.#cluster, this.#history];
    const reports = new Map<string, ReplicaReport>();
    const missing = (): string[] =>
      cluster.nodes.map(({ name }) => name).filter((name) => !reports.has(name));
    const findUnhashed = async (): Promise<string[]> => {
      reports.clear();
      const marked = await cluster.request('markReplicas', undefined);
      if (!marked.isOk) return [marked.code];
      const collect = async (): Promise<boolean> => {
        for (const node of cluster.nodes) {
          const response = await node.request('replica', undefined);
          if (response.isOk && response.value.digest?.index === marked.value)
            reports.set(node.name, response.value);
        }
        return missing().length === 0;
      };
      await pollUntil(collect, hashTimeoutMs, 50);
      return missing();
    };
    if (!(await this.#waitUntilNone(findUnhashed, `replicas don't catch up after ${cause}`))) return;
    history.violate(...checkReplicas(reports));
    history.observed.add(replicaEvents.compared);
    if ([...reports.values()].some(({ patchCount }) => patchCount > 0))
      history.observed.add(replicaEvents.patched);
  }

  #waitUntilReady(cause: string): Promise<boolean> {
    return this.#waitUntilNone(() => this.#cluster.unreadyNodes(), `nodes are not ready after ${cause}`);
  }

  /** Returns false if the run has failed. */
  async #waitUntilNone(findProblems: () => string[] | Promise<string[]>, summary: string): Promise<boolean> {
    const unlessFailed = () => (this.#history.hasFailed ? [] : findProblems());
    this.#history.violate(...(await checkProgress(summary, unlessFailed, recoveryTimeoutMs)));
    return !this.#history.hasFailed;
  }

  async #measureUsage(): Promise<void> {
    for (const node of this.#cluster.nodes) {
      const response = await node.request('usage', undefined);
      if (!response.isOk) continue;
      this.#history.usages.push(response.value);
      this.#history.write('usage', { node: node.name, ...response.value });
    }
  }

  #countFastFailovers(): void {
    const history = this.#history;
    const logs = readdirSync(history.dir).filter((name) => name.startsWith('node-'));
    const lines = logs.flatMap((name) => readFileSync(history.fileOf(name), 'utf8').split('\n'));
    const count = lines.filter((line) => line.includes('fastFailover has ended')).length;
    history.observed.counts.set('fast failovers', count);
    if (this.#options.hasPooler && count > 0)
      history.violate({ rule: 'pooler', details: `${count} leases were ended early behind PgBouncer` });
  }

  #checkCoverage(): void {
    const { acknowledged, observed } = this.#history;
    const minimum = Math.max(recoveryOperations, Math.floor(this.#options.durationMs / 10_000));
    const samples = ['entity', 'lock.isHeld', 'lock.signal'].map((source) => `samples of ${source}`);
    const { faults } = this.#history;
    const transferFaults = faults.of('kill-snapshot-receiver') + faults.of('kill-snapshot-senders');
    const minimums = [
      [killDuringTransfer, Math.floor(transferFaults / 2)] as const,
      ...[...this.#operations, ...samples].map((event) => [event, minimum] as const),
      ...(this.#options.consensus === 'raft' ? [[replicaEvents.patched, 1] as const] : []),
      ...(this.#deploy?.requiredEvents ?? []).map((event) => [event, 1] as const),
    ];
    this.#history.violate(...checkCoverage(new Map([...acknowledged.counts, ...observed.counts]), minimums));
  }
}
