// Node discovery through a table. Each node periodically renews its row, and rows that are not renewed
// expire. Safety never depends on discovery, and a running cluster doesn't need it while the database is
// unavailable.

import {
  ActorError,
  formatAddress,
  isActorError,
  type Metadata,
  type NodeId,
  type NodeInfo,
  type StartOptions,
} from '@actor/core';
import { type Discovery, messageOf, pause, type PluginContext } from '@actor/core/plugin';

import type { Database, DatabaseAccess, Statement } from './connection/database.ts';
import type { Row } from './connection/pool.ts';
import { quoteIdentifier } from './schema/schema.ts';

export interface NodeDiscoveryOptions
  extends DatabaseAccess, Pick<PluginContext, 'nodeId' | 'runtime' | 'logger'> {
  /** Returns the polling interval of `watch`. */
  readonly intervalMs: () => number;
}

const renewIntervalMs = 10_000;
/** The time after which a row that is not renewed expires, measured by the database's clock. */
const registrationExpiryMs = 3 * renewIntervalMs;
const discoveredNodesMax = 10_000;

export class NodeDiscovery implements Discovery {
  /**
   * Whether the discovered list contains every node. It may not, because nodes register in the table as they
   * start.
   */
  readonly complete = false;
  readonly #options: NodeDiscoveryOptions;
  readonly #table: string;
  /**
   * A token that distinguishes this process's rows from those that another process wrote for the same node
   * id.
   */
  readonly #writerToken: string;
  readonly #registeredNodes = new Map<NodeId, NodeInfo>();
  readonly #stopController = new AbortController();
  /** The last result of `discover`. The database returns the rows again only if their digest has changed. */
  #discovered: { readonly digest: string; readonly nodes: readonly NodeInfo[] } = { digest: '', nodes: [] };
  #openPromise: Promise<Database> | undefined;
  #stopPromise: Promise<void> | undefined;

  constructor(options: NodeDiscoveryOptions) {
    this.#options = options;
    this.#table = `${quoteIdentifier(options.schema)}.node`;
    this.#writerToken = `${options.nodeId} ${options.runtime.random().toString(36).slice(2)}`;
  }

  /**
   * Contacts the database once, so that errors such as a wrong password surface here. An unavailable database
   * is not an error and is retried later.
   * @throws {@link ActorError} ACTOR_UNAUTHENTICATED or ACTOR_CONFIG_INVALID, or the signal's reason.
   */
  async start({ signal }: StartOptions = {}): Promise<void> {
    signal?.throwIfAborted();
    try {
      await this.#openDatabase();
    } catch (error) {
      if (!isActorError(error, 'ACTOR_STORAGE_UNAVAILABLE')) throw error;
      const message = 'PostgreSQL is unavailable; the node starts anyway and keeps retrying';
      this.#options.logger.warn({ err: error }, message);
    }
    void this.#runRenewalLoop();
  }

  /** Stops renewing and deletes this process's rows, if the database is available. */
  stop(): Promise<void> {
    this.#stopPromise ??= this.#stop();
    return this.#stopPromise;
  }

  [Symbol.asyncDispose](): Promise<void> {
    return this.stop();
  }

