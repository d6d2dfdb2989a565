// A simulated Raft group: virtual time, a faulty network, the nodes and their clients.
import { ActorError, type NodeId } from '@actor/core';
import { FaultNetwork, LinkModel, Simulation, type Stage } from '@actor/core/testkit';
import { membersOf } from '../../../../packages/raft/dist/core/index.js';
import { memory, memoryFabric } from '@actor/transport-memory';
import { Client } from './client.ts';
import { Invariants } from './invariants.ts';
import { Node } from './node.ts';
import { Oracle } from './oracle.ts';
import { soleVoterMs, type Plan } from './plan.ts';
import { EventLog } from './event-log.ts';

export interface GroupOptions {
  readonly seed: number;
  readonly plan: Plan;
  /** Whether to record a readable event log of the run. */
  readonly isTold?: boolean | undefined;
}

export class Group implements Stage {
  readonly simulation: Simulation;
  readonly network: FaultNetwork;
  readonly hostile: LinkModel;
  readonly calm: Plan['calm'];
  readonly nodes: readonly Node[];
  readonly invariants: Invariants;
  readonly oracle: Oracle;
  readonly eventLog: EventLog | undefined;
  readonly violations: string[] = [];
  readonly #plan: Plan;
  /** The number of client calls that succeeded. */
  completedCalls = 0;

  constructor({ seed, plan, isTold = false }: GroupOptions) {
    const simulation = new Simulation({ seed });
    const nowMs = (): number => simulation.nowMs;
    const fail = (text: string): void => this.fail(text);
    const fabric = memoryFabric();
    const nodeIds = Array.from({ length: plan.nodes }, (_, index) => `node-${index + 1}`);
    this.#plan = plan;
    this.simulation = simulation;
    this.calm = plan.calm;
    this.network = new FaultNetwork({ seed, conditions: plan.calm, noticeMs: plan.noticeMs ?? Infinity });
    this.hostile = new LinkModel(simulation.random('hostile'));
    this.invariants = new Invariants(fail);
    this.oracle = new Oracle({ nowMs, fail });
    this.eventLog = isTold ? new EventLog(nowMs) : undefined;
    const { hostile, invariants, eventLog, oracle } = this;
    const common = { nodeIds, plan, simulation, hostile, invariants, oracle, eventLog, fail };
    const transport = this.network.wrap(memory({ fabric }));
    this.nodes = nodeIds.map((nodeId) => {
      const disconnect = (): void => void fabric.crash({ host: nodeId, port: 1 });
      return new Node({ ...common, nodeId, transport, disconnect });
    });
  }

  fail(text: string): void {
    this.violations.push(`after ${this.simulation.nowMs.toFixed(3)} ms ${text}`);
  }

  node(nodeId: NodeId): Node {
    const node = this.nodes.find((candidate) => candidate.nodeId === nodeId);
    if (node !== undefined) return node;
    throw new ActorError('ACTOR_CONFIG_INVALID', `There is no node "${nodeId}" in this run.`);
  }

  /** The node that considers itself the leader, if any. */
  get leader(): Node | undefined {
    return this.nodes.find(({ process }) => process?.raft.status() === 'leader');
  }

  /**
   * Starts all nodes, and runs the clients until the signal aborts. Resolves when the last call has finished.
   */
  async start(signal: AbortSignal): Promise<void> {
    const { simulation, nodes, oracle } = this;
    const plan = this.#plan;
    const random = simulation.random('start');
    for (const [at, node] of nodes.entries()) {
      const delayMs = plan.images && at > 0 ? soleVoterMs + random.below(soleVoterMs) : random.below(500);
      simulation.after(delayMs, () => node.start());
    }
    let lastId = 0;
    const nextId = (): number => (lastId += 1);
    const completedCalls = (count: number): void => void (this.completedCalls += count);
    const clients = Array.from(
      { length: plan.clients },
      (_, number) =>
        new Client({ number, simulation, plan, nodes, oracle, nextId, onCompleted: completedCalls }),
    );
    await Promise.all(clients.map((client) => client.run(signal)));
  }

  /** Whether every node is a member and follows the same leader, with no membership change in progress. */
  get isConverged(): boolean {
    const { leader, nodes, invariants } = this;
    const { configuration } = invariants;
    if (configuration === undefined || leader === undefined) return false;
    const members = membersOf(configuration);
    return nodes.every(
      ({ process, member }) =>
        process?.raft.leader() === leader.nodeId &&
        (process === leader.process || process.raft.status() === 'follower') &&
        members.includes(member.id),
    );
  }

  /** Whether every node has applied every entry that any client has seen. */
  get isUpToDate(): boolean {
    return this.nodes.every(({ member }) => member.applied >= this.oracle.highestSeen);
  }

  describe(): string {
    return this.nodes
      .map(({ nodeId, process }) => {
        if (process === undefined) return `${nodeId} is down`;
        const { raft } = process;
        const members = raft.nodes().map((member) => `${member.nodeId}${member.isVoter ? '' : '?'}`);
        return `${nodeId} is ${raft.status()} with leader ${raft.leader()} [${members.join(' ')}]`;
      })
      .join('; ');
  }
}
