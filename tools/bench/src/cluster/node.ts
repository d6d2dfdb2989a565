// One cluster node with entities and a configurable set of plugins, plus the client code that measures it.
import { setTimeout as pause } from 'node:timers/promises';
import {
  ClusterManager,
  type ClusterConfig,
  type EntityHandle,
  type Preset,
  replicatedState,
} from '@actor/cluster';
import { actor, type ActorRef, ask, protocol, silentLogger } from '@actor/core';
import { gossip } from '@actor/gossip';
import { postgres, type PostgresOptions } from '@actor/postgres';
import { fileStorage, raft } from '@actor/raft';
import { tcp } from '@actor/transport-tcp';
import { memoryBytes } from '../memory.ts';
import { measureCalls, type Sample } from '../workload.ts';

/** The set of plugins that the nodes use. */
export type Mode = 'nothing' | 'gossip' | 'raft' | 'both' | 'postgres';

export interface NodeOptions {
  readonly mode: Mode;
  readonly preset: Preset;
  /** The ports of all nodes. A node's name is its index in this list. */
  readonly ports: readonly number[];
  readonly self: number;
  readonly dir: string;
  /** The cluster's database, in the mode `postgres`. */
  readonly database?: Pick<PostgresOptions, 'connectionString' | 'schema' | 'fastFailover'> | undefined;
}

/**
 * Both protocols reply with the hosting node's index. `Persistent` entities use a store when there is
 * consensus, so activating one costs a write.
 */
const Persistent = protocol('kept', { where: ask<void, number>() });
const Plain = protocol('plain', { where: ask<void, number>() });

const shards = 64;
const retryMs = 10;
const settleMs = 50;

export class Node {
  readonly #cluster: ClusterManager;
  readonly #persistent: EntityHandle<typeof Persistent>;
  readonly #plain: EntityHandle<typeof Plain>;
  readonly #self: number;
  #activatedCount = 0;

  private constructor(options: NodeOptions) {
    const { self, ports, preset } = options;
    this.#self = self;
    const db = options.database && postgres(options.database);
    this.#cluster = new ClusterManager({
      clusterName: 'bench',
      nodeName: String(self),
      port: ports[self],
      preset,
      logger: silentLogger,
      transport: tcp({ insecure: true }),
      joinAddresses: ports.map((port) => `127.0.0.1:${port}`),
      ...pluginsFor(options),
      ...(db && { consensus: db.consensus }),
    });
    const hasConsensus = options.mode === 'raft' || options.mode === 'both';
    const on = { where: () => self };
    this.#cluster.registerActor(actor(Plain, { on }), { name: 'plain' });
    this.#plain = this.#cluster.entities(actor(Plain, { on }), { shards, passivateAfterMs: Infinity });
    this.#persistent = this.#cluster.entities(actor(Persistent, { on }), {
      shards,
      ...(hasConsensus ? { store: replicatedState() } : {}),
      ...(db && { store: db.state }),
    });
  }

  static async start(options: NodeOptions): Promise<Node> {
    const node = new Node(options);
    await node.#cluster.start();
    // If two of three nodes bootstrap the cluster, both are required until the third becomes a voter.
    while (!node.#cluster.health().ready) await pause(retryMs);
    return node;
  }

  /** The leader's index, or undefined if there is no known leader. */
  get leader(): number | undefined {
    const leader = this.#cluster.leader();
    return leader === undefined ? undefined : Number(leader);
  }

  /** Returns the id of an entity that is hosted on the given node. */
  async find(at: number): Promise<string> {
    for (let number = 0; ; number += 1) {
      const id = String(number % shards);
      const owner = await this.#persistent
        .get(id)
        .ask.where()
        .catch(() => Number.NaN);
      if (owner === at) return id;
      await pause(retryMs);
    }
  }

  /**
   * Resolves when a node other than `from` replies for the entity. An ask can hang, so new ones are sent
   * without waiting.
   */
  async waitForMove(id: string, from: number): Promise<void> {
    let hasMoved = false;
    while (!hasMoved) {
      this.#persistent
        .get(id)
        .ask.where()
        .then(
          (owner) => (hasMoved ||= owner !== from),
          () => {},
        );
      await pause(retryMs);
    }
  }

  /** Continuously asks many entities, and returns the number of failed asks and the highest latency. */
  async probe(forMs: number): Promise<Sample> {
    let lost = 0;
    let slowestMs = 0;
    const asks: Promise<void>[] = [];
    const one = async (id: number): Promise<void> => {
      const startMs = performance.now();
      await this.#persistent
        .get(String(id))
        .ask.where()
        .catch(() => (lost += 1));
      slowestMs = Math.max(slowestMs, performance.now() - startMs);
    };
    for (const endMs = performance.now() + forMs; performance.now() < endMs; await pause(retryMs))
      for (let id = 0; id < shards / 4; id += 1) asks.push(one(id));
    await Promise.all(asks);
    return { lost, slowestMs };
  }

  /** Measures the activation rate by sending each message to a new entity. */
  activate(roundMs: number): Promise<Sample> {
    const call = (): Promise<number> => this.#plain.get(`${(this.#activatedCount += 1)}`).ask.where();
    return measureCalls({ callers: 1_000, call, isCorrect: (owner) => owner === this.#self }, roundMs);
  }

  /** Measures the memory used by `count` idle entities. */
  async idle(count: number): Promise<Sample> {
    const before = memoryBytes();
    for (let begun = 0; begun < count; begun += 1_000)
      await Promise.all(
        Array.from({ length: 1_000 }, (_, at) => this.#plain.get(`idle ${begun + at}`).ask.where()),
      );
    await pause(settleMs);
    return { idleBytes: memoryBytes() - before };
  }

  /**
   * Measures the overhead of entity routing by alternating between a remote actor's address and an entity on
   * the same remote node.
   */
  async compare(other: number, address: string, roundMs: number): Promise<Sample> {
    let id = 0;
    while (
      (await this.#plain
        .get(`${id}`)
        .ask.where()
        .catch(() => Number.NaN)) !== other
    )
      id += 1;
    const refs = {
      direct: this.#cluster.ref(Plain, address),
      routed: this.#plain.get(`${id}`),
    };
    const times = (ref: ActorRef<typeof Plain>, callers: number): Promise<Sample> =>
      measureCalls({ callers, call: () => ref.ask.where(), isCorrect: (at) => at === other }, roundMs);
    const costPercent = async (callers: number, key: 'p50Ms' | 'perSecond'): Promise<number> => {
      const { [key]: direct = Number.NaN } = await times(refs.direct, callers);
      const { [key]: routed = Number.NaN } = await times(refs.routed, callers);
      return ((key === 'p50Ms' ? routed / direct : direct / routed) - 1) * 100;
    };
    return { onePercent: await costPercent(1, 'p50Ms'), manyPercent: await costPercent(100, 'perSecond') };
  }

  async stop(): Promise<void> {
    await this.#cluster.stop();
  }
}

function pluginsFor({ mode, dir }: NodeOptions): Partial<ClusterConfig> {
  const members = mode === 'gossip' || mode === 'both' ? { gossip: gossip() } : {};
  const hasConsensus = mode === 'raft' || mode === 'both';
  return { ...members, ...(hasConsensus ? { consensus: raft({ storage: fileStorage({ dir }) }) } : {}) };
}
