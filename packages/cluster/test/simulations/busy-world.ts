// A simulated Raft cluster whose entities use CPU time, with a client that generates their load.

import { actor, protocol, tell } from '@actor/core';
import { shardOf } from '@actor/core/internal';
import type { ClusterConfig, ClusterManager } from '../../src/index.ts';
import { LogRecorder, World } from '../world.ts';

const protocols = {
  job: protocol('job', { run: tell<number>() }),
  task: protocol('task', { run: tell<number>() }),
};
type EntityTypeName = keyof typeof protocols;

const intervalMs = 2_000;
const shards = 32;
/** One entity id for each shard. */
export const ids = Array.from({ length: shards }, (_, shard) => {
  for (let id = 0; ; id += 1) if (shardOf(`${id}`, shards) === shard) return `${id}`;
});

export class BusyWorld extends World {
  readonly logs = new LogRecorder();
  /** The nodes on which each entity has been activated, in order. */
  readonly hostHistory = new Map<string, string[]>();
  /** The `balanceBy` option of the entities. They have no store, so they move for load only if it is set. */
  balanceBy: 'load' | undefined = 'load';
  sent = 0;
  handled = 0;
  readonly #activeNodes = new Set<string>();
  #client = '';

  /**
   * Starts nodes with the given relative CPU speeds. The first node ever started runs the client, and must
   * not leave.
   */
  async join(
    speeds: Readonly<Record<string, number>>,
    config: Partial<ClusterConfig> = {},
    reportsLoad = true,
  ): Promise<void> {
    const nodes = Object.entries(speeds).map(([name, speed]) => {
      const own = { ...this.withRaft(name), rebalanceIntervalMs: intervalMs, logger: this.logs.logger };
      if (!reportsLoad) Object.assign(own.runtime ?? {}, { busyMs: undefined });
      const node = this.make(name, { ...own, ...config });
      this.#client ||= name;
      this.#activeNodes.add(name);
      this.seat(name).runtime.setSpeed(speed);
      for (const kind of ['job', 'task'] as const) this.#hostEntities(name, kind);
      return node;
    });
    await this.simulation.settle(Promise.all(nodes.map((node) => node.start())));
    await this.simulation.advance(intervalMs);
  }

  async leave(name: string): Promise<void> {
    this.#activeNodes.delete(name);
    await this.simulation.settle(this.node(name).stop({ leave: true }));
  }

  /**
   * Puts the given load, measured on a node of speed 1, on each entity. Returns a function that stops the
   * load.
   */
  keepBusy(kind: EntityTypeName, entityIds: readonly string[], load: number, everyMs = 300): () => void {
    const random = this.simulation.random(`${kind} ${entityIds.join()}`);
    const entities = this.node(this.#client).entities(protocols[kind]);
    let isStopped = false;
    const scheduleNext = (id: string): void => {
      this.simulation.after(everyMs * (0.5 + random.next()), () => {
        if (isStopped) return;
        this.sent += 1;
        entities.get(id).tell.run(load * everyMs);
        scheduleNext(id);
      });
    };
    for (const id of entityIds) scheduleNext(id);
    return () => (isStopped = true);
  }

  advanceIntervals(intervals: number): Promise<void> {
    return this.simulation.advance(intervals * intervalMs);
  }

  /** Measures the load of each node over the next intervals. */
  async loads(intervals = 3): Promise<Record<string, number>> {
    const busyMs = (name: string): number => this.seat(name).runtime.busyMs();
    const before = [...this.#activeNodes].map((name) => [name, busyMs(name)] as const);
    await this.advanceIntervals(intervals);
    return Object.fromEntries(
      before.map(([name, ms]) => [name, (busyMs(name) - ms) / intervals / intervalMs]),
    );
  }

  /** Returns the ratio of the busiest node's load to the average load. */
  async skew(): Promise<number> {
    const loads = Object.values(await this.loads());
    return (Math.max(...loads) * loads.length) / loads.reduce((sum, load) => sum + load);
  }

  /** Returns the number of shards of the entity type that each node owns. */
  shardCounts(kind: EntityTypeName = 'job'): number[] {
    return this.#nodes.map((node) => node.inspect().shards.find((one) => one.kind === kind)?.owned ?? 0);
  }

  moves(reason: 'load' | 'count' | 'forced'): number {
    const all = [...this.seats.values()].map(
      ({ cluster }) => cluster.inspect().ownership?.moves?.[reason] ?? 0,
    );
    return all.reduce((sum, count) => sum + count);
  }

  /** Returns the ids of the entities of the given type that the node owns. */
  async idsOwnedBy(name: string, kind: EntityTypeName = 'job'): Promise<string[]> {
    const client = this.node(this.#client);
    const owners = await Promise.all(
      ids.map((id) => client.locate(client.entities(protocols[kind]).get(id))),
    );
    return ids.filter((_, index) => owners[index] === name);
  }

  /** The entities that have moved back to a node that hosted them before. */
  get movedBack(): string[] {
    return [...this.hostHistory]
      .filter(([, hosts]) => new Set(hosts).size < hosts.length)
      .map(([id, hosts]) => `${id} ${hosts.join('')}`);
  }

  get #nodes(): ClusterManager[] {
    return [...this.#activeNodes].map((name) => this.node(name));
  }

  #hostEntities(name: string, kind: EntityTypeName): void {
    const { cluster, runtime } = this.seat(name);
    const worker = actor(protocols[kind], {
      state: (id: string) => {
        this.hostHistory.set(`${kind}/${id}`, [...(this.hostHistory.get(`${kind}/${id}`) ?? []), name]);
        return {};
      },
      on: {
        run: (_, ms) => {
          this.handled += 1;
          runtime.work(ms);
        },
      },
    });
    cluster.entities(worker, {
      shards,
      args: (id) => id,
      passivateAfterMs: Infinity,
      balanceBy: this.balanceBy,
    });
  }
}
