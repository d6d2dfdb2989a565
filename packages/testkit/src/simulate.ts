// Runs one simulation. Nodes start and run a workload while faults are injected. Then the cluster heals,
// finishes its work and stops, and the guarantees are checked. A run depends only on its options, so a
// failing seed always fails again.

import { type ClusterManager, replicatedState } from '@actor/cluster';
import { ActorError, type NodeId, type Overrides } from '@actor/core';
import { assert, optionRules as rules, optionsError, OptionTable } from '@actor/core/plugin';
import {
  type FaultKind,
  type FaultSchedule,
  FaultInjection,
  planFaults,
  RandomStream,
  type Simulation,
} from '@actor/core/testkit';
import { DiskImages } from './disk-images.ts';
import { DeterminismGuard } from './determinism-guard.ts';
import type { History } from './history.ts';
import { checkHistory } from './check-history.ts';
import { checkCounters } from './guarantees/accounted.ts';
import { checkHeals, type View } from './guarantees/heals.ts';
import { checkMinorityStops } from './guarantees/minority-stops.ts';
import { checkSuspicion } from './guarantees/suspicion.ts';
import { describeFailure } from './replay.ts';
import { faultsOptionRule, requireSchedule } from './validation.ts';
import { SimulatedCluster, type SimulatedConfig, describeError } from './simulated-cluster.ts';
import type { SimulatedProcess, Workload } from './simulated-process.ts';
import type { SimulationResult } from './simulation-result.ts';
import { mixedWorkload } from './workload.ts';
import { eagerRebalanceOptions } from './workload/hot-entities.ts';

export interface SimulateOptions {
  /** An integer that determines the run. The same seed reproduces the same run. */
  readonly seed: number;
  /**
   * The number of nodes, which are named `node-1`, `node-2`, …
   * @defaultValue 3
   */
  readonly nodes?: number | undefined;
  /**
   * The virtual time by which all work must have finished, in milliseconds. The end of the run has no faults,
   * so that the cluster can heal and the workload can finish. With the default node options, that period
   * lasts 16.5 seconds, or 26.5 with gossip. If a fault has made a node give up its work, the run also waits for
   * up to 30 seconds for that node to return.
   * @defaultValue 30_000, or 40_000 with gossip, which takes longer to heal
   */
  readonly durationMs?: number | undefined;
  /**
   * The kinds of faults to inject, each at least once, or an exact fault schedule.
   * @defaultValue a subset of all kinds, chosen by the seed
   */
  readonly faults?: readonly FaultKind[] | FaultSchedule | undefined;
  /**
   * Whether a node that leaves is replaced by a new machine, as in a rolling deploy. If all other nodes are
   * ready, the replacement starts with an empty disk and often a new name. In a cluster with consensus, some
   * replacements start with a copy of a running node's disk instead.
   * @defaultValue false: a node restarts with its own disk
   */
  readonly renewals?: boolean | undefined;
  /**
   * Whether to test restoring nodes from old disk images, which contain an outdated Raft log. The cluster
   * starts with one node and grows, and disk images are taken at random times.
   *
   * Images are only restored if `renewals` is also set. A node that stopped or crashed then restarts from an
   * image, provided that the other nodes are ready, one of them is the leader, and no fault could isolate the
   * node.
   * @defaultValue false
   */
  readonly images?: boolean | undefined;
  /**
   * The transport of the nodes: `memory()`, or a `basicTransport()` whose packets are lost, duplicated and
   * reordered.
   * @defaultValue 'memory'
   */
  readonly transport?: 'memory' | 'basic' | undefined;
  /**
   * The application code that runs on each node, and again after each crash. Until `started` resolves, asks to
   * entities and to other nodes reject with ACTOR_NODE_NOT_STARTED.
   * @defaultValue {@link mixedWorkload}, whose actors tell, ask, stream from and watch each other
   */
  readonly workload?: Workload | undefined;
  /**
   * Makes the default workload change node and cluster settings at random times. Ignored if you pass a
   * `workload`.
   * @defaultValue false
   */
  readonly reconfigure?: boolean | undefined;
  /**
   * The options of every node. Omitted options get their defaults, except for tuning options, which the seed
   * varies.
   */
  readonly config?: Overrides<SimulatedConfig> | undefined;
  /**
   * Called with the simulation before the first node starts. Use it to set up resources that the nodes share,
   * such as a database.
   */
  readonly outside?: ((simulation: Simulation) => void) | undefined;
  /**
   * Your own final check. It runs in virtual time after all work has finished, while the nodes are still up.
   * An error that it throws is a violation.
   */
  readonly check?: ((cluster: CalmCluster) => void | Promise<void>) | undefined;
  /**
   * Whether violations make `simulate` reject, or are returned in the result.
   * @defaultValue 'reject'
   */
  readonly onViolation?: 'reject' | 'return' | undefined;
  /** The command that reproduces this run. It is shown in the error message. */
  readonly replayCommand?: string | undefined;
}

