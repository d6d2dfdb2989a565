// One node of a simulated cluster: a machine with an address, a clock and a disk, on which one process runs
// at a time. Each process is a real `ClusterManager` with its own runtime.

import { ClusterManager, type ClusterConfig, type ClusterEvent } from '@actor/cluster';
import { type DeadLetter, isOutcomeUnknown, type NodeAddress, type NodeId } from '@actor/core';
import { type RandomStream, SimulatedFiles, type Simulation } from '@actor/core/testkit';
import type { MemoryFabric } from '@actor/transport-memory';
import type { EvictionDetector } from './evictions.ts';
import type { DiskImage } from './disk-images.ts';
import type { DeterminismGuard } from './determinism-guard.ts';
import type { Observation, ProcessId } from './history.ts';
import type { View } from './guarantees/heals.ts';
import type { Recorder } from './recorder.ts';
import { createEvery, type SimulatedProcess, type Workload } from './simulated-process.ts';

/** The nodes of a run, the code that they run, and how they are replaced. */
export interface Scenario {
  readonly nodeIds: readonly NodeId[];
  readonly workload: Workload;
  /** The guard that detects non-deterministic calls in the workload. */
  readonly guard: DeterminismGuard | undefined;
  /**
   * Whether a node that leaves is replaced by one with a new disk, as in a rolling deploy. See
   * {@link SimulateOptions}.
   */
  readonly renewals: boolean;
  /**
   * Returns an old disk image from which a replaced node may start. It is defined only if the run uses the
   * `images` option, with which the cluster grows from a single node.
   */
  readonly image: (() => DiskImage | undefined) | undefined;
}

/** What all nodes of a run share. */
export interface SimulatedNodeOptions extends Scenario {
  readonly simulation: Simulation;
  readonly fabric: MemoryFabric;
  readonly recorder: Recorder;
  readonly evictions: EvictionDetector;
  readonly nodes: ReadonlyMap<NodeId, SimulatedNode>;
  readonly calm: AbortSignal;
  /** The node's options, except for those that are specific to one node or process. */
  readonly config: Omit<ClusterConfig, 'nodeName' | 'runtime' | 'files'>;
  /** Reports an unexpected failure of a process as a violation. */
  readonly fail: (text: string, error: unknown) => void;
}

const port = 1;
export const addressOf = (nodeId: NodeId): NodeAddress => ({ host: nodeId, port });

/** The separator before the number in the name of a replacement node, as in `node-1_2`. */
const nameSeparator = '_';
/** The maximum number of names that one node may use in a run. */
const namesPerNodeMax = 8;

/** Returns the original node id for any name that the node has used. */
export const toBaseNodeId = (name: NodeId): NodeId => name.split(nameSeparator, 1)[0] ?? name;

/** Returns all names that the node may use during a run. */
export const listPossibleNodeNames = (nodeId: NodeId): readonly NodeId[] => [
  nodeId,
  ...Array.from({ length: namesPerNodeMax - 1 }, (_, index) => `${nodeId}${nameSeparator}${index + 2}`),
];

/** The fraction of replacement nodes that start with a copy of another node's disk. */
const copiedDiskProbability = 0.4;

const feedBufferMax = 1_000_000;
const shutdownDeadlineMs = 5_000;
/**
 * The fastest rate at which a drifting clock runs, relative to simulated time. The length of a pause is
 * multiplied by it, which gives an upper bound on the pause as measured by the node's own clock.
 */
const clockRateMax = 1.06;

export class SimulatedNode {
  readonly nodeId: NodeId;
  /** The process that is running on this node, if any. */
  process: SimulatedProcess | undefined;
  /** Each process that has run on this node. */
  readonly processes: SimulatedProcess[] = [];
  readonly #options: SimulatedNodeOptions;
  readonly #renameRandom: RandomStream;
  readonly #diskCopyRandom: RandomStream;
  /** The node's disk, which survives restarts unless the node is replaced. */
  #disk: SimulatedFiles;
  /** The number of names that the node has used. */
  #usedNodeNameCount = 1;
  #hasLeft = false;
  #leavePromise: Promise<void> | undefined;
  #clockOffsetMs = 0;
  #clockRate = 1;
  #totalPausedMs = 0;
  #pausedUntilMs = 0;

  constructor(nodeId: NodeId, options: SimulatedNodeOptions) {
    this.nodeId = nodeId;
    this.#options = options;
    this.#renameRandom = options.simulation.random(`${nodeId}/renewal`);
    this.#diskCopyRandom = options.simulation.random(`${nodeId}/copying`);
    this.#disk = new SimulatedFiles({ simulation: options.simulation, node: nodeId });
  }

