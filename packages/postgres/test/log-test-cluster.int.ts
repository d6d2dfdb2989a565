// Runs in-process nodes with consensus through one PostgreSQL server. Tests can crash nodes and drop the
// database's responses.

import { type Consensus, type Logger, type Runtime, silentLogger, systemRuntime } from '@actor/core';
import { pluginHost, type PluginHost } from '@actor/core/plugin';
import { Chronicle, type Passage, realTime } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { Pool } from 'pg';

import { type Connection, postgres } from '../src/index.ts';

interface Node {
  readonly host: PluginHost;
  readonly pool: Pool;
  isDead: boolean;
}

export interface LogTestClusterOptions {
  readonly connectionString: () => string;
  readonly clusterName: string;
  readonly logger?: Logger;
  readonly leaseMs?: number;
  readonly schema?: string;
}

const timing = { electionTimeoutMs: 100, leaderTimeoutMs: 1_000 };

export class LogTestCluster {
  readonly passage: Passage = realTime(systemRuntime(), { withinMs: 120_000 });
  /** The number of upcoming log appends that succeed but lose their response. */
  responsesToDrop = 0;
  /** If true, statements hang as if the database's machine had disappeared. */
  isSilent = false;
  readonly #options: LogTestClusterOptions;
  readonly #fabric = memoryFabric();
  readonly #connections = new WeakMap<Connection, Connection>();
  readonly #nodes = new Map<string, Node>();

  constructor(options: LogTestClusterOptions) {
    this.#options = options;
  }

  async make(nodeId: string, machine: Chronicle = new Chronicle()): Promise<Consensus> {
    const { connectionString, clusterName, logger = silentLogger, leaseMs, schema } = this.#options;
    const pool = new Pool({ connectionString: connectionString(), max: 2 });
    pool.on('error', () => {});
    const isDead = (): boolean => this.#nodes.get(nodeId)?.isDead === true;
    const host = pluginHost({
      nodeId,
      clusterName,
      timing,
      runtime: crashableRuntime(isDead),
      logger,
      transport: memory({ fabric: this.#fabric }),
      listen: { host: '127.0.0.1', port: 7_001 + this.#nodes.size },
    });
    this.#nodes.set(nodeId, { host, pool, isDead: false });
    await host.start();
    const connect = async (): Promise<Connection> =>
      isDead() ? never() : this.#faulty(await pool.connect(), isDead);
    return postgres({ pool: { connect }, schema }).consensus({ ...host.context, machine, leaseMs });
  }

  /** Takes the remaining connection of the node's pool, and returns a function that releases it. */
  async occupy(nodeId: string): Promise<() => void> {
    const connection = await this.#nodes.get(nodeId)?.pool.connect();
    return () => connection?.release();
  }

  /** Kills a node without a graceful shutdown. */
  crash(nodeId: string): void {
    const node = this.#nodes.get(nodeId);
    if (node === undefined) return;
    node.isDead = true;
    void node.host.stop({ deadlineMs: 0 });
  }

  async close(): Promise<void> {
    for (const { host, pool, isDead } of this.#nodes.values()) {
      const ended = pool.end();
      // A crashed node never releases its connections, so its pool can't finish closing.
      if (!isDead) await Promise.all([host.stop({ deadlineMs: 100 }), ended]);
    }
  }

  #faulty(connection: Connection, isDead: () => boolean): Connection {
    const known = this.#connections.get(connection);
    if (known !== undefined) return known;
    const query: Connection['query'] = async (text, values) => {
      if (isDead() || this.isSilent) return never();
      const result = await connection.query<never>(text, values);
      const isLost = this.responsesToDrop > 0 && text.includes('insert into "actor".cluster_log');
      if (!isLost) return result;
      this.responsesToDrop -= 1;
      throw new Error('Connection terminated unexpectedly');
    };
    const one = {
      query,
      on: connection.on.bind(connection),
      off: connection.off.bind(connection),
      release: (error?: Error) => connection.release(error),
    };
    this.#connections.set(connection, one);
    return one;
  }
}

const never = (): Promise<never> => new Promise(() => {});

/** Returns a runtime whose timers stop firing once the node has crashed. */
function crashableRuntime(isDead: () => boolean): Runtime {
  const runtime = systemRuntime();
  const after: Runtime['after'] = (ms, body) => runtime.after(ms, () => void (isDead() || body()));
  return new Proxy(runtime, {
    get: (target, name) => {
      const value: unknown = name === 'after' ? after : Reflect.get(target, name);
      return typeof value === 'function' ? value.bind(target) : value;
    },
  });
}