type OptionWithoutDefault = 'durationMs' | 'faults' | 'workload' | 'outside' | 'check' | 'replayCommand';

const simulateOptions: OptionTable<SimulateOptions, OptionWithoutDefault> = new OptionTable({
  seed: { rule: rules.that(Number.isSafeInteger, 'a whole number'), required: true },
  nodes: { rule: rules.whole(1), default: 3 },
  durationMs: { rule: rules.whole(1) },
  faults: { rule: faultsOptionRule },
  renewals: { rule: rules.flag, default: false },
  images: { rule: rules.flag, default: false },
  transport: { rule: rules.oneOf('memory', 'basic'), default: 'memory' },
  workload: { rule: rules.callable },
  reconfigure: { rule: rules.flag, default: false },
  // Each node validates the config itself.
  config: { rule: rules.object, default: {} },
  outside: { rule: rules.callable },
  check: { rule: rules.callable },
  onViolation: { rule: rules.oneOf('reject', 'return'), default: 'reject' },
  replayCommand: { rule: rules.string },
});

/** The healed cluster, as passed to `check`. */
export interface CalmCluster {
  /** One of the running nodes. */
  readonly cluster: ClusterManager;
  /** The running processes, by node id. */
  readonly processes: ReadonlyMap<NodeId, SimulatedProcess>;
  readonly history: History;
}

/** The initial period without faults, in which the nodes form a cluster. */
const clusterFormationMs = 2_000;
/** The minimum time that the first node of a growing cluster runs alone. */
const singleNodePhaseMinMs = 1_200;
/** The time that the workload's remaining asks get to finish after the cluster has healed. */
const workloadDrainMs = 7_000;
/** The longest time for which an impaired node stays away after its fault. */
const withdrawalMaxMs = 30_000;
/** The time in which a node that has returned registers and gets its shards. */
const returnMs = 2_000;

/**
 * Runs a cluster of real nodes in this process, in virtual time and with injected faults, and checks the
 * cluster's guarantees. To replay a run's faults, pass its `schedule` as `faults`; `shrinkSchedule` reduces it.
 *
 * In a workload and its actors, `Date.now`, `performance.now`, `Math.random`, `setTimeout`, `setInterval` and `fetch`
 * fail the run. `new Date()`, `setImmediate`, `node:crypto` and calls inside `node_modules` are not detected.
 * @throws {@link ActorError} ACTOR_ASSERTION if a guarantee is violated, with the violations and the fault
 * schedule in `details`, or ACTOR_CONFIG_INVALID if an option is invalid.
 *
 * @example
 * const { stats } = await simulate({ seed: 7, nodes: 5 });
 */
export async function simulate(options: SimulateOptions): Promise<SimulationResult> {
  const run = new SimulationRun(options);
  const result = await run.runToCompletion();
  if (result.ok || options.onViolation === 'return') return result;
  const { seed, violations, traceHash, schedule } = result;
  const command = options.replayCommand ?? run.reproductionCommand;
  const details = { seed, violations, traceHash, schedule, command };
  throw new ActorError('ACTOR_ASSERTION', describeFailure(result, command), { details });
}

class SimulationRun {
  readonly reproductionCommand: string;
  readonly #options: SimulateOptions;
  readonly #cluster: SimulatedCluster;
  readonly #schedule: FaultSchedule;
  readonly #faultInjection: FaultInjection;
  /**
   * The guard that detects real time and randomness in a custom workload. The default workload needs no
   * guard, because a lint rule checks its source.
   */
  readonly #guard: DeterminismGuard | undefined;
  readonly #diskImages: DiskImages | undefined;
  readonly #healedAtMs: number;

