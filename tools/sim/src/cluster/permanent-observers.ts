// Makes the last nodes of a simulated cluster permanent observers, and checks that no Raft group ever lists one
// of them as a voter.
import type { Consensus } from '@actor/core';
import { RandomStream } from '@actor/core/testkit';
import type { SimulatedConfig, SimulationResult } from '@actor/testkit';
import type { Job } from '../job.ts';

type Config = Partial<SimulatedConfig>;

/** Smaller seeds draw no observers, because tests rely on what those seeds do. */
const firstDrawingSeed = 1_000;
/** With fewer nodes that may vote, replacing the disk of one would lose the quorum. */
const votersMin = 3;
const checkIntervalMs = 50;

export class PermanentObservers {
  readonly #firstObserver: number;
  readonly #nodes: number;
  readonly #votes = new Set<string>();

  constructor({ seed, size }: Job, nodes: number) {
    const random = new RandomStream(seed).fork('observers');
    const isDrawn = random.chance(1 / 3) && seed >= firstDrawingSeed;
    const count = (size?.observers ?? isDrawn) ? random.pick([1, 2]) : 0;
    this.#nodes = nodes;
    this.#firstObserver = Math.max(votersMin, nodes - count) + 1;
  }

  get violations(): SimulationResult['violations'] {
    return [...this.#votes].map((text) => ({ promise: 'check', text }));
  }

  /** Returns the config with a consensus that tells each node whether it is an observer, and watches its groups. */
  applyTo(config: Config): Config {
    const { consensus } = config;
    if (consensus === undefined || this.#firstObserver > this.#nodes) return config;
    const factory: typeof consensus = (context) => {
      const plugin = consensus({ ...context, isPermanentObserver: this.#isObserver(context.nodeId) });
      const check = (): void => {
        this.#check(plugin);
        if (plugin.status() !== 'stopped') context.runtime.after(checkIntervalMs, check);
      };
      context.runtime.after(checkIntervalMs, check);
      return plugin;
    };
    return { ...config, consensus: Object.assign(factory, { order: consensus.order }) };
  }

  /** A replacement's name starts with that of the node that it replaces, so it is an observer too. */
  #isObserver(nodeId: string): boolean {
    return Number(/^node-(\d+)/.exec(nodeId)?.[1]) >= this.#firstObserver;
  }

  #check(plugin: Consensus): void {
    for (const { name, voters } of plugin.inspect?.() ?? [])
      for (const voter of voters)
        if (this.#isObserver(voter))
          this.#votes.add(`The permanent observer ${voter} votes in group "${name}".`);
  }
}
