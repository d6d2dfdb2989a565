// A simulated cluster for tests, whose nodes share one store as they would share a database. Nodes can be
// killed, stopped and replaced.

import { ClusterManager } from '@actor/cluster';
import {
  ActorError,
  ask,
  type Interceptor,
  type Logger,
  memoryStateStore,
  type Metrics,
  protocol,
  silentLogger,
  type StateStore,
  tell,
} from '@actor/core';
import { pause } from '@actor/core/plugin';
import { type SimulatedRuntime, Simulation } from '@actor/core/testkit';
import { memoryStorage, raft } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { type Workflow, type WorkflowMessages, workflows, type WorkflowsOptions } from '../src/index.ts';

export const Job = protocol('job', {
  run: ask<string, unknown>(),
  note: tell<string>(),
  price: ask<string, number>(),
});

export const day = 86_400_000;
export const ids = (count: number, prefix = ''): string[] =>
  Array.from({ length: count }, (_, at) => `${prefix}${at}`);
export const never = (): Promise<never> => new Promise(() => {});

export class World {
  readonly simulation = new Simulation();
  /** The keys that the store has written. `loads` has the keys that it has loaded. */
  readonly writes: string[] = [];
  readonly loads: string[] = [];
  /** The entity types whose writes are recorded, may be rejected, and call `onChange`. */
  readonly watchedTypes: string[] = ['job'];
  /** Returns true to reject a write, as if the run had crashed just before it. */
  losesWrite: (key: string) => boolean = () => false;
  /** Called before and after each write to a run and each update of a queue. It may kill the node. */
  onChange: (() => void) | undefined;
  /** While true, the store rejects every call, like a database that is restarting. */
  isStoreDown = false;
  /** Returns true to reject a call of the store's method with this name in the same way. */
  failsCall: (name: string) => boolean = () => false;
  /** The option of the nodes that start from now on. */
  entitiesMaxBytes: number | undefined;
  /** While true, the store rejects the writes of runs with ACTOR_STORAGE_FULL. */
  isStoreFull = false;
  /** While true, the store applies the writes of runs, but their replies are lost. */
  losesReplies = false;
  /** If set, it is called instead of the next write of a run, which it can perform. */
  replacesNextWrite: ((write: () => unknown) => Promise<unknown>) | undefined;
  /** The maximum random latency that is added to the base latency of 1 ms for each store call. */
  storeMs = 0;
  readonly #nodes = new Map<string, { cluster: ClusterManager; runtime: SimulatedRuntime; port: number }>();
  readonly #fabric = memoryFabric();
  /** The sends that each stalled link holds back, by the sender's name and the receiver's port. */
  readonly #heldSends = new Map<string, (() => void)[]>();
  readonly #store = memoryStateStore()();
  readonly #otherStore = memoryStateStore()();
  readonly #factories = new WeakMap<SimulatedRuntime, () => StateStore>();
  readonly #hasOutbox: boolean;
  readonly #hasRaft: boolean;
  readonly #metrics: ((node: string) => Metrics) | undefined;
  /** The interceptors for nodes that are started afterwards. */
  interceptors: readonly Interceptor[] = [];
  logger: Logger = silentLogger;
  /** The `startPaused` option of nodes that are started afterwards. */
  startPaused = false;
  #jumpedMs = 0;
  #starts = 0;

  /**
   * With `hasRaft`, a run stops on one node before it starts on the next. With `hasOutbox`, the stores have a queue,
   * and all entity types of a node share one connection.
   */
  constructor({
    hasRaft = false,
    hasOutbox = false,
    metrics,
  }: { hasRaft?: boolean; hasOutbox?: boolean; metrics?: (node: string) => Metrics } = {}) {
    this.#hasOutbox = hasOutbox;
    this.#metrics = metrics;
    this.#hasRaft = hasRaft;
  }

  get nowMs(): number {
    return this.simulation.nowMs;
  }

  cluster(name: string): ClusterManager {
    return this.#nodes.get(name)!.cluster;
  }

  /** Starts a node that runs the workflow. */
  async node<M extends WorkflowMessages>(
    name: string,
    workflow: Workflow<M>,
    options: Partial<WorkflowsOptions> = {},
  ) {
    return this.start(name, () => this.host(name, workflow, options));
  }

