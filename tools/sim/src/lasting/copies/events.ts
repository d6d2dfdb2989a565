// What happens to the store and the nodes in `pnpm sim lasting --copies`. Each event records what it may cost.
import type { RandomStream } from '@actor/core/testkit';
import { type Deployment, hostNames } from './deployment.ts';
import { type History, noticeMs, type Period } from './model.ts';

/** The time until the cluster has replaced a killed node, or has recovered from a failover of its consensus. */
const leaseRecoveryMs = 20_000;

export const eventNames = ['restart', 'failover', 'copy', 'restore', 'deploy', 'crash'] as const;

export class Events {
  readonly #deployment: Deployment;
  readonly #history: History;
  readonly #random: RandomStream;
  #copies = 0;

  constructor(deployment: Deployment, history: History, random: RandomStream) {
    this.#deployment = deployment;
    this.#history = history;
    this.#random = random;
  }

  async restart(): Promise<void> {
    const deployment = this.#deployment;
    await this.#whileServerIsDown(0, () => deployment.server.restart());
    if (this.#random.chance(0.5)) await this.#replace(this.#random.pick(hostNames));
  }

  /** A node may die with the server, a second failover may follow, and a node may restart before the others notice. */
  async failover(): Promise<void> {
    const [deployment, random] = [this.#deployment, this.#random];
    const count = random.pick([1, 1, 2]);
    for (let at = 0; at < count; at += 1) {
      const loss = this.#open(this.#history.losses);
      const standby = this.#copyServer('standby');
      await deployment.sleep(random.below(3_000));
      await this.#whileServerIsDown(leaseRecoveryMs, () => {
        deployment.server = standby;
        if (deployment.consensusKind === 'same-server') deployment.consensusTables.replace();
      });
      this.#close(loss);
    }
    const then = random.pick(['nothing', 'crash', 'restart']);
    if (then === 'crash') await this.crash();
    if (then === 'restart') await this.#replace(random.pick(hostNames));
  }

  /** A deploy gives one node the address of a copy, and is rolled back. The server may restart meanwhile. */
  async copy(): Promise<void> {
    const [deployment, random] = [this.#deployment, this.#random];
    const name = random.pick(hostNames);
    const copy = this.#copyServer(random.pick(['standby', 'files'] as const));
    await deployment.stop(name);
    await deployment.start(name, copy);
    if (random.chance(0.3)) await this.#whileServerIsDown(0, () => deployment.server.restart());
    await deployment.sleep(leaseRecoveryMs);
    const { reasons } = deployment.node(name).cluster.health();
    if (!reasons.join().includes('this node has a copy') || copy.counts.write > 0)
      throw new Error(`${name} did not refuse a copy, and wrote to it ${copy.counts.write} times.`);
    await this.#replace(name);
  }

  /** The old server keeps running, and so do the nodes that don't host the journals. */
  async restore(): Promise<void> {
    const deployment = this.#deployment;
    const loss = this.#open(this.#history.losses);
    const backup = this.#copyServer(this.#random.pick(['standby', 'files'] as const));
    await deployment.sleep(this.#random.below(5_000));
    // Raft loses its quorum if most voters are killed.
    const isKilled = this.#random.chance(0.3);
    const outage = this.#open(
      deployment.consensusKind === 'raft' || isKilled ? this.#history.clusterOutages : this.#history.outages,
    );
    if (isKilled) for (const name of hostNames) deployment.crash(name);
    else await Promise.all(hostNames.map((name) => deployment.stop(name)));
    deployment.server = backup;
    this.#close(loss);
    await Promise.all(hostNames.map((name) => deployment.start(name)));
    await deployment.waitUntilReady();
    this.#close(outage, isKilled ? leaseRecoveryMs : noticeMs);
  }

  async deploy(): Promise<void> {
    for (const name of hostNames) {
      await this.#replace(name);
      await this.#deployment.waitUntilReady();
    }
  }

  async crash(): Promise<void> {
    const name = this.#random.pick(hostNames);
    this.#close(this.#open(this.#history.outages), leaseRecoveryMs);
    this.#deployment.crash(name);
    await this.#deployment.sleep(this.#random.below(5_000));
    await this.#deployment.start(name);
  }

  async #replace(name: string): Promise<void> {
    await this.#deployment.stop(name);
    await this.#deployment.start(name);
  }

  #copyServer(kind: 'standby' | 'files'): Deployment['server'] {
    return this.#deployment.server.copy(`${kind}-${(this.#copies += 1)}`, kind);
  }

  /** @param consensusRecoveryMs - how long a consensus on the same server needs afterwards */
  async #whileServerIsDown(consensusRecoveryMs: number, end: () => void): Promise<void> {
    const deployment = this.#deployment;
    const downMs = this.#random.pick([0, this.#random.below(3_000)]);
    const hasConsensus = deployment.consensusKind === 'same-server';
    const outage = this.#open(hasConsensus ? this.#history.clusterOutages : this.#history.outages);
    deployment.server.status = 'down';
    if (hasConsensus) deployment.consensusTables.stop(downMs);
    await deployment.sleep(downMs);
    end();
    this.#close(outage, noticeMs + (hasConsensus ? consensusRecoveryMs : 0));
  }

  #open(periods: Period[]): Period {
    const period = { fromMs: this.#deployment.simulation.nowMs, toMs: Infinity };
    periods.push(period);
    return period;
  }

  #close(period: Period, afterMs = 0): void {
    period.toMs = this.#deployment.simulation.nowMs + afterMs;
  }
}
