// A test harness for remoting. Each node has an actor system, a plugin host on a faulty in-memory network,
// and a `Remoting`, all on virtual time. There is no membership protocol: the test decides which nodes are
// members.

import {
  ActorSystem,
  type DeadLetter,
  formatAddress,
  type NodeId,
  type Logger,
  silentLogger,
} from '@actor/core';
import { noMetrics, pluginHost, type PluginHost, type Serializer } from '@actor/core/plugin';
import type { PeerIdentity } from '@actor/core/plugin';
import { type FaultNetwork, faultNetwork, type FaultNetworkOptions, Simulation } from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { limitsForTransport, type RemotingLimits } from '../../src/codec/limits.ts';
import { msgpack } from '../../src/codec/msgpack.ts';
import type { PeerEnd } from '../../src/clustering/remoting/peer-session.ts';
import { Handshakes } from '../../src/clustering/remoting/handshakes.ts';
import { Remoting } from '../../src/clustering/remoting/remoting.ts';

export interface TestNode {
  readonly system: ActorSystem;
  readonly host: PluginHost;
  readonly remoting: Remoting;
  readonly self: PeerIdentity;
  readonly letters: DeadLetter[];
  readonly warnings: string[];
  /** The errors that the node logged. No behaviour of a peer should cause any. */
  readonly errors: string[];
  /** Returns the full address of a path on this node. */
  at(path: string): string;
}

export interface NodeOptions {
  readonly limits?: Partial<RemotingLimits>;
  readonly serializer?: Serializer;
  /** Maps dialled addresses to the ids of the nodes that answered there. */
  readonly aliases?: Readonly<Record<string, NodeId>>;
}

export interface WorldOptions extends Partial<FaultNetworkOptions> {
  readonly limits?: Partial<RemotingLimits>;
  readonly queueMaxBytes?: number;
}

export class World {
  readonly sim: Simulation;
  readonly network: FaultNetwork;
  readonly nodes = new Map<NodeId, TestNode>();
  readonly #transport;
  readonly #limits: Partial<RemotingLimits>;

  constructor({ limits = {}, queueMaxBytes = 16 * 1024 * 1024, ...options }: WorldOptions = {}) {
    const seed = options.seed ?? 1;
    this.sim = new Simulation({ seed });
    this.#limits = limits;
    this.#transport = faultNetwork(memory({ fabric: memoryFabric(), queueMaxBytes }), { ...options, seed });
    this.network = this.#transport.network;
  }

  /** Starts an incarnation of the node. Pass `system` to reuse the actor system of an earlier incarnation. */
  async start(
    nodeId: NodeId,
    incarnation = 1,
    system?: ActorSystem,
    options: NodeOptions = {},
  ): Promise<TestNode> {
    const runtime = this.sim.runtime(nodeId);
    const letters: DeadLetter[] = [];
    const warnings: string[] = [];
    const errors: string[] = [];
    const logger: Logger = {
      ...silentLogger,
      child: (): Logger => logger,
      warn: (_fields: object | string, message?: string) => void warnings.push(message ?? ''),
      error: (fields: object | string, message?: string) =>
        void errors.push(
          `${message ?? ''} ${'err' in Object(fields) ? String(Reflect.get(Object(fields), 'err')) : ''}`,
        ),
    };
    const host = pluginHost({
      nodeId,
      clusterName: 'test',
      incarnation,
      runtime,
      logger,
      transport: this.#transport,
    });
    await this.sim.settle(host.start());
    const self = { nodeId, incarnation, address: host.address() };
    const made = system ?? new ActorSystem({ name: nodeId, runtime });
    const remoting = new Remoting({
      system: made,
      channel: host.context.channel('actors', 'user'),
      addresses: { nodeAt: (address) => options.aliases?.[formatAddress(address)] },
      self,
      scheme: host.transport.kind,
      runtime,
      logger,
      metrics: noMetrics,
      serializer: options.serializer ?? msgpack(),
      handshakes: new Handshakes(),
      limits: limitsForTransport(host.transport.supports.frameMaxBytes, {
        ...this.#limits,
        ...options.limits,
      }),
    });
    remoting.start();
    void collect(made, letters);
    const at = (path: string): string => `${remoting.origin}/${path}`;
    const node: TestNode = { system: made, host, remoting, self, letters, warnings, errors, at };
    this.nodes.set(nodeId, node);
    return node;
  }

  /** Starts two nodes that are members of each other's cluster. */
  async pair(): Promise<[TestNode, TestNode]> {
    const [a, b] = [await this.start('a'), await this.start('b')];
    this.meet(a, b);
    await this.sim.advance(50);
    return [a, b];
  }

  meet(a: TestNode, b: TestNode): void {
    for (const [one, other] of [
      [a, b],
      [b, a],
    ] as const) {
      one.host.addresses.learn(other.self.nodeId, other.self.address);
      one.remoting.peerUp(other.self);
    }
  }

  part(a: TestNode, b: TestNode, reason: PeerEnd = 'dead'): void {
    a.remoting.peerGone(b.self.nodeId, b.self.incarnation, reason);
    b.remoting.peerGone(a.self.nodeId, a.self.incarnation, reason);
  }

  /**
   * Returns sent − (processed + dead-lettered + reported unknown) over all nodes. It must be 0 when no
   * message is in flight.
   */
  unaccounted(): number {
    let rest = 0;
    for (const { system } of this.nodes.values()) {
      const { sent, processed, deadLettered, reportedUnknown } = system.stats();
      rest += sent - processed - deadLettered - reportedUnknown;
    }
    return rest;
  }
}

async function collect(system: ActorSystem, letters: DeadLetter[]): Promise<void> {
  for await (const letter of system.deadLetters()) letters.push(letter);
}

/**
 * Resolves to the error with which the promise rejects. The caller must run the simulation until it settles.
 */
export async function failureOf(promise: Promise<unknown>): Promise<unknown> {
  try {
    await promise;
  } catch (error) {
    return error;
  }
  throw new Error('expected a failure, but the call succeeded');
}
