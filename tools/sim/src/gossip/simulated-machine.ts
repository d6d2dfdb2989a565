// A simulated machine that runs one gossip process at a time, with the complete plugin. Like a real host, it
// joins by address and restarts with a new incarnation after being declared dead.
import { isActorError, type MembershipEvent, type NodeId, silentLogger } from '@actor/core';
import { type PluginHost, pluginHost, type TransportFactory } from '@actor/core/plugin';
import {
  type FaultyNode,
  type LinkModel,
  MembershipGrammar,
  type SimulatedDatagrams,
  type SimulatedRuntime,
  type Simulation,
} from '@actor/core/testkit';
import { gossip, type GossipConsensus, Keyring } from '@actor/gossip';
import { hostileChannel } from '../hostile-channel.ts';

export interface SimulatedMachineOptions {
  readonly nodeId: NodeId;
  readonly nodeIds: readonly NodeId[];
  /** Whether gossip uses UDP instead of the transport. */
  readonly isUdp: boolean;
  readonly simulation: Simulation;
  readonly transport: TransportFactory;
  readonly datagrams: SimulatedDatagrams;
  /** The fault model for gossip messages on the transport. */
  readonly hostile: LinkModel;
  readonly vanish: () => void;
  readonly fail: (text: string) => void;
  readonly saw: (machine: SimulatedMachine, event: MembershipEvent) => void;
}

interface Process {
  readonly runtime: SimulatedRuntime;
  readonly gossip: ReturnType<typeof gossip>;
}

interface Incarnation {
  readonly host: PluginHost;
  readonly node: GossipConsensus;
}

const timing = { discoveryIntervalMs: 2_000, retryDelayMs: 100, maxRetries: 3 };
const stopMs = 100;
/** The maximum random increase of an incarnation number, as in the cluster package. */
const stepMax = 65_536;

export class SimulatedMachine implements FaultyNode {
  readonly nodeId: NodeId;
  /** The number of messages that this machine's processes have sent. */
  sent = 0;
  readonly #options: SimulatedMachineOptions;
  #process: Process | undefined;
  #incarnation: Incarnation | undefined;
  #isLeaving = false;
  #offsetMs = 0;
  #rate = 1;

  constructor(options: SimulatedMachineOptions) {
    this.nodeId = options.nodeId;
    this.#options = options;
  }

  /** The plugin of the current incarnation, once it has started. */
  get node(): GossipConsensus | undefined {
    return this.#incarnation?.node;
  }

  /** Starts a new process unless one is running. A process that is still leaving is killed first. */
  start(): void {
    if (this.#isLeaving) this.crash();
    if (this.#process !== undefined) return;
    const { simulation, isUdp, nodeId } = this.#options;
    const runtime = simulation.runtime(nodeId, { offsetMs: this.#offsetMs, rate: this.#rate });
    const udp = isUdp ? { udp: new Keyring('a secret of all these nodes') } : {};
    const process = { runtime, gossip: gossip(udp) };
    this.#process = process;
    runtime.macrotask(() => void this.#startIncarnation(process, 0));
  }

  /** Kills the process, like `kill -9`. */
  crash(): void {
    if (this.#process === undefined) return;
    this.#process = undefined;
    this.#incarnation = undefined;
    this.#isLeaving = false;
    this.#options.simulation.kill(this.nodeId);
    this.#options.vanish();
  }

  leave(): void {
    const [process, current] = [this.#process, this.#incarnation];
    if (process === undefined || current === undefined) return this.crash();
    this.#isLeaving = true;
    process.runtime.macrotask(() => {
      void current.node.leave().then(() => {
        if (this.#process === process) this.crash();
      });
    });
  }

  pause(forMs: number, suspended: boolean): void {
    this.#process?.runtime.pause(forMs, { suspended });
  }

  jump(byMs: number): void {
    this.#offsetMs += byMs;
    this.#process?.runtime.jump(byMs);
  }

  drift(rate: number): void {
    this.#rate = rate;
    this.#process?.runtime.drift(rate);
  }

  /** Runs a callback on the node, inside its own simulated process. */
  call(body: (node: GossipConsensus) => void): void {
    const [process, current] = [this.#process, this.#incarnation];
    if (current === undefined) return;
    process?.runtime.input(0, () => {
      if (this.#incarnation === current) body(current.node);
    });
  }

  /**
   * Starts a new incarnation.
   * @param above The previous incarnation of this process.
   */
  async #startIncarnation(process: Process, above: number): Promise<void> {
    try {
      const wallMs = Math.floor(process.runtime.wallMs());
      const incarnation =
        wallMs > above ? wallMs : above + 1 + Math.floor(process.runtime.random() * stepMax);
      const current = await this.#open(process, incarnation);
      if (this.#process !== process) return;
      this.#incarnation = current;
      void this.#watch(process, current);
      await current.node.start();
      void this.#join(process, current);
    } catch (error) {
      this.#options.fail(`${this.nodeId} could not start: ${describeError(error)}`);
    }
  }

  async #open({ runtime, gossip }: Process, incarnation: number): Promise<Incarnation> {
    const { nodeId, transport, datagrams, hostile, simulation } = this.#options;
    const host = pluginHost({
      logger: silentLogger,
      nodeId,
      incarnation,
      runtime,
      transport,
      timing,
      clusterName: 'simulated',
      listen: { host: nodeId, port: 1 },
      datagrams: datagrams.of(runtime),
    });
    await host.start();
    const node = gossip({
      ...host.context,
      addresses: host.addresses,
      address: host.address(),
      metadata: {},
      channel: (name, lane) => {
        const channel = host.context.channel(name, lane);
        const nowMs = (): number => simulation.nowMs;
        const sent = (): void => void (this.sent += 1);
        return hostileChannel({ channel, self: nodeId, runtime, model: hostile, nowMs, sent });
      },
    });
    return { host, node };
  }

  /** Tries three seeds at a time until one admits the node. */
  async #join({ runtime }: Process, current: Incarnation): Promise<void> {
    const others = this.#options.nodeIds.filter((nodeId) => nodeId !== this.nodeId);
    while (this.#incarnation === current) {
      const from = Math.floor(runtime.random() * others.length);
      const seeds = [...others, ...others].slice(from, from + Math.min(3, others.length));
      try {
        return await current.node.join(seeds.map((host) => ({ host, port: 1 })));
      } catch (error) {
        if (!isActorError(error))
          this.#options.fail(`${this.nodeId} could not join: ${describeError(error)}`);
      }
      await new Promise<void>((resolve) => runtime.after(timing.discoveryIntervalMs, resolve));
    }
  }

  async #watch(process: Process, current: Incarnation): Promise<void> {
    const grammar = new MembershipGrammar(this.nodeId);
    for await (const event of current.node.watch()) {
      try {
        grammar.take(event);
      } catch (error) {
        this.#options.fail(describeError(error));
      }
      this.#options.saw(this, event);
      if (event.kind !== 'declared-dead') continue;
      if (event.successor !== undefined)
        this.#options.fail(`${this.nodeId} was notified of a successor that does not exist`);
      const { incarnation } = current.node.self();
      this.#incarnation = undefined;
      await current.node.stop();
      await current.host.stop({ deadlineMs: stopMs });
      await new Promise<void>((resolve) =>
        process.runtime.after(timing.retryDelayMs * process.runtime.random(), resolve),
      );
      return this.#startIncarnation(process, Math.max(incarnation, event.incarnation));
    }
  }
}

function describeError(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