  /** Starts a new process, unless one is running. A process that is still shutting down is killed first. */
  start(): void {
    if (this.#leavePromise !== undefined) this.crash(false);
    if (this.process !== undefined) return;
    const { nodeId } = this;
    const { simulation, recorder, config, workload, calm, nodeIds, evictions, fail } = this.#options;
    if (this.#options.renewals && this.processes.length > 0) {
      const image = this.#options.image && this.#hasOtherLeader() ? this.#options.image() : undefined;
      if (image !== undefined || (this.#hasLeft && this.#areOthersReady())) this.#replaceMachine(image);
    }
    this.#hasLeft = false;
    const id = `${nodeId}#${this.processes.length + 1}`;
    const runtime = simulation.runtime(nodeId, { offsetMs: this.#clockOffsetMs, rate: this.#clockRate });
    this.#options.guard?.guardRuntime(runtime);
    const consensus = config.consensus && evictions.wrapConsensus(config.consensus, () => cluster);
    const files = this.#disk.of(runtime);
    // If the run starts with a single node, only that node's first process may create the cluster. All other
    // processes get a `bootstrapExpect` above the number of nodes. They can therefore never create a cluster
    // of their own, and must join the existing one.
    const bootstrap =
      id === `${nodeIds[0]}#1`
        ? { bootstrapExpect: 1, joinAddresses: [] }
        : { bootstrapExpect: nodeIds.length + 1 };
    const cluster: ClusterManager = new ClusterManager({
      ...config,
      runtime,
      files,
      ...addressOf(nodeId),
      ...(this.#options.image && bootstrap),
      nodeName:
        this.#usedNodeNameCount === 1 ? nodeId : `${nodeId}${nameSeparator}${this.#usedNodeNameCount}`,
      ...(consensus && { consensus }),
    });
    recorder.record({ kind: 'process-started', process: id });
    const found = new Set<NodeId>();
    this.#recordEvents(id, cluster, found);
    let begin = (): void => {};
    const started = new Promise<void>((resolve) => (begin = resolve)).then(() => cluster.start());
    const process: SimulatedProcess = {
      nodeId,
      id,
      cluster,
      runtime,
      started,
      calm,
      nodeIds,
      random: simulation.random(id),
      every: createEvery({ id, runtime, calm }, simulation.random(`${id}/every`)),
      addressOf: (other, path) => `memory://${other}:${port}${path === undefined ? '' : `/${path}`}`,
      record: (observation) => recorder.record(observation),
      nextId: () => recorder.nextId(),
      heldMs: () => this.#totalPausedMs + runtime.busyMs(),
      hasFound: (other) => found.has(other),
    };
    this.process = process;
    this.processes.push(process);
    // Start in a macrotask of the new process, so that the workload runs in that process's context.
    runtime.macrotask(() => {
      begin();
      const isCurrent = (): boolean => this.process === process && this.#leavePromise === undefined;
      started.catch((error: unknown) => isCurrent() && fail(`${id} failed to start`, error));
      const runWorkload = async (): Promise<void> => workload(process);
      void runWorkload().catch((error: unknown) => {
        if (isCurrent()) fail(`the workload of ${id} failed`, error);
      });
    });
  }

  /** Kills the process as with `kill -9`. With `losesPower`, the disk also loses unsynced writes. */
  crash(losesPower: boolean): void {
    if (this.process === undefined) return;
    this.#options.recorder.record({ kind: 'process-crashed', process: this.process.id });
    this.#options.simulation.kill(this.nodeId);
    if (losesPower) this.#disk.losePower();
    this.#options.fabric.crash(addressOf(this.nodeId));
    this.#clearProcess();
  }

  /** Shuts the node down gracefully, and then ends the process. */
  leave(): Promise<void> {
    const process = this.process;
    if (process === undefined) return Promise.resolve();
    this.#leavePromise ??= new Promise((resolve) => {
      const { recorder, fail, simulation } = this.#options;
      process.runtime.macrotask(() => {
        recorder.record({ kind: 'process-leaving', process: process.id });
        process.cluster
          .stop({ deadlineMs: shutdownDeadlineMs })
          .catch((error: unknown) => fail(`${process.id} failed to stop`, error))
          .finally(() => {
            if (this.process !== process) return;
            recorder.record({ kind: 'process-ended', process: process.id });
            simulation.kill(this.nodeId);
            this.#clearProcess();
            this.#hasLeft = true;
            resolve();
          });
      });
    });
    return this.#leavePromise;
  }

  /** Returns a copy of the disk as it is now. */
  image(): DiskImage {
    return {
      nodeId: this.nodeId,
      names: this.#usedNodeNameCount,
      disk: this.#disk.image(`${this.nodeId}/image`),
    };
  }

  pause(forMs: number, suspended: boolean): void {
    if (this.process === undefined) return;
    this.process.runtime.pause(forMs, { suspended });
    const nowMs = this.#options.simulation.nowMs;
    const untilMs = Math.max(this.#pausedUntilMs, nowMs + forMs);
    if (!suspended) this.#totalPausedMs += (untilMs - Math.max(nowMs, this.#pausedUntilMs)) * clockRateMax;
    this.#pausedUntilMs = untilMs;
  }

  jump(byMs: number): void {
    this.#clockOffsetMs += byMs;
    this.process?.runtime.jump(byMs);
  }

  drift(rate: number): void {
    this.#clockRate = rate;
    this.process?.runtime.drift(rate);
  }

  /** Returns the node's view of the cluster, or undefined if no process is running. */
  captureClusterView(): View | undefined {
    const cluster = this.process?.cluster;
    if (cluster === undefined) return undefined;
    const status = cluster.status();
    const isActive = status === 'running' || status === 'joining';
    const self = isActive && cluster.members().length > 0 ? cluster.self() : undefined;
    return {
      nodeId: this.nodeId,
      status,
      incarnation: self?.incarnation ?? 0,
      metadata: self?.metadata ?? {},
      settings: cluster.inspect().settings,
      members: cluster.members().map((member) => ({ ...member, nodeId: toBaseNodeId(member.nodeId) })),
    };
  }

  /**
   * Replaces the node as in a rolling deploy. The new disk is empty, an earlier image or a copy of another
   * member's disk, and the name often changes.
   */
  #replaceMachine(image: DiskImage | undefined): void {
    const { nodeId } = this;
    const { simulation, config } = this.#options;
    const originals = config.consensus === undefined ? [] : this.#otherNodes();
    const isCopy = originals.length > 0 && this.#diskCopyRandom.chance(copiedDiskProbability);
    const source = image?.disk ?? (isCopy ? this.#diskCopyRandom.pick(originals).#disk : undefined);
    this.#disk = source?.image(nodeId) ?? new SimulatedFiles({ simulation, node: nodeId });
    if (image?.nodeId === nodeId) this.#usedNodeNameCount = image.names;
    if (this.#renameRandom.chance(0.5))
      this.#usedNodeNameCount = Math.min(this.#usedNodeNameCount + 1, namesPerNodeMax);
  }

  /**
   * Returns true if all other nodes are ready, which a rolling deploy waits for before it replaces a node.
   */
  #areOthersReady(): boolean {
    return this.#otherNodes().every(({ process }) => process?.cluster.health().ready === true);
  }

  /**
   * Returns whether the other nodes are ready and one of them is the leader. Only then may this node be
   * restored from a disk image, because the image lacks recent log entries and must not decide an election.
   */
  #hasOtherLeader(): boolean {
    const leads = ({ process }: SimulatedNode): boolean => process?.cluster.role() === 'leader';
    return this.#areOthersReady() && this.#otherNodes().some(leads);
  }

  #otherNodes(): readonly SimulatedNode[] {
    return [...this.#options.nodes.values()].filter((node) => node !== this);
  }

  #clearProcess(): void {
    this.process = undefined;
    this.#leavePromise = undefined;
    this.#pausedUntilMs = 0;
  }

  #recordEvents(process: ProcessId, cluster: ClusterManager, found: Set<NodeId>): void {
    const { recorder } = this.#options;
    const failed = (error: unknown): void =>
      this.#options.fail(`the event feeds of ${process} failed`, error);
    const each = async <T>(feed: AsyncIterable<T>, body: (value: T) => void): Promise<void> => {
      for await (const value of feed) body(value);
    };
    each(cluster.system.deadLetters({ bufferMax: feedBufferMax }), (letter) => {
      const id = messageId(letter);
      const isUnknown = isOutcomeUnknown(letter.reason);
      if (id !== undefined) {
        recorder.record({ kind: 'dead-letter', id, process, reason: letter.reason, isUnknown });
      }
    }).catch(failed);
    each(cluster.events({ bufferMax: feedBufferMax }), (event) => {
      if (event.kind === 'member-up') found.add(toBaseNodeId(event.member.nodeId));
      if (event.kind === 'declared-dead') found.clear();
      const lost = toNodeLoss(event, this.nodeId);
      if (lost !== undefined) found.delete(lost.nodeId);
      if (lost !== undefined) recorder.record({ kind: 'node-lost', process, ...lost });
      if (event.kind === 'status-changed' && event.status === 'failed') {
        this.#options.fail(`${process} entered the failed status`, event.error);
      }
    }).catch(failed);
  }
}

function toNodeLoss(
  event: ClusterEvent,
  self: NodeId,
): Pick<Observation & { readonly kind: 'node-lost' }, 'nodeId' | 'why'> | undefined {
  if (event.kind === 'declared-dead') return { nodeId: self, why: event.kind };
  if (event.kind === 'member-left') return { nodeId: toBaseNodeId(event.member.nodeId), why: 'left' };
  return event.kind === 'member-dead'
    ? { nodeId: toBaseNodeId(event.member.nodeId), why: event.reason }
    : undefined;
}

/** Returns the `id` field of a dead letter's payload, which identifies a workload message in the history. */
function messageId({ message }: DeadLetter): number | undefined {
  const { payload } = message;
  if (typeof payload !== 'object' || payload === null || !('id' in payload)) return undefined;
  return typeof payload.id === 'number' ? payload.id : undefined;
}
