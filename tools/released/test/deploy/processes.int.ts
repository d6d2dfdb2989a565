// Three node processes behind a load balancer, which sends calls to the ready nodes in turn, and drains a node before it stops.

import { type ChildProcess, fork } from 'node:child_process';
import { join } from 'node:path';
import type { Health } from '@actor/cluster';
import { expect, vi } from 'vitest';
import type { NodeConfig } from './member.ts';

export const nodeNames = ['a', 'b', 'c'] as const;
type NodeName = (typeof nodeNames)[number];
const patiently = { timeout: 180_000, interval: 250 };

class ExitError extends Error {}

interface Response {
  readonly id: number;
  readonly value?: unknown;
  readonly error?: string;
}

class NodeProcess {
  readonly loaded: Promise<unknown>;
  readonly started: Promise<unknown>;
  readonly #child: ChildProcess;
  readonly #exited: Promise<void>;
  readonly #waiting = new Map<number, (response: Response) => void>();
  #requests = 0;

  constructor(config: NodeConfig, program: string) {
    this.#child = fork(program, [JSON.stringify(config)], { execArgv: [] });
    this.#child.on('message', (response: Response) => this.#waiting.get(response.id)?.(response));
    this.#exited = new Promise((resolve) => this.#child.once('exit', () => resolve()));
    this.loaded = this.#response(-1).catch(() => {});
    this.started = this.#response(0);
  }

  ask<T>(what: string, about?: unknown): Promise<T> {
    const id = (this.#requests += 1);
    this.#child.send({ id, what, about }, () => {});
    return this.#response(id) as Promise<T>;
  }

  end(): Promise<void> {
    this.#child.kill('SIGKILL');
    return this.#exited;
  }

  async #response(id: number): Promise<unknown> {
    const { value, error } = await Promise.race([
      new Promise<Response>((resolve) => this.#waiting.set(id, resolve)),
      this.#exited.then(() => Promise.reject(new ExitError('The process has exited.'))),
    ]);
    this.#waiting.delete(id);
    if (error !== undefined) throw new Error(error);
    return value;
  }
}

export class Processes {
  readonly #config: Omit<NodeConfig, 'nodeName' | 'port'>;
  readonly #nodes = new Map<string, NodeProcess>();
  /** The calls in progress on each node that receives calls. */
  readonly #serving = new Map<NodeProcess, Set<Promise<unknown>>>();
  #turn = 0;

  constructor(config: Omit<NodeConfig, 'nodeName' | 'port'>) {
    this.#config = config;
  }

  ask(name: string, input?: unknown): Promise<unknown> {
    const [node, calls] = [...this.#serving][(this.#turn += 1) % this.#serving.size] ?? expect.unreachable();
    const call = node.ask<unknown>(name, input).finally(() => calls.delete(call));
    calls.add(call);
    return call;
  }

  /** Repeats the request on another node if its node is killed. It never repeats a request that a node has failed. */
  askThroughCrash(name: string, input?: unknown): Promise<unknown> {
    return this.ask(name, input).catch((error: unknown) => {
      if (error instanceof ExitError) return this.ask(name, input);
      throw error;
    });
  }

  /** Resolves when the node is ready and has shards, so that its version takes part. */
  async start(nodeName: NodeName, program: string): Promise<void> {
    const node = this.#spawn(nodeName, program);
    await node.started;
    await vi.waitFor(async () => expect(await node.ask('health')).toMatchObject({ ready: true }), patiently);
    this.#serving.set(node, new Set());
    await vi.waitUntil(() => node.ask<number>('shards'), patiently);
  }

  /** Starts the program on these nodes, and checks that it stops by itself on one of them, and that none is ever ready. */
  async expectRefusal(names: readonly NodeName[], program: string): Promise<void> {
    const nodes = names.map((name) => this.#spawn(name, program));
    let [hasFailed, wasReady] = [false, false];
    for (const node of nodes) node.started.catch(() => (hasFailed = true));
    const isRefused = async (): Promise<boolean> => {
      const reports = await Promise.all(nodes.map((node) => node.ask<Health>('health')));
      wasReady ||= reports.some(({ ready }) => ready);
      return hasFailed || reports.some(({ live }) => !live);
    };
    // A process receives no request until it has loaded its packages.
    await Promise.all(nodes.map((node) => node.loaded));
    await vi.waitUntil(isRefused, patiently);
    expect(wasReady).toBe(false);
    await Promise.all(nodes.map((node) => node.end()));
  }

  async startAll(program: string): Promise<void> {
    await Promise.all(nodeNames.map((name) => this.start(name, program)));
  }

  async stop(nodeName: string): Promise<void> {
    const node = this.#nodes.get(nodeName) ?? expect.unreachable();
    const calls = this.#serving.get(node) ?? new Set<Promise<unknown>>();
    this.#serving.delete(node);
    await Promise.allSettled(calls);
    await node.ask('stop');
    await node.end();
  }

  async kill(nodeName: NodeName): Promise<void> {
    const node = this.#nodes.get(nodeName) ?? expect.unreachable();
    this.#serving.delete(node);
    await node.end();
  }

  async killAll(): Promise<void> {
    this.#serving.clear();
    await Promise.all([...this.#nodes.values()].map((node) => node.end()));
  }

  /** Starts a process, which receives no calls. */
  #spawn(nodeName: NodeName, program: string): NodeProcess {
    const { consensus, location, ports } = this.#config;
    const config: NodeConfig = {
      ...this.#config,
      nodeName,
      port: ports[nodeNames.indexOf(nodeName)] ?? expect.unreachable(),
      location: consensus === 'raft' ? join(location, nodeName) : location,
    };
    const node = new NodeProcess(config, program);
    this.#nodes.set(nodeName, node);
    return node;
  }
}