  /** Starts a node, and returns the result of `register`, which is called before the node joins. */
  async start<T>(name: string, register: (cluster: ClusterManager) => T): Promise<T> {
    const runtime = this.simulation.runtime(name);
    runtime.jump(this.#jumpedMs);
    const port = 7_000 + (this.#starts += 1);
    const joinAddresses = [...this.#nodes.values()].map((node) => `127.0.0.1:${node.port}`);
    const transport = this.#transportOf(name);
    const cluster = new ClusterManager({
      clusterName: 'test',
      nodeName: name,
      port,
      joinAddresses,
      transport,
      runtime,
      logger: this.logger,
      metrics: this.#metrics?.(name),
      interceptors: this.interceptors,
      startPaused: this.startPaused,
      entitiesMaxBytes: this.entitiesMaxBytes,
      ...(this.#hasRaft ? { consensus: raft({ storage: memoryStorage() }) } : { enableConsensus: false }),
    });
    this.#nodes.set(name, { cluster, runtime, port });
    const registered = register(cluster);
    await this.settle(cluster.start());
    if (joinAddresses.length > 0) await this.pass(this.#hasRaft ? 3_000 : 1_000);
    return registered;
  }

  host<M extends WorkflowMessages>(
    name: string,
    workflow: Workflow<M>,
    options: Partial<WorkflowsOptions> = {},
  ) {
    return workflows(this.cluster(name), workflow, { store: this.store(name), shards: 6, ...options });
  }

  /** Returns a node's factory for the store of the runs. */
  store(name: string): () => StateStore {
    const { runtime } = this.#nodes.get(name)!;
    const factory = this.#factories.get(runtime) ?? (() => this.#storeAt(runtime, this.#store));
    if (this.#hasOutbox) this.#factories.set(runtime, factory);
    return factory;
  }

  /** Returns a node's factory for a second shared store. */
  otherStore(name: string): () => StateStore {
    const { runtime } = this.#nodes.get(name)!;
    return () => this.#storeAt(runtime, this.#otherStore);
  }

  /** Returns the number of messages that the queues of both stores hold for a receiver. */
  async queued(receiver: string): Promise<number> {
    await this.#otherStore.start();
    return (await this.#store.queue.count(receiver)) + (await this.#otherStore.queue.count(receiver));
  }

  /** Kills the only node and restarts it with the given code. */
  async deploy<M extends WorkflowMessages>(workflow: Workflow<M>, options: Partial<WorkflowsOptions> = {}) {
    this.kill('a');
    return this.node('a', workflow, options);
  }

  /**
   * Returns everything that is stored for the run with this id as a string, which is empty if nothing is
   * stored.
   */
  async stored(id: string): Promise<string> {
    const { value, events } = await this.#store.read(`job/${id}`);
    return Buffer.concat([...(value === undefined ? [] : [value]), ...events]).toString('latin1');
  }

  kill(name: string): void {
    this.simulation.kill(name);
    this.#nodes.delete(name);
  }

  /** Suspends the node for `ms`, as when its machine is paused. */
  pause(name: string, ms: number): void {
    this.#nodes.get(name)!.runtime.pause(ms);
  }

  /** Holds back the frames from one node to another for `ms`, and then delivers them in order. */
  stall(from: string, to: string, ms: number): void {
    const link = `${from} ${this.#nodes.get(to)!.port}`;
    const sends: (() => void)[] = [];
    this.#heldSends.set(link, sends);
    void this.sleep(ms).then(async () => {
      for (const send of sends) await this.sleep(1).then(send);
      this.#heldSends.delete(link);
    });
  }

  #transportOf(name: string): ReturnType<typeof memory> {
    const factory = memory({ fabric: this.#fabric });
    return Object.assign((...given: Parameters<typeof factory>) => {
      const transport = factory(...given);
      const send = transport.send.bind(transport);
      transport.send = (to, frame, ...rest) => {
        const held = this.#heldSends.get(`${name} ${to.port}`);
        if (held === undefined) return send(to, frame, ...rest);
        const copy = Uint8Array.from(frame);
        held.push(() => send(to, copy, ...rest));
        return true;
      };
      return transport;
    }, factory);
  }

  async stop(name: string): Promise<void> {
    await this.settle(this.cluster(name).stop({ leave: true }));
    this.kill(name);
  }

  /** Waits for simulated time, for use in a step. */
  readonly sleep = (ms: number): Promise<void> =>
    new Promise((resolve) => this.simulation.after(ms, resolve));

  /** Waits for simulated time on a node. It never resolves if the node is killed. */
  sleepAt(name: string, ms: number): Promise<void> {
    return pause(this.#nodes.get(name)!.runtime, ms);
  }

  settle<T>(promise: PromiseLike<T>, withinMs = 600_000): Promise<T> {
    return this.simulation.settle(promise, { withinMs });
  }

  until(isTrue: () => boolean, withinMs = 600_000): Promise<void> {
    return this.simulation.runUntil(isTrue, { withinMs });
  }

  pass(ms: number): Promise<void> {
    return this.simulation.advance(ms);
  }

  /** Moves the wall clocks of all nodes, including nodes that start later. */
  async jump(ms: number): Promise<void> {
    this.#jumpedMs += ms;
    for (const { runtime } of this.#nodes.values()) runtime.jump(ms);
    await this.pass(11_000);
  }

  /**
   * Returns a node's connection to the shared store. A call is lost if the node is killed while the call is
   * in flight.
   */
  #storeAt(runtime: SimulatedRuntime, store: ReturnType<ReturnType<typeof memoryStateStore>>): StateStore {
    const remote = <T extends object>(target: T, names: readonly string[]): object =>
      Object.fromEntries(
        names.map((name) => [
          name,
          async (...given: unknown[]) => {
            await pause(runtime, 1 + runtime.random() * this.storeMs);
            if (this.isStoreDown || this.failsCall(name))
              throw new ActorError('ACTOR_STORAGE_UNAVAILABLE', 'away', { outcome: 'none' });
            const [key] = given;
            const isWatched =
              typeof key === 'string' && this.watchedTypes.some((type) => key.startsWith(`${type}/`));
            if (isWatched) {
              const isWrite = name === 'save' || name === 'append';
              if (isWrite && this.isStoreFull) throw new ActorError('ACTOR_STORAGE_FULL', 'full');
              if (isWrite && this.losesWrite(key)) throw new ActorError('ACTOR_LEASE_LOST', 'lost');
              if (isWrite) this.writes.push(key);
              if (name === 'load') this.loads.push(key);
            }
            const call = () =>
              (Reflect.get(target, name) as (...all: unknown[]) => unknown).apply(target, given);
            const isChange = ['save', 'append', 'update'].includes(name) && isWatched;
            const replacement = isChange ? this.replacesNextWrite : undefined;
            if (replacement !== undefined) {
              this.replacesNextWrite = undefined;
              return replacement(call);
            }
            if (isChange && this.losesReplies) {
              await call();
              throw new ActorError('ACTOR_STORAGE_IO', 'cut', { outcome: 'unknown', retryable: true });
            }
            if (this.onChange === undefined || !isChange) return call();
            // `onChange` may kill the node. The pause after it then never ends, so a killed node goes no
            // further.
            this.onChange();
            await pause(runtime, 1);
            const result = await call();
            this.onChange();
            await pause(runtime, 1);
            return result;
          },
        ]),
      );
    const methodsOf = (target: object): string[] =>
      [...Object.keys(target), ...Object.getOwnPropertyNames(Object.getPrototypeOf(target))].filter(
        (name) => !(name in Object.prototype) && typeof Reflect.get(target, name) === 'function',
      );
    return {
      ...remote(store, methodsOf(store)),

      scope: 'cluster',
      valueMaxBytes: store.valueMaxBytes,
      index: remote(store.index, methodsOf(store.index)),
      ...(this.#hasOutbox && {
        queue: remote(store.queue, methodsOf(store.queue)),
        items: remote(store.items, methodsOf(store.items)),
      }),
      start: () => store.start(),
      stop: async () => {},
      [Symbol.asyncDispose]: async () => {},
    } as unknown as StateStore;
  }
}
