// The entry point of one node that hosts entities with reminders.
import { setTimeout as pause } from 'node:timers/promises';
import { ClusterManager, type EntitiesOf } from '@actor/cluster';
import { actor, ask, message, protocol, silentLogger, type StateStore, tell } from '@actor/core';
import { shardOf } from '@actor/core/internal';
import { postgres } from '@actor/postgres';
import { fileStorage, raft } from '@actor/raft';
import { lmdbStateStore } from '@actor/storage-lmdb';
import { tcp } from '@actor/transport-tcp';
import { serve } from '../child.ts';
import { processorMs } from '../growth/meter.ts';
import { memoryBytes } from '../memory.ts';
import { inParallel } from '../workload.ts';

export interface MemberOptions {
  readonly self: number;
  readonly ports: readonly number[];
  readonly dir: string;
  /** The PostgreSQL connection string, or undefined to use LMDB. */
  readonly connectionString: string | undefined;
}

/** A set of `count` entities whose ids start with `name`. Each node handles its share. */
interface EntityBatch {
  readonly name: string;
  readonly count: number;
}

export type WakeRequest =
  | ({ readonly kind: 'start' } & MemberOptions)
  /** Sets reminders whose due times are spread over the second after `fromMs`. */
  | ({ readonly kind: 'set'; readonly fromMs: number } & EntityBatch)
  | ({ readonly kind: 'fill' } & EntityBatch)
  | { readonly kind: 'read' | 'lateness' | 'memory' | 'leave' | 'stop' };

/** A node's counters, cumulative since its process started. */
export interface Counts {
  readonly shards: number;
  readonly reminders: number;
  readonly woken: number;
  readonly loads: number;
  readonly writes: number;
  readonly processorMs: number;
}

export interface WakeResponse extends Partial<Counts> {
  readonly lateMs?: readonly number[];
  readonly bytes?: number;
}

const Order = protocol('order', { place: ask<number, void>(), expire: tell<number>() });
const shards = 256;
const yearMs = 365 * 86_400_000;

const lateMs: number[] = [];
const counts = { woken: 0, loads: 0, writes: 0 };
const order = actor(Order, {
  state: () => ({ status: 'new' }),
  on: {
    place(ctx, dueMs) {
      ctx.state.status = 'open';
      return ctx.save({
        remind: { name: 'unpaid', time: { at: new Date(dueMs) }, message: message('expire', dueMs) },
      });
    },
    async expire(ctx, dueMs) {
      lateMs.push(Date.now() - dueMs);
      ctx.state.status = 'expired';
      await ctx.save();
      counts.woken += 1;
    },
  },
});

function count(target: object | undefined, what: 'loads' | 'writes', methods: readonly string[]): void {
  const all = Object(target) as Record<string, (...given: unknown[]) => unknown>;
  for (const name of methods) {
    const method = all[name]?.bind(target);
    all[name] = (...given) => {
      counts[what] += 1;
      return method?.(...given);
    };
  }
}

class Node {
  readonly cluster: ClusterManager;
  readonly #options: MemberOptions;
  readonly #orders: EntitiesOf<typeof Order>;
  #store: StateStore | undefined;

  constructor(options: MemberOptions) {
    const { self, ports, dir, connectionString } = options;
    const db = connectionString === undefined ? undefined : postgres({ connectionString });
    this.#options = options;
    this.cluster = new ClusterManager({
      clusterName: 'wake',
      nodeName: String(self),
      port: ports[self],
      logger: silentLogger,
      transport: tcp({ insecure: true }),
      // Use PostgreSQL's default lease. With Raft's default, three nodes on a few cores lose their shards.
      leaseMs: 10_000,
      joinAddresses: ports.map((port) => `127.0.0.1:${port}`),
      consensus:
        db?.consensus ??
        raft({ storage: fileStorage({ dir: `${dir}/log-${self}` }), bootstrapExpect: ports.length }),
    });
    this.#orders = this.cluster.entities(order, {
      shards,
      passivateAfterMs: 500,
      stateLoss: 'accepted',
      store: (context) => {
        const store = (db?.state ?? lmdbStateStore({ dir: `${dir}/state-${self}` }))(context);
        count(store, 'loads', ['load', 'read']);
        count(store, 'writes', ['save', 'append', 'delete']);
        count(store.index, 'writes', ['putTimes']);
        return (this.#store = store);
      },
    });
  }

  set(part: EntityBatch, fromMs: number): Promise<void> {
    return this.#each(part, (id, at) =>
      this.#orders.get(id).ask.place(fromMs + Math.floor((at * 1_000) / part.count), { timeoutMs: 60_000 }),
    );
  }

  /**
   * Writes copies of one reminder, due in a year, directly to the store, which is faster. The nodes see them
   * after a restart.
   */
  async fill(part: EntityBatch): Promise<void> {
    const [store, model] = [this.#store, `model-${this.#options.self}`];
    await this.#orders.get(model).ask.place(Date.now() + yearMs);
    const wake = (await store?.read?.(`order/${model}`))?.times?.wake;
    await this.#orders.delete(model);
    if (store === undefined || wake === undefined)
      throw new Error("The store did not persist the reminder's due time.");
    await this.#each(part, async (id, at) => {
      const times = { revision: 1, wake: { ...wake, shard: shardOf(id, shards), dueMs: wake.dueMs + at } };
      await store.load(`order/${id}`, 1);
      await store.index?.putTimes(`order/${id}`, times, 1);
    });
  }

  read(): Counts {
    const {
      shards: [kind],
      entities: [orders],
    } = this.cluster.inspect();
    return {
      ...counts,
      shards: kind?.owned ?? 0,
      reminders: orders?.reminders ?? 0,
      processorMs: processorMs(),
    };
  }

  #each(
    { name, count: total }: EntityBatch,
    work: (id: string, at: number) => Promise<unknown>,
  ): Promise<void> {
    const { self, ports } = this.#options;
    return inParallel(Math.ceil((total - self) / ports.length), (own) => {
      const at = own * ports.length + self;
      return work(`${name}-${at}`, at);
    });
  }
}

let node: Node | undefined;

serve<WakeRequest, WakeResponse>(async (request) => {
  if (request.kind === 'start') {
    node = new Node(request);
    await node.cluster.start();
    while (!node.cluster.health().ready) await pause(10);
  }
  if (node === undefined) throw new Error('The node is not started.');
  if (request.kind === 'set') await node.set(request, request.fromMs);
  if (request.kind === 'fill') await node.fill(request);
  if (request.kind === 'leave') await node.cluster.stop();
  if (request.kind === 'lateness') return { lateMs: lateMs.splice(0) };
  if (request.kind === 'memory') return { bytes: memoryBytes() };
  return request.kind === 'read' ? node.read() : {};
});
