// The environment of one simulation run: virtual time, a faulty network and the nodes. All randomness comes
// from the seed. This file is independent of the workload.

import { setMaxListeners } from 'node:events';
import { type ClusterConfig, defaultConfig } from '@actor/cluster';
import { ActorError, type NodeId, type Overrides, silentLogger, type SystemStats } from '@actor/core';
import { withoutGaps } from '@actor/core/internal';
import { isError, stackOf } from '@actor/core/plugin';
import { type Fault, FaultNetwork, type RandomStream, Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { EvictionDetector } from './evictions.ts';
import type { ProcessId } from './history.ts';
import type { Violation } from './guarantees/violation.ts';
import { lossyTransport } from './lossy-transport.ts';
import { Recorder } from './recorder.ts';
import {
  addressOf,
  listPossibleNodeNames,
  type Scenario,
  toBaseNodeId,
  SimulatedNode,
} from './simulated-node.ts';

/** The node options that a run may set. The simulation controls the others. */
export type SimulatedConfig = Omit<
  ClusterConfig,
  'nodeName' | 'nodeId' | 'host' | 'port' | 'transport' | 'joinAddresses' | 'discovery' | 'runtime' | 'files'
>;

export interface SimulatedClusterOptions extends Scenario {
  readonly seed: number;
  readonly config: Overrides<SimulatedConfig>;
  readonly transport: 'memory' | 'basic';
}

export class SimulatedCluster {
  readonly simulation: Simulation;
  readonly network: FaultNetwork;
  readonly hostile: FaultNetwork;
  readonly recorder: Recorder;
  readonly nodes: Map<NodeId, SimulatedNode> = new Map();
  readonly violations: Violation[] = [];
  /** The network delays when no fault is active. */
  readonly calm: { readonly delayMinMs: number; readonly delayMeanMs: number };
  /** The configured lease duration, with which the run starts. */
  readonly #leaseMs: number;
  readonly #evictions: EvictionDetector;
  readonly #healedSignalController = new AbortController();

  constructor(options: SimulatedClusterOptions) {
    const { seed, nodeIds, config } = options;
    // Every process of the run may add a listener, and Node warns of a leak above ten listeners.
    setMaxListeners(0, this.#healedSignalController.signal);
    this.simulation = new Simulation({ seed });
    this.recorder = new Recorder(this.simulation);
    const random = this.simulation.random('cluster');
    this.calm = { delayMinMs: random.pick([0, 0.1, 1]), delayMeanMs: random.pick([0.1, 1, 5]) };
    this.network = new FaultNetwork({
      seed,
      conditions: this.calm,
      noticeMs: random.pick([0, 200, 2_000, Infinity]),
      dialFailMs: random.pick([1, 100]),
    });
    this.hostile = this.network;
    const fabric = memoryFabric();
    const transport = this.network.wrap(
      options.transport === 'basic' ? lossyTransport(this.simulation, this.network) : memory({ fabric }),
    );
    const shared = {
      ...randomTuningOptions(random),
      clusterName: 'simulated',
      logger: silentLogger,
      ...withoutGaps(config),
      transport,
      joinAddresses: nodeIds.map(addressOf),
    };
    this.#leaseMs = shared.leaseMs ?? defaultConfig(shared.preset).leaseMs;
    this.#evictions = new EvictionDetector(({ nodeId, incarnation }) => {
      const node = this.node(toBaseNodeId(nodeId));
      return node.captureClusterView()?.incarnation === incarnation ? node.process : undefined;
    });
    const nodeOptions = {
      ...options,
      simulation: this.simulation,
      fabric,
      recorder: this.recorder,
      evictions: this.#evictions,
      nodes: this.nodes,
      calm: this.#healedSignalController.signal,
      config: shared,
      fail: (text: string, error: unknown) =>
        this.fail({ promise: 'G0', text: `${text}: ${describeError(error)}` }),
    };
    for (const nodeId of nodeIds) this.nodes.set(nodeId, new SimulatedNode(nodeId, nodeOptions));
  }

  /** The longest lease duration that was in effect during the run. */
  get leaseMs(): number {
    return Math.max(this.#leaseMs, this.#evictions.leaseMaxMs);
  }

  fail(...violations: readonly Violation[]): void {
    this.violations.push(...violations);
  }

  node(nodeId: NodeId): SimulatedNode {
    const node = this.nodes.get(nodeId);
    if (node !== undefined) return node;
    const known = [...this.nodes.keys()].join(', ');
    throw new ActorError('ACTOR_CONFIG_INVALID', `Unknown node "${nodeId}". The nodes are ${known}.`);
  }

  /**
   * Returns a copy of a network fault that also applies to replacement nodes. A node may get a new name when
   * it is replaced, so each node id in the fault is expanded to all names that the node can have.
   */
  extendFaultToReplacementNodes(fault: Fault): Fault {
    const all = (nodes: readonly NodeId[]): readonly NodeId[] => nodes.flatMap(listPossibleNodeNames);
    if ('groups' in fault) return { ...fault, groups: fault.groups.map(all) };
    if (fault.kind === 'one-way') return { ...fault, from: all(fault.from), to: all(fault.to) };
    return fault.kind === 'clog' ? { ...fault, to: all(fault.to) } : fault;
  }

  /**
   * Signals that the faults are over and the cluster has had time to heal, so that workloads finish their
   * work.
   */
  signalHealed(): void {
    this.#healedSignalController.abort();
  }

  collectStatsByProcess(): ReadonlyMap<ProcessId, SystemStats> {
    const processes = [...this.nodes.values()].flatMap((node) => node.processes);
    return new Map(processes.map(({ id, cluster }) => [id, cluster.system.stats()]));
  }
}

/** Returns random values for the tuning options that no test should depend on. */
function randomTuningOptions(random: RandomStream): Overrides<SimulatedConfig> {
  const heartbeatIntervalMs = random.pick([100, 200, 500]);
  return {
    heartbeatIntervalMs,
    discoveryIntervalMs: random.pick([500, 1_000, 2_000]),
    maxRetries: random.pick([2, 10]),
    retryDelayMs: random.pick([50, 200]),
    remoting: {
      windowMaxFrames: random.pick([8, 64, 1_024]),
      reorderMaxFrames: random.pick([4, 1_024]),
      ackDelayMs: random.pick([1, 5, 40]),
      retransmitMinMs: random.pick([50, 200]),
      retransmitMaxMs: random.pick([500, 5_000]),
      batchMaxBytes: random.pick([512, 131_072]),
    },
    electionTimeoutMs: heartbeatIntervalMs * random.pick([3, 5]),
    leaseMs: random.pick([800, 2_000]),
  };
}

/** Formats an error with its stack trace and that of its cause. */
export function describeError(error: unknown): string {
  const cause = isError(error) ? error.cause : undefined;
  return cause === undefined ? stackOf(error) : `${stackOf(error)}\nCause: ${stackOf(cause)}`;
}