  constructor(options: SimulateOptions) {
    const { seed, nodes, faults, config, renewals, images, transport } = simulateOptions.read(options);
    const { durationMs = 30_000 + gossipRecoveryAllowanceMs(config) } = options;
    // With consensus, give the entities a state store in only half of the seeds. A store also rejects writes
    // from stale owners, which could hide a bug in the ownership protocol.
    const hasStore = config.consensus !== undefined && new RandomStream(seed).fork('store').chance(0.5);
    const isBalanced = config.consensus !== undefined && options.workload === undefined;
    const hotEntities = isBalanced && new RandomStream(seed).fork('heat').chance(0.5);
    const {
      workload = mixedWorkload({
        store: hasStore ? replicatedState() : undefined,
        reconfigure: options.reconfigure,
        hotEntities,
      }),
    } = options;
    const nodeIds = Array.from({ length: nodes }, (_, index) => `node-${index + 1}`);
    this.#options = options;
    this.#guard =
      options.workload && new DeterminismGuard((text) => this.#cluster.fail({ promise: 'seeded', text }));
    this.#cluster = new SimulatedCluster({
      seed,
      nodeIds,
      workload,
      renewals,
      transport,
      guard: this.#guard,
      image: images ? () => this.#diskImages?.pick() : undefined,
      config: hotEntities ? { ...eagerRebalanceOptions, ...config } : config,
    });
    this.reproductionCommand = `simulate({ seed: ${seed}, nodes: ${nodes}, durationMs: ${durationMs}, … })`;
    this.#healedAtMs = durationMs - workloadDrainMs;
    const untilMs = this.#healedAtMs - computeHealingTimeoutMs(config);
    const minMs = durationMs - untilMs + clusterFormationMs + 1;
    if (durationMs < minMs) {
      const message = `must be a whole number of at least ${minMs}, not ${durationMs}`;
      throw optionsError([{ path: 'durationMs', message, value: durationMs }]);
    }
    if (faults !== undefined && 'faults' in faults) {
      requireSchedule(faults, { nodeIds, untilMs });
      this.#schedule = faults;
    } else {
      this.#schedule = planFaults({
        seed,
        nodes: nodeIds,
        fromMs: clusterFormationMs,
        untilMs,
        kinds: faults,
      });
    }
    this.#diskImages = images ? new DiskImages(this.#cluster.simulation, this.#schedule) : undefined;
    this.#faultInjection = new FaultInjection(this.#cluster);
    options.outside?.(this.#cluster.simulation);
  }

  async runToCompletion(): Promise<SimulationResult> {
    const { simulation, recorder } = this.#cluster;
    const run = async (): Promise<void> => {
      await this.#runWithFaults();
      await this.#settleAndCheck();
      await this.#stopAndCheck();
    };
    try {
      await (this.#guard === undefined ? run() : this.#guard.runGuarded(run));
    } catch (error) {
      // An exception that escapes a timer, a packet handler or a task would crash a real process.
      this.#cluster.fail({
        promise: 'G0',
        text: `Uncaught exception at ${simulation.nowMs} ms: ${describeError(error)}`,
      });
    }
    const { violations } = this.#cluster;
    let messages = 0;
    for (const { sent } of this.#cluster.collectStatsByProcess().values()) messages += sent;
    return {
      ok: violations.length === 0,
      seed: simulation.seed,
      violations,
      traceHash: simulation.traceHash(),
      stats: {
        virtualMs: Math.round(simulation.nowMs),
        events: simulation.events,
        messages,
        faults: this.#faultInjection.count,
        faultsByKind: Object.fromEntries(this.#faultInjection.counts),
      },
      schedule: this.#schedule,
      history: recorder.history,
    };
  }

  async #runWithFaults(): Promise<void> {
    const { simulation, nodes } = this.#cluster;
    this.#faultInjection.start(this.#schedule, (fault) =>
      this.#faultInjection.begin(this.#cluster.extendFaultToReplacementNodes(fault)),
    );
    const random = simulation.random('start');
    if (this.#diskImages !== undefined) this.#growCluster(this.#diskImages, random);
    else for (const node of nodes.values()) simulation.after(random.below(500), () => node.start());
    await simulation.run({ untilMs: this.#healedAtMs });
    // Metadata and settings updates may still be in flight, so only the final check compares them.
    this.#cluster.fail(...checkHeals(this.#collectViews().map(withoutMetadataAndSettings), []));
    await this.#waitForWithdrawnNodes();
  }

  /** An impaired node stays away for a while after its fault, so that it doesn't flap. Its calls may fail until then. */
  async #waitForWithdrawnNodes(): Promise<void> {
    const { simulation, nodes } = this.#cluster;
    const isAnyWithdrawn = (): boolean =>
      [...nodes.values()].some(({ process }) => process?.cluster.inspect().ownership?.isWithdrawn === true);
    if (!isAnyWithdrawn()) return;
    const untilMs = this.#healedAtMs + withdrawalMaxMs - returnMs;
    while (isAnyWithdrawn() && simulation.nowMs < untilMs) await simulation.advance(1_000);
    await simulation.advance(returnMs);
  }

  /**
   * Starts the first node alone and takes an image of its disk, then starts the others. Later images are
   * taken from all nodes at random times.
   */
  #growCluster(images: DiskImages, random: RandomStream): void {
    const { simulation } = this.#cluster;
    const nodes = [...this.#cluster.nodes.values()];
    for (const [at, node] of nodes.entries()) {
      simulation.after(at === 0 ? 0 : random.between(singleNodePhaseMinMs, clusterFormationMs), () =>
        node.start(),
      );
      if (at === 0)
        simulation.after(random.between(singleNodePhaseMinMs / 2, singleNodePhaseMinMs), () =>
          images.add(node.image()),
        );
      for (const untilMs of [clusterFormationMs + singleNodePhaseMinMs, this.#healedAtMs / 2])
        simulation.after(random.between(singleNodePhaseMinMs, untilMs), () => images.add(node.image()));
    }
  }

  async #settleAndCheck(): Promise<void> {
    const { simulation, nodes, recorder } = this.#cluster;
    recorder.record({ kind: 'calm' });
    this.#cluster.signalHealed();
    await simulation.advance(workloadDrainMs);
    recorder.record({ kind: 'at-rest' });
    const { check } = this.#options;
    const processes = new Map(
      [...nodes.values()].flatMap(({ nodeId, process }) =>
        process === undefined ? [] : [[nodeId, process]],
      ),
    );
    if (check !== undefined) {
      const [cluster] = [...processes.values()].map((process) => process.cluster);
      assert(cluster !== undefined, 'every node is running again after the faults have ended');
      try {
        await simulation.settle((async () => check({ cluster, processes, history: recorder.history }))());
      } catch (error) {
        this.#cluster.fail({ promise: 'check', text: describeError(error) });
      }
    }
    // Check for leaked locks only with the default workload, because a custom one may hold locks on purpose.
    if (this.#options.workload === undefined)
      for (const { id, cluster } of processes.values()) {
        const { ownership } = cluster.inspect();
        if (ownership !== undefined)
          recorder.record({ kind: 'locks-left', process: id, claims: ownership.lockClaims });
      }
    this.#cluster.fail(...checkHeals(this.#collectViews(), recorder.history));
  }

  /**
   * Returns each node's view of the cluster. With gossip, a suspected member counts as alive, because a
   * member that restarted may stay suspected.
   */
  #collectViews(): readonly View[] {
    const views = [...this.#cluster.nodes.values()].flatMap((node) => node.captureClusterView() ?? []);
    return this.#options.config?.gossip === undefined ? views : views.map(withoutSuspicions);
  }

  async #stopAndCheck(): Promise<void> {
    const { simulation, nodes, recorder } = this.#cluster;
    const random = simulation.random('stop');
    const stops = [...nodes.values()].map(
      (node) =>
        new Promise<void>((resolve) => {
          simulation.after(random.below(1_000), () => void node.leave().then(resolve));
        }),
    );
    await simulation.settle(Promise.all(stops));
    const { history } = recorder;
    const hasCrashes = history.some((event) => event.kind === 'process-crashed');
    this.#cluster.fail(
      ...checkHistory(history),
      ...checkCounters(this.#cluster.collectStatsByProcess(), hasCrashes),
      ...checkSuspicion(history, this.#schedule),
      ...checkMinorityStops(history, this.#schedule, this.#cluster),
    );
  }
}

function withoutMetadataAndSettings(view: View): View {
  const members = view.members.map((member) => ({ ...member, metadata: {} }));
  return { ...view, metadata: {}, settings: undefined, members };
}

function withoutSuspicions(view: View): View {
  return { ...view, members: view.members.map((member) => ({ ...member, status: 'alive' })) };
}

/**
 * The extra time that the simulator gives a cluster with gossip to heal. Gossip needs longer than heartbeats
 * to recover from a fault during which a node received almost no messages.
 */
const gossipRecoveryAllowanceMs = ({ gossip }: Overrides<SimulatedConfig>): number =>
  gossip === undefined ? 0 : 10_000;

/** Returns how long the cluster may take to heal after the last fault. */
function computeHealingTimeoutMs(config: Overrides<SimulatedConfig>): number {
  const { discoveryIntervalMs = 2_000, heartbeatIntervalMs = 500 } = config;
  const { suspectTimeoutMs = Math.max(1_000, heartbeatIntervalMs * 3) } = config;
  const extraMs = gossipRecoveryAllowanceMs(config);
  return 2.5 * discoveryIntervalMs + 6 * heartbeatIntervalMs + suspectTimeoutMs + extraMs;
}
