// Simulated nodes with consensus through one simulated database.

import { type Consensus, type NodeAddress, silentLogger, type StateMachine } from '@actor/core';
import { pluginHost, type PluginHost } from '@actor/core/plugin';
import { Chronicle, FaultNetwork, type SimulatedRuntime, Simulation, virtualTime } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';

import { SimulatedDatabase } from './simulated-database.ts';

export class SimulatedNodes {
  readonly simulation: Simulation;
  readonly passage: ReturnType<typeof virtualTime>;
  readonly database = new SimulatedDatabase();
  readonly network = new FaultNetwork({ seed: 1 });
  readonly #fabric = memoryFabric();
  readonly #hosts = new Map<string, PluginHost>();
  readonly #electionTimeoutMs: number;

  constructor({ seed, electionTimeoutMs = 200 }: { seed?: number; electionTimeoutMs?: number } = {}) {
    this.simulation = new Simulation({ seed });
    this.passage = virtualTime(this.simulation);
    this.#electionTimeoutMs = electionTimeoutMs;
    this.database.begin(this.simulation);
  }

  async make(nodeId: string, machine: StateMachine = new Chronicle()): Promise<Consensus> {
    const host = pluginHost({
      nodeId,
      clusterName: 'test',
      timing: { electionTimeoutMs: this.#electionTimeoutMs },
      logger: silentLogger,
      runtime: this.simulation.runtime(nodeId),
      transport: this.network.wrap(memory({ fabric: this.#fabric })),
      listen: { host: nodeId, port: 1 },
    });
    this.#hosts.set(nodeId, host);
    await host.start();
    // Connect to the other nodes, as cluster nodes do.
    for (const other of this.#hosts.keys())
      if (other !== nodeId) await host.addresses.connect(this.addressOf(other)).catch(() => {});
    return this.database.consensus({ ...host.context, machine });
  }

  async start(nodeId: string, machine?: StateMachine): Promise<Consensus> {
    const consensus = await this.simulation.settle(this.make(nodeId, machine));
    await this.simulation.settle(consensus.start());
    return consensus;
  }

  runtimeOf(nodeId: string): SimulatedRuntime {
    return this.#hosts.get(nodeId)?.context.runtime as SimulatedRuntime;
  }

  addressOf(nodeId: string): NodeAddress {
    return { host: nodeId, port: 1 };
  }

  /** Stops a node's host, including its connections and timers. */
  async stopHost(nodeId: string): Promise<void> {
    await this.simulation.settle(this.#hosts.get(nodeId)?.stop() ?? Promise.resolve());
  }

  crash(nodeId: string): void {
    this.simulation.kill(nodeId);
    void this.#fabric.crash(this.addressOf(nodeId));
  }
}
