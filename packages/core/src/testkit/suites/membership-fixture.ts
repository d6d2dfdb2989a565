// Runs the members of one cluster in a simulation, each in its own process with its own plugin host, on a
// fault network.

import { strict as assert } from 'node:assert';

import { type Overrides, withoutGaps } from '../../options/partial-options.ts';
import type { Timing } from '../../plugin/context.ts';
import { defaultTiming, pluginHost, type PluginHost } from '../../plugin/host.ts';
import { type Logger, silentLogger } from '../../runtime/logger.ts';
import type { Member, Membership, MembershipEvent, MembershipFactory } from '../../plugin/membership.ts';
import type { Metadata, NodeAddress, NodeId } from '../../runtime/node.ts';
import type { TransportFactory } from '../../plugin/transport.ts';
import * as rules from '../../options/rules.ts';
import { OptionTable } from '../../options/table.ts';
import { timingOptions } from '../../plugin/timing-options.ts';
import type { Passage } from '../case.ts';
import { FaultNetwork } from '../fault-network.ts';
import { virtualTime } from '../time-control.ts';
import { SimulatedDatagrams } from '../simulated-datagrams.ts';
import { Simulation } from '../simulation.ts';

export interface SimulatedMembersOptions {
  /** The membership plugin under test. */
  readonly membership: MembershipFactory;
  /** The factory for the members' transports, which must be able to reach each other. */
  readonly transport: TransportFactory;
  /**
   * Called when a member's process is killed, so that the test can remove the address from the transport's
   * network.
   */
  readonly crash: (address: NodeAddress) => void;
  /**
   * The seed of the simulation and the network.
   * @defaultValue 1
   */
  readonly seed?: number | undefined;
  /** Overrides of the members' timing. */
  readonly timing?: Overrides<Timing> | undefined;
  /** The members' logger. */
  readonly logger?: Logger | undefined;
}

const simulatedMembersOptions = new OptionTable<SimulatedMembersOptions, 'timing' | 'logger'>({
  membership: { rule: rules.callable, required: true },
  transport: { rule: rules.callable, required: true },
  crash: { rule: rules.callable, required: true },
  seed: { rule: rules.finite, default: 1 },
  timing: { rule: timingOptions.rule },
  logger: { rule: rules.logger },
});

export interface MemberOptions {
  /** The member's id. */
  readonly nodeId: NodeId;
  /**
   * The member's first incarnation.
   * @defaultValue 1
   */
  readonly incarnation?: number | undefined;
  /**
   * The metadata that the member advertises.
   * @defaultValue none
   */
  readonly metadata?: Metadata | undefined;
  /**
   * The name of the member's cluster.
   * @defaultValue 'conformance'
   */
  readonly clusterName?: string | undefined;
  /**
   * The address to listen on.
   * @defaultValue any free address
   */
  readonly listen?: NodeAddress | undefined;
  /**
   * Whether the member restarts with a new incarnation when it is declared dead, as a real node does.
   * @defaultValue true
   */
  readonly isReborn?: boolean | undefined;
}

const memberOptions = new OptionTable<MemberOptions, Exclude<keyof MemberOptions, 'nodeId'>>(
  {
    nodeId: { rule: rules.string, required: true },
    incarnation: { rule: rules.whole(1) },
    metadata: { rule: rules.object },
    clusterName: { rule: rules.string },
    listen: { rule: rules.object },
    isReborn: { rule: rules.flag },
  },
  { others: 'any', takesNull: true },
);

export interface MembershipFixture extends Passage {
  readonly simulation: Simulation;
  readonly network: FaultNetwork;
  readonly timing: Timing;
  /** Starts a member that has not joined any other member yet. */
  start(options: MemberOptions): Promise<SimulatedMember>;
  close(): Promise<void>;
}

type BuildPluginHost = (options: MemberOptions) => PluginHost;

/** A simulated member across all of its incarnations. */
export class SimulatedMember {
  readonly nodeId: NodeId;
  /** The membership events that the member received, with one array per incarnation. */
  readonly lives: MembershipEvent[][] = [];
  readonly #options: MemberOptions;
  readonly #buildPluginHost: BuildPluginHost;
  readonly #factory: MembershipFactory;
  readonly #killProcess: (address: NodeAddress) => void;
  #host: PluginHost | undefined;
  #membership: Membership | undefined;
  #isStopped = false;

  constructor(
    options: MemberOptions,
    build: BuildPluginHost,
    factory: MembershipFactory,
    kill: (address: NodeAddress) => void,
  ) {
    this.nodeId = options.nodeId;
    this.#options = options;
    this.#buildPluginHost = build;
    this.#factory = factory;
    this.#killProcess = kill;
  }

