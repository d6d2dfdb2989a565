// Deploys the current code node by node, rolls it back to a release, and starts again.
import type { Cluster } from './cluster/cluster.ts';
import type { History } from './history.ts';

const leaderEvent = (release: string | undefined): string =>
  `mixed clusters led by ${release ?? 'current code'}`;

export class RollingDeploy {
  readonly #release: string;
  readonly #cluster: Cluster;
  readonly #history: History;
  /** The number of finished deploys and rollbacks. */
  #passCount = 0;

  constructor(release: string, cluster: Cluster, history: History) {
    this.#release = release;
    this.#cluster = cluster;
    this.#history = history;
  }

  /** The events without which a run says too little about mixed releases. */
  get requiredEvents(): readonly string[] {
    return ['deploys', 'rollbacks', leaderEvent(this.#release), leaderEvent(undefined)];
  }

  get hasRolledBack(): boolean {
    return this.#passCount >= 2;
  }

  /** Restarts one node with the other version. */
  async step(isRollback: boolean = this.#passCount % 2 === 1): Promise<void> {
    const release = isRollback ? this.#release : undefined;
    const remaining = this.#cluster.nodes.filter((node) => node.release !== release);
    const leader = await this.#cluster.leader();
    // Replacing the leader last gives each version followers of the other. Every second cycle replaces it first.
    const isLeaderFirst = this.#passCount % 4 >= 2;
    const node = remaining.find((one) => (one === leader) === isLeaderFirst) ?? remaining[0];
    if (node === undefined) throw new Error('No node is left to deploy.');
    this.#history.write('deploy', { node: node.name, release });
    await this.#cluster.end(node, 'SIGTERM');
    this.#cluster.start({ name: node.name, slot: node.slot, release });
    if (remaining.length > 1) return;
    this.#passCount += 1;
    this.#history.observed.add(isRollback ? 'rollbacks' : 'deploys');
  }

  /** Counts the version of the leader if the nodes run different versions. */
  async observeLeader(): Promise<void> {
    const leader = await this.#cluster.leader();
    if (leader !== undefined && this.#cluster.nodes.some(({ release }) => release !== leader.release))
      this.#history.observed.add(leaderEvent(leader.release));
  }
}
