// A test harness of simulated nodes that run only Raft.
import {
  type ConsensusGroup,
  formatAddress,
  type NodeAddress,
  silentLogger,
  type StateMachine,
} from '@actor/core';
import { pluginHost, type PluginHost } from '@actor/core/plugin';
import { SimulatedFiles, Simulation } from '@actor/core/testkit';
import { memoryStorage, raft, type RaftConsensus } from '@actor/raft';
import { memory, memoryFabric } from '@actor/transport-memory';
import { replicatedState, type ReplicatedState, type ReplicatedStateOptions } from '../../src/index.ts';

interface RaftNode {
  readonly nodeId: string;
  readonly host: PluginHost;
  readonly raft: RaftConsensus;
  readonly groups: Map<string, Promise<ConsensusGroup>>;
}

const addressOf = (nodeId: string): NodeAddress => ({ host: nodeId, port: 1 });

export class RaftNodes {
  readonly simulation = new Simulation({ seed: 1 });
  readonly #fabric = memoryFabric();
  readonly #nodes: RaftNode[] = [];

  readonly #bootstrapExpect: number;

  private constructor(bootstrapExpect: number) {
    this.#bootstrapExpect = bootstrapExpect;
  }

  /** Starts one node for each character of `names`, and waits until all of them know the leader. */
  static async running(names: string): Promise<RaftNodes> {
    const nodes = new RaftNodes(Math.floor(names.length / 2) + 1);
    await nodes.simulation.settle(Promise.all([...names].map((nodeId) => nodes.start(nodeId))));
    await nodes.leader();
    return nodes;
  }

  /** Starts a node. Its id must be one of `a` to `f`, which are the configured peers. */
  async start(nodeId: string): Promise<void> {
    const node = this.#make(nodeId);
    this.#nodes.push(node);
    await node.host.start();
    await node.raft.start();
  }

  /** Returns the node ids, with the leader last. */
  async inOrder(): Promise<readonly string[]> {
    const leader = await this.leader();
    return [...this.#nodes.map(({ nodeId }) => nodeId).filter((nodeId) => nodeId !== leader), leader];
  }

  async leader(): Promise<string> {
    const known = (): readonly (string | undefined)[] => [
      ...new Set(this.#nodes.map(({ raft }) => raft.leader())),
    ];
    const isKnown = (): boolean => known().length === 1 && known()[0] !== undefined;
    await this.simulation.runUntil(isKnown, { what: 'all nodes know the leader', withinMs: 60_000 });
    return known()[0] ?? '';
  }

  /** Creates a replicated state store on the node. */
  store(nodeId: string, options?: ReplicatedStateOptions): ReplicatedState {
    const replicate: RaftConsensus['replicate'] = (name, machine) => this.replicate(nodeId, name, machine);
    return replicatedState(options)({ ...this.#node(nodeId).host.context, replicate });
  }

  /** Joins a group once on each node, as a cluster does for its stores. */
  replicate(nodeId: string, name: string, machine: StateMachine): Promise<ConsensusGroup> {
    const { raft, groups } = this.#node(nodeId);
    const joining = groups.get(name) ?? raft.replicate(name, machine);
    groups.set(name, joining);
    joining.catch(() => groups.delete(name));
    return joining;
  }

  #node(nodeId: string): RaftNode {
    const node = this.#nodes.find((one) => one.nodeId === nodeId);
    if (node === undefined) throw new Error(`${nodeId} is not running`);
    return node;
  }

  /** Kills the node without a graceful shutdown. */
  crash(nodeId: string): void {
    this.simulation.kill(nodeId);
    this.#fabric.crash(addressOf(nodeId));
    this.#nodes.splice(
      this.#nodes.findIndex((one) => one.nodeId === nodeId),
      1,
    );
  }

  #make(nodeId: string): RaftNode {
    const runtime = this.simulation.runtime(nodeId);
    const files = new SimulatedFiles({ simulation: this.simulation, node: nodeId }).of(runtime);
    const simulated = { runtime, files, logger: silentLogger };
    const host = pluginHost({
      ...simulated,
      nodeId,
      clusterName: 'test',
      listen: addressOf(nodeId),
      transport: memory({ fabric: this.#fabric }),
    });
    const peers = [...'abcdef'].map((name) => formatAddress(addressOf(name)));
    const options = { peers, bootstrapExpect: this.#bootstrapExpect, voterReplaceAfterMs: 5_000 };
    const plugin = raft({ storage: memoryStorage(), ...options });
    // The control group stores nothing in these tests.
    const machine = {
      apply: () => new Uint8Array(0),
      query: () => new Uint8Array(0),
      snapshot: async function* () {},
      restore: () => Promise.resolve(),
    };
    return { nodeId, host, raft: plugin({ ...host.context, machine }), groups: new Map() };
  }
}