  get membership(): Membership {
    assert.ok(this.#membership !== undefined, `${this.nodeId} has not been started`);
    return this.#membership;
  }

  get address(): NodeAddress {
    assert.ok(this.#host !== undefined, `${this.nodeId} has not been started`);
    return this.#host.address();
  }

  /** The events of all incarnations, in order. */
  get events(): readonly MembershipEvent[] {
    return this.lives.flat();
  }

  /** Returns the events as strings such as `member-up b#1`, optionally only those about one node. */
  log(nodeId?: NodeId): string[] {
    return this.events.flatMap((event) => {
      const { kind } = event;
      if (kind === 'declared-dead') return nodeId === undefined ? [`${kind} by ${event.by}`] : [];
      const { member } = event;
      return nodeId === undefined || member.nodeId === nodeId
        ? [`${kind} ${member.nodeId}#${member.incarnation}`]
        : [];
    });
  }

  /** Returns the ids of the members that this member considers alive. */
  alive(): NodeId[] {
    return this.membership.members().flatMap(({ nodeId, status }) => (status === 'alive' ? [nodeId] : []));
  }

  find(nodeId: NodeId): Member | undefined {
    return this.membership.members().find((member) => member.nodeId === nodeId);
  }

  async start(incarnation: number, listen?: NodeAddress): Promise<void> {
    const bound = listen ?? this.#options.listen;
    const host = this.#buildPluginHost({
      ...this.#options,
      incarnation,
      ...(bound === undefined ? {} : { listen: bound }),
    });
    await host.start();
    const membership = this.#factory({
      ...host.context,
      addresses: host.addresses,
      address: host.address(),
      metadata: this.#options.metadata ?? {},
    });
    this.#recordEvents(membership);
    await membership.start();
    this.#host = host;
    this.#membership = membership;
  }

  /** Kills the member's process without notifying other members. */
  crash(): void {
    this.#isStopped = true;
    this.#killProcess(this.address);
  }

  async stop(): Promise<void> {
    if (this.#isStopped) return;
    this.#isStopped = true;
    await this.#stopIncarnation();
  }

  #recordEvents(membership: Membership): void {
    const events: MembershipEvent[] = [];
    this.lives.push(events);
    void (async () => {
      for await (const event of membership.watch()) {
        events.push(event);
        if (event.kind === 'declared-dead' && this.#options.isReborn !== false) {
          void this.#restart(membership, event.incarnation);
        }
      }
    })();
  }

  async #restart(membership: Membership, known: number): Promise<void> {
    if (membership !== this.#membership || this.#isStopped) return;
    const { address } = this;
    const seeds = membership
      .members()
      .flatMap(({ nodeId, address: at }) => (nodeId === this.nodeId ? [] : [at]));
    const incarnation = Math.max(membership.self().incarnation, known) + 1;
    await this.#stopIncarnation();
    await this.start(incarnation, address);
    // Ignore a failed join, because the seed nodes may be unreachable right now. The membership
    // implementation must find the other members later.
    await this.membership.join(seeds).catch(() => {});
  }

  async #stopIncarnation(): Promise<void> {
    await this.#membership?.stop({ deadlineMs: 100 });
    await this.#host?.stop({ deadlineMs: 100 });
  }
}

/**
 * Creates the standard fixture for `membershipSuite`.
 *
 * @example
 * const fabric = memoryFabric();
 * const crash = (address: NodeAddress) => void fabric.crash(address);
 * const fixture = simulatedMembers({ membership: gossip(), transport: memory({ fabric }), crash });
 */
export function simulatedMembers(options: SimulatedMembersOptions): MembershipFixture {
  const { seed } = simulatedMembersOptions.read(options);
  const simulation = new Simulation({ seed });
  const network = new FaultNetwork({ seed, conditions: { delayMinMs: 0.2, delayMeanMs: 0.5 } });
  const transport = network.wrap(options.transport);
  const datagrams = new SimulatedDatagrams({ simulation, model: network.model });
  const time = virtualTime(simulation);
  const members: SimulatedMember[] = [];
  const timing: Timing = {
    ...defaultTiming,
    discoveryIntervalMs: 2_000,
    maxRetries: 3,
    retryDelayMs: 100,
    ...withoutGaps(options.timing ?? {}),
  };
  const start = async (member: MemberOptions): Promise<SimulatedMember> => {
    memberOptions.check(member);
    simulation.kill(member.nodeId);
    const runtime = simulation.runtime(member.nodeId);
    const build: BuildPluginHost = ({ nodeId, clusterName, incarnation, listen }) =>
      pluginHost({
        nodeId,
        incarnation,
        listen,
        clusterName: clusterName ?? 'conformance',
        transport,
        runtime,
        datagrams: datagrams.of(runtime),
        timing,
        logger: options.logger ?? silentLogger,
      });
    const kill = (address: NodeAddress): void => {
      runtime.kill();
      options.crash(address);
    };
    const made = new SimulatedMember(member, build, options.membership, kill);
    members.push(made);
    await time.settle(made.start(member.incarnation ?? 1));
    return made;
  };
  const close = async (): Promise<void> => {
    await time.settle(Promise.all(members.map((member) => member.stop())));
  };
  return { ...time, simulation, network, timing, start, close };
}