  async discover({ signal }: { readonly signal?: AbortSignal } = {}): Promise<readonly NodeInfo[]> {
    for (const each of [signal, this.#stopController.signal]) each?.throwIfAborted();
    const known = this.#discovered;
    const { rows } = await this.#query('discovering nodes', {
      text: `with live as (
          select node_id, incarnation, host, port, metadata::text as metadata from ${this.#table}
          where cluster = $1 and seen_at > now() - $2 * interval '1 ms' order by node_id limit ${discoveredNodesMax}
        ), summary as (
          select encode(sha256(convert_to(coalesce(string_agg(live::text, '' order by node_id), ''), 'UTF8')), 'hex') as digest from live
        )
        select * from summary left join live on digest <> $3 order by node_id`,
      values: [this.#options.clusterName, registrationExpiryMs, known.digest],
    });
    signal?.throwIfAborted();
    const digest = String(rows[0]?.['digest']);
    const nodes =
      digest === known.digest ? known.nodes : rows.filter((row) => row['node_id'] !== null).map(parseNode);
    this.#discovered = { digest, nodes };
    return [...nodes];
  }

  async *watch({ signal }: { readonly signal?: AbortSignal } = {}): AsyncIterable<readonly NodeInfo[]> {
    const { runtime, intervalMs } = this.#options;
    const signals = [signal, this.#stopController.signal];
    const isAborted = (): boolean => signals.some((each) => each?.aborted);
    for (let known: string | undefined; !isAborted();) {
      const nodes = await this.discover().catch(() => undefined);
      if (isAborted()) return;
      const found = nodes && nodes.map((node) => `${node.nodeId} ${formatAddress(node.address)}`).join('\n');
      if (nodes !== undefined && found !== known) yield nodes;
      known = found ?? known;
      await pause(runtime, intervalMs() * (1 + runtime.random() / 4), ...signals);
    }
  }

  /** Registers a node and renews its row until `deregister` or `stop` is called. */
  async register(node: NodeInfo): Promise<void> {
    this.#stopController.signal.throwIfAborted();
    const { nodeId = this.#options.nodeId } = node;
    this.#registeredNodes.set(nodeId, node);
    await this.#upsertNode(nodeId, node);
  }

  async deregister(nodeId: NodeId): Promise<void> {
    if (!this.#registeredNodes.delete(nodeId)) return;
    const { clusterName } = this.#options;
    await this.#query('deregistering a node', {
      text: `delete from ${this.#table} where cluster = $1 and node_id = $2 and writer = $3`,
      values: [clusterName, nodeId, this.#writerToken],
    });
  }

  #openDatabase(): Promise<Database> {
    const opening = (this.#openPromise ??= this.#options.open());
    opening.catch(() => (this.#openPromise = undefined));
    return opening;
  }

  async #stop(): Promise<void> {
    this.#stopController.abort(new ActorError('ACTOR_NODE_STOPPED', 'The discovery has been stopped.'));
    const nodeIds = [...this.#registeredNodes.keys()];
    await Promise.all(nodeIds.map((nodeId) => this.deregister(nodeId).catch(() => {})));
    const opened = await this.#openPromise?.catch(() => undefined);
    if (opened !== undefined) await this.#options.close();
  }

  async #runRenewalLoop(): Promise<void> {
    const { runtime, logger } = this.#options;
    for (;;) {
      await pause(runtime, renewIntervalMs, this.#stopController.signal);
      if (this.#stopController.signal.aborted) return;
      for (const [nodeId, node] of this.#registeredNodes)
        await this.#upsertNode(nodeId, node).catch((error: unknown) =>
          logger.debug({ err: error }, "failed to renew this node's discovery row in PostgreSQL"),
        );
    }
  }

  async #upsertNode(nodeId: NodeId, { address, incarnation = 0, metadata = {} }: NodeInfo): Promise<void> {
    const { host, port } = address;
    await this.#query('registering a node', {
      text: `insert into ${this.#table} as n (cluster, node_id, incarnation, host, port, metadata, writer)
        values ($1, $2, $3, $4, $5, $6, $7)
        on conflict (cluster, node_id) do update set incarnation = excluded.incarnation, host = excluded.host, port = excluded.port,
          metadata = excluded.metadata, writer = excluded.writer, seen_at = now()
        where n.incarnation <= excluded.incarnation`,
      values: [
        this.#options.clusterName,
        nodeId,
        incarnation,
        host,
        port,
        JSON.stringify(metadata),
        this.#writerToken,
      ],
    });
  }

  /**
   * Runs a statement.
   * @throws {@link ActorError} ACTOR_UNAUTHENTICATED if the database rejects the user, otherwise
   * ACTOR_DISCOVERY_UNAVAILABLE.
   */
  async #query(operation: string, statement: Statement): Promise<{ readonly rows: readonly Row[] }> {
    try {
      return await (await this.#openDatabase()).query(operation, statement);
    } catch (cause) {
      if (isActorError(cause, 'ACTOR_UNAUTHENTICATED')) throw cause;
      const message = `Discovery through PostgreSQL failed: ${messageOf(cause)}`;
      throw new ActorError('ACTOR_DISCOVERY_UNAVAILABLE', message, { cause });
    }
  }
}

function parseNode(row: Row): NodeInfo {
  return {
    nodeId: String(row['node_id']),
    incarnation: Number(row['incarnation']),
    address: { host: String(row['host']), port: Number(row['port']) },
    metadata: JSON.parse(String(row['metadata'])) as Metadata,
  };
}
