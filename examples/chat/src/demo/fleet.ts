// Manages the three node processes, reports their status and performs rolling deploys.

import { randomBytes } from 'node:crypto';
import { join } from 'node:path';
import { NodeProcess, type NodeProgram } from './node-process.ts';
import type { FleetStatus } from './status.ts';

export class Fleet {
  readonly nodes: readonly NodeProcess[];
  #isDeploying = false;

  /** @param ports - The cluster, HTTP and admin port of each node. */
  constructor(program: NodeProgram, ports: readonly (readonly number[])[], dir: string, script: string) {
    const shared = {
      NODE_ENV: 'production',
      NODE_HOST: '127.0.0.1',
      HTTP_HOST: '127.0.0.1',
      NODES: ports.map(([port]) => `127.0.0.1:${port}`).join(','),
      ADMIN_TOKEN: randomBytes(32).toString('base64'),
      CLUSTER_SECRET: randomBytes(32).toString('base64'),
      GUEST_SECRET: randomBytes(32).toString('base64'),
      PAGE_SCRIPT: script,
    };
    this.nodes = ports.map(([cluster, http, admin], at) => {
      const name = `node-${at + 1}`;
      const own = { NODE_PORT: `${cluster}`, PORT: `${http}`, ADMIN_PORT: `${admin}` };
      return new NodeProcess(name, program, { ...shared, ...own, DATA_DIR: join(dir, name) });
    });
  }

  status(): FleetStatus {
    return {
      nodes: this.nodes.map(({ name, state, version }) => ({ name, state, version })),
      isBusy: this.#isDeploying || this.nodes.some(({ state }) => state !== 'up'),
    };
  }

  /** Performs a rolling deploy, replacing one node at a time. */
  async deploy(): Promise<void> {
    this.#isDeploying = true;
    for (const node of this.nodes) {
      node.replace(node.version + 1);
      await node.waitUntilUp();
    }
    this.#isDeploying = false;
  }
}
