// A Consul agent in memory, on virtual time. It is for timing and for faults that a real agent cannot produce on demand.

import type { NodeId } from '@actor/core';
import type { Discovery } from '@actor/core/plugin';
import { Simulation } from '@actor/core/testkit';
import type { AgentRequest, AgentResponse } from '../src/connection.ts';
import { ConsulDiscovery } from '../src/consul-discovery.ts';
import { consulOptions, type ConsulOptions } from '../src/options.ts';
import { nodeOf, warningLogger } from './observers.ts';

interface Service {
  readonly ID: string;
  readonly Check: Readonly<Record<string, string>>;
}

export class FakeAgent {
  readonly simulation: Simulation = new Simulation();
  readonly requests: (AgentRequest & { readonly atMs: number })[] = [];
  readonly warnings: string[] = [];
  readonly services: Map<string, Service> = new Map();
  index = 100;
  state: 'up' | 'down' | 'hanging' = 'up';
  /** How long a registration takes to reach the agent. It takes effect even if the client gives up. */
  registerDelayMs = 0;
  rewrite: (response: AgentResponse) => AgentResponse = (response) => response;
  readonly #blocked = new Set<() => void>();

  discovery(nodeId: NodeId, options: ConsulOptions = {}): Discovery {
    const runtime = this.simulation.runtime(nodeId);
    const connection = { url: 'http://agent.test:8500', send: this.#send.bind(this), close: () => {} };
    const context = { clusterName: 'shop', nodeId, runtime, logger: warningLogger(this.warnings) };
    return new ConsulDiscovery({ ...consulOptions.read(options) }, connection, context);
  }

  async registered(nodeId: NodeId, options: ConsulOptions = {}): Promise<Discovery> {
    const discovery = this.discovery(nodeId, options);
    await this.simulation.settle(discovery.register(nodeOf(nodeId)));
    return discovery;
  }

  /** The query strings of all reads so far. */
  get queries(): readonly string[] {
    return this.requests.filter(({ method }) => method === 'GET').map(({ path }) => path.split('?')[1] ?? '');
  }

  /** Sets the index, and wakes blocking queries. */
  change(index: number = this.index + 1): void {
    this.index = index;
    for (const wake of [...this.#blocked]) wake();
  }

  /** Loses all data and drops all connections. */
  crash(): void {
    this.state = 'down';
    this.services.clear();
    this.change(5);
  }

  #send(request: AgentRequest, signal: AbortSignal): Promise<AgentResponse> {
    this.requests.push({ ...request, atMs: this.simulation.nowMs });
    return new Promise((resolve, reject) => {
      signal.addEventListener('abort', () => reject(new Error('aborted')));
      const respond = (): void => {
        this.#blocked.delete(respond);
        timer.cancel();
        if (this.state === 'down') reject(new Error('connection refused'));
        if (this.state === 'up') resolve(this.rewrite(this.#handle(request)));
      };
      const [, index = 0, waitMs = 0] = /index=(\d+)&wait=(\d+)ms/.exec(request.path) ?? [];
      const isBlocking = this.state === 'up' && Number(index) >= this.index;
      if (isBlocking) this.#blocked.add(respond);
      const delayMs = request.body === undefined ? 1 : 1 + this.registerDelayMs;
      // A blocking query always gets the most jitter that Consul adds.
      const timer = this.simulation.after(isBlocking ? (Number(waitMs) * 17) / 16 : delayMs, respond);
    });
  }

  #handle({ method, path, body }: AgentRequest): AgentResponse {
    if (method === 'GET') {
      const entries = [...this.services.values()].map((Service) => ({ Service, Checks: [] }));
      return { status: 200, index: String(this.index), body: JSON.stringify(entries) };
    }
    const id = /(?:service%3A|deregister\/)(.*)$/.exec(path)?.[1] ?? '';
    if (body !== undefined) {
      const service = JSON.parse(body) as Service;
      this.services.set(service.ID, service);
    } else if (!this.services.has(id)) {
      return { status: 404, index: undefined, body: `Unknown service ID "${id}"` };
    }
    if (path.includes('/deregister/')) this.services.delete(id);
    if (path.includes('/service/')) this.change();
    return { status: 200, index: undefined, body: '' };
  }
}
