// Three processes of a generated shop with workflows, behind a round-robin balancer, and customers who keep ordering.

import { setTimeout } from 'node:timers/promises';
import { expect, onTestFinished, vi } from 'vitest';
import { freePorts } from '../../../tools/testing/free-port.mjs';
import type { Image, Variables } from './containers.int.ts';
import type { GeneratedApps, RunningApp } from './generated-apps.int.ts';
import { get, patiently, post, tea, untilReady } from './shopping.int.ts';

export const nodeNames: readonly string[] = ['one', 'two', 'three'];

export class ShopCluster {
  /** The nodes that the balancer uses, by name. */
  readonly nodes: Map<string, RunningApp> = new Map();
  readonly #apps: GeneratedApps;
  readonly #firstPort: number;
  #turn = 0;

  static async create(apps: GeneratedApps): Promise<ShopCluster> {
    const [firstPort = 0] = await freePorts(9);
    return new ShopCluster(apps, firstPort);
  }

  private constructor(apps: GeneratedApps, firstPort: number) {
    this.#apps = apps;
    this.#firstPort = firstPort;
  }

  /** Starts a node with its own ports and data, and adds it to the balancer when it is ready. */
  async start(name: string, image: Image, variables: Variables, ...args: readonly string[]): Promise<void> {
    const port = this.#firstPort + nodeNames.indexOf(name);
    const settings = {
      ...{ NODE_NAME: name, NODE_PORT: `${port}`, PORT: `${port + 3}`, ADMIN_PORT: `${port + 6}` },
      NODES: nodeNames.map((_, index) => `127.0.0.1:${this.#firstPort + index}`).join(),
      DATA_DIR: this.#apps.folderOf(`data/${port}`),
    };
    const node = await this.#apps.start(image, { ...variables, ...settings }, ...args);
    onTestFinished(({ task }) => {
      if (task.result?.state === 'fail') console.log(`The log of ${name}:\n${node.program.output}`);
    });
    await untilReady(node);
    this.nodes.set(name, node);
  }

  /** Signals a node without waiting for its requests, and returns its exit code. */
  async stop(name: string, signal: NodeJS.Signals): Promise<number | null | undefined> {
    const node = this.nodes.get(name);
    this.nodes.delete(name);
    return node?.program.end(signal);
  }

  /** Returns the URL of the path on the next node. */
  urlOf(path: string): string {
    return `${[...this.nodes.values()][(this.#turn += 1) % this.nodes.size]?.url}${path}`;
  }
}

/** Each customer orders one tea, and repeats a failed request with the same idempotency key. */
export class Customers {
  /** The attempts that got no reply, or the status 503 or 504. */
  readonly failures: string[] = [];
  readonly #cluster: ShopCluster;
  /** The id of the order of each cart. */
  readonly #orders = new Map<string, string>();
  readonly #ordering: Promise<unknown>;
  #isStopped = false;

  constructor(cluster: ShopCluster) {
    this.#cluster = cluster;
    this.#ordering = Promise.all([this.#keepOrdering(), this.#keepOrdering()]);
    this.#ordering.catch(() => {}); // the methods below report it
    onTestFinished(() => void (this.#isStopped = true));
  }

  async untilMoreOrders(): Promise<void> {
    const count = this.#orders.size + 10;
    const reached = vi.waitUntil(() => this.#orders.size >= count, patiently);
    await Promise.race([reached, this.#ordering]);
  }

  /** Stops ordering. Checks that each key has its stored reply, each order can end, and each sale counts once. */
  async finish(): Promise<void> {
    this.#isStopped = true;
    await this.#ordering;
    const read = (path: string) => () => get(this.#cluster.urlOf(path));
    for (const [cart, orderId] of this.#orders) {
      expect(await this.#order(cart)).toBe(orderId);
      await expect.poll(read(`/orders/${orderId}`), patiently).toMatchObject({ state: 'waiting' });
      await this.#post(`/orders/${orderId}/shipped`);
    }
    for (const id of this.#orders.values())
      await expect.poll(read(`/orders/${id}`), patiently).toMatchObject({ result: `${id} is on its way` });
    await expect.poll(read('/products/tea'), patiently).toEqual({ sold: this.#orders.size });
    console.log(`${this.#orders.size} orders, ${this.failures.length} failed attempts`);
  }

  async #keepOrdering(): Promise<void> {
    while (!this.#isStopped) {
      const cart = `/carts/${crypto.randomUUID()}`;
      this.#orders.set(cart, await this.#order(cart));
      await setTimeout(200); // bounds the load
    }
  }

  async #order(cart: string): Promise<string> {
    expect(await this.#post(cart, tea[0])).toEqual(tea);
    const receipt = await this.#post(`${cart}/checkout`);
    expect(receipt).toMatchObject({ cents: 500 });
    return (receipt as { orderId: string }).orderId;
  }

  async #post(path: string, body?: unknown): Promise<unknown> {
    for (let attempt = 0; attempt < 60; attempt += 1) {
      const url = this.#cluster.urlOf(path);
      const [status, reply] = await post(url, body, path).catch((error: unknown) => {
        if (error instanceof TypeError) return [0, error.cause] as const; // fetch's error for a lost connection
        throw error;
      });
      if (status === 200 || status === 202) return reply;
      this.failures.push(`${url}: ${status} ${JSON.stringify(reply)}`);
      if (![0, 503, 504].includes(status)) break;
      await setTimeout(500);
    }
    throw new Error(this.failures.join('\n'));
  }
}
