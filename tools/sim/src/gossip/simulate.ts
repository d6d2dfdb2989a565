// One simulation of a small gossip group. Nodes join, leave, stall and are partitioned while their metadata
// and shared state change. After the faults end, all nodes must converge. The run is determined by its job.
import type { NodeId } from '@actor/core';
import {
  drawFaults,
  type Fault,
  FaultInjection,
  type FaultSchedule,
  faultHabits,
  FaultNetwork,
  LinkModel,
  RandomStream,
  SimulatedDatagrams,
  Simulation,
  type Stage,
} from '@actor/core/testkit';
import { memory, memoryFabric } from '@actor/transport-memory';
import { type Job, type Outcome, replayCommand } from '../job.ts';
import { SimulatedMachine } from './simulated-machine.ts';
import { Invariants } from './invariants.ts';

const formMs = 5_000;
/** The time allowed for probes that were in flight when the faults ended. */
const probesMs = 5_000;
/** The maximum time to converge after the last fault. */
const healMs = 40_000;
/** The length of the fault-free phase, within which every change must reach all nodes. */
const calmMs = 10_000;
const shownMax = 5;

export async function simulateGossip(job: Job): Promise<Outcome> {
  const { seed, size = {} } = job;
  const random = new RandomStream(seed).fork('plan');
  const nodes = size.nodes ?? random.pick([3, 3, 4, 5, 5, 7, 10, 15, 30]);
  const faultsMs = size.faultsMs ?? 30_000;
  const group = new Group(seed, nodes, random.chance(0.5));
  const { simulation, invariants } = group;
  const untilMs = formMs + faultsMs;
  const schedule =
    job.schedule === undefined
      ? drawFaults(faultHabits, { seed, nodes: group.nodeIds, fromMs: formMs, untilMs })
      : restrictSchedule(job.schedule as FaultSchedule, group.nodeIds, untilMs);
  const injection = new FaultInjection(group);
  try {
    await group.run(schedule, injection, untilMs);
  } catch (error) {
    invariants.fail(`a simulation event threw: ${error instanceof Error ? error.stack : String(error)}`);
  }
  const stats = {
    virtualMs: Math.round(simulation.nowMs),
    events: simulation.events,
    messages: group.machines.reduce((sum, { sent }) => sum + sent, 0),
    faults: injection.count,
  };
  const traceHash = simulation.traceHash();
  const { violations, story } = invariants;
  const failure = [
    `Seed ${seed} violates the gossip invariants:`,
    ...violations.slice(0, shownMax).map((text) => `  ${text}`),
    `  ${stats.faults} faults in ${stats.virtualMs} virtual ms, trace ${traceHash}.`,
    `  To run it again: ${replayCommand(job)}`,
  ].join('\n');
  return {
    job: { ...job, size: { nodes, faultsMs }, schedule },
    traceHash,
    stats,
    failure: violations.length === 0 ? undefined : failure,
    ...(job.isTold === true ? { story } : {}),
  };
}

class Group implements Stage {
  readonly simulation: Simulation;
  readonly network: FaultNetwork;
  readonly hostile: LinkModel;
  readonly calm = { delayMinMs: 0.2, delayMeanMs: 0.5 };
  readonly nodeIds: readonly NodeId[];
  readonly machines: readonly SimulatedMachine[];
  readonly invariants: Invariants;
  readonly #random: RandomStream;

  constructor(seed: number, nodes: number, isUdp: boolean) {
    const simulation = new Simulation({ seed });
    this.simulation = simulation;
    this.#random = simulation.random('work');
    this.network = new FaultNetwork({ seed, conditions: this.calm });
    this.hostile = new LinkModel(simulation.random('hostile'));
    if (isUdp) {
      this.hostile.set(this.calm);
      this.hostile.cut((from, to) => this.network.model.isCut(from, to));
    }
    const fabric = memoryFabric();
    const transport = this.network.wrap(memory({ fabric }));
    const datagrams = new SimulatedDatagrams({ simulation, model: this.hostile });
    this.nodeIds = Array.from({ length: nodes }, (_, index) => `node-${index + 1}`);
    this.machines = this.nodeIds.map(
      (nodeId) =>
        new SimulatedMachine({
          nodeId,
          nodeIds: this.nodeIds,
          isUdp,
          simulation,
          transport,
          datagrams,
          hostile: this.hostile,
          vanish: () => void fabric.crash({ host: nodeId, port: 1 }),
          fail: (text) => this.invariants.fail(text),
          saw: (machine, event) => this.invariants.recordEvent(machine, event),
        }),
    );
    this.invariants = new Invariants(simulation, this.machines);
  }

  node(nodeId: NodeId): SimulatedMachine {
    const machine = this.machines.find((each) => each.nodeId === nodeId);
    if (machine === undefined) throw new TypeError(`There is no node "${nodeId}" in this run.`);
    return machine;
  }

  async run(schedule: FaultSchedule, injection: FaultInjection, untilMs: number): Promise<void> {
    const { invariants, machines, simulation } = this;
    for (const machine of machines) simulation.after(this.#random.below(500), () => machine.start());
    injection.start(schedule, (fault: Fault) => {
      invariants.recordFault(fault);
      return injection.begin(fault);
    });
    this.#runWorkload(untilMs);
    await this.#advance(untilMs);
    this.network.heal();
    for (const machine of machines) machine.start();
    await this.#advance(probesMs);
    await this.#advance(healMs, () => invariants.isWhole);
    if (!invariants.isWhole)
      invariants.fail(`the nodes did not converge within ${healMs} ms: ${invariants.describe()}`);
    invariants.startQuietPhase();
    const before = machines[0]?.node?.counter('count').value ?? 0;
    for (const machine of machines) {
      machine.call((node) => {
        node.counter('count').add(1);
        node.map('last').set(machine.nodeId, simulation.nowMs);
        node.setMetadata({ last: simulation.nowMs });
      });
    }
    await this.#advance(calmMs);
    invariants.checkState(before + machines.length);
  }

  /** Makes random changes to metadata and shared state at random intervals. */
  #runWorkload(untilMs: number): void {
    const random = this.#random;
    this.simulation.after(random.exponential(300), () => {
      if (this.simulation.nowMs > untilMs) return;
      const what = random.below(5);
      const value = random.below(1_000);
      random.pick(this.machines).call((node) => {
        if (what === 0) node.setMetadata({ value });
        else if (what === 1) node.counter('count').add(value - 500);
        else if (what === 2) node.map(`map-${value % 2}`).set(`key-${value % 10}`, value);
        else if (what === 3) node.map(`map-${value % 2}`).delete(`key-${value % 10}`);
        else if (value % 2 === 0) node.set<number>('set').add(value % 20);
        else node.set<number>('set').delete(value % 20);
      });
      this.#runWorkload(untilMs);
    });
  }

  /** Advances time until `forMs` has passed, `isDone` holds or an invariant is violated. */
  async #advance(forMs: number, isDone = (): boolean => false): Promise<void> {
    let isOver = false;
    this.simulation.after(forMs, () => (isOver = true));
    const { violations } = this.invariants;
    await this.simulation.runUntil(() => isOver || violations.length > 0 || isDone(), {
      withinMs: forMs + 1,
    });
  }
}

/** Returns the faults of a schedule that apply to this run, which may be smaller than the original one. */
function restrictSchedule(
  { faults }: FaultSchedule,
  nodeIds: readonly NodeId[],
  untilMs: number,
): FaultSchedule {
  return {
    faults: faults.filter(
      (fault) => fault.atMs + fault.forMs <= untilMs && (!('node' in fault) || nodeIds.includes(fault.node)),
    ),
  };
}
