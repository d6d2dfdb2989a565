// One machine of a simulated group, with an address, a clock and a disk. It runs one process at a time, and
// each process runs the complete Raft plugin.
import {
  type ActorError,
  formatAddress,
  isActorError,
  type NodeId,
  silentLogger,
  type StateMachine,
} from '@actor/core';
import { pause, type PluginHost, pluginHost, type TransportFactory } from '@actor/core/plugin';
import {
  type FaultyNode,
  type LinkModel,
  SelfStoringMachine,
  SimulatedFiles,
  type SimulatedRuntime,
  type Simulation,
} from '@actor/core/testkit';
import { fileStorage, raft as createRaft, type RaftConsensus } from '@actor/raft';
import type { Damage } from './faults.ts';
import { hostileChannel } from '../hostile-channel.ts';
import type { Invariants } from './invariants.ts';
import { MachineFile, machinePath } from './machine-file.ts';
import { Member } from './member.ts';
import type { Oracle } from './oracle.ts';
import type { Plan } from './plan.ts';
import type { EventLog } from './event-log.ts';
import { WatchedLog } from './watched-log.ts';

export interface NodeOptions {
  readonly nodeId: NodeId;
  readonly nodeIds: readonly NodeId[];
  readonly plan: Plan;
  readonly simulation: Simulation;
  readonly invariants: Invariants;
  readonly eventLog: EventLog | undefined;
  readonly transport: TransportFactory;
  /** The fault model for Raft's own messages. */
  readonly hostile: LinkModel;
  readonly oracle: Oracle;
  /** Disconnects the process from the network. */
  readonly disconnect: () => void;
  /** Reports a violation. */
  readonly fail: (text: string) => void;
}

export interface Process {
  readonly runtime: SimulatedRuntime;
  readonly host: PluginHost;
  readonly raft: RaftConsensus;
  /** The callbacks that fail pending client calls when the process dies, as a broken connection would. */
  readonly clients: Set<() => void>;
}

/** A point-in-time copy of a node's disk. */
export interface Image {
  readonly node: Node;
  /** The member id on the disk when the image was taken. */
  readonly id: number;
  readonly disk: SimulatedFiles;
}

/** How long the simulated operator waits before restarting a process that failed. */
const restartDelayMs = 300;
const graceMs = 2_000;
/** How long a client waits for a response. */
const responseTimeoutMs = 10_000;

export class Node implements FaultyNode {
  readonly nodeId: NodeId;
  readonly #options: NodeOptions;
  #disks = 0;
  #disk: SimulatedFiles;
  #member: Member;
  #process: Process | undefined;
  #isLeaving = false;
  #offsetMs = 0;
  #rate = 1;
  /** Whether the schedule has injected a disk failure, which allows the process to fail. */
  #isFailing = false;
  #wasFull = false;

  constructor(options: NodeOptions) {
    this.nodeId = options.nodeId;
    this.#options = options;
    this.#member = this.#newMember();
    this.#disk = this.#newDisk();
  }

  get process(): Process | undefined {
    return this.#process;
  }
  get member(): Member {
    return this.#member;
  }
  get disk(): SimulatedFiles {
    return this.#disk;
  }

  /** Starts a process unless one is running. A process that is still shutting down is killed first. */
  start(): void {
    if (this.#isLeaving) this.crash();
    if (this.#process !== undefined) return;
    const { nodeId, simulation, transport, nodeIds, plan, hostile, eventLog } = this.#options;
    const runtime = simulation.runtime(nodeId, { offsetMs: this.#offsetMs, rate: this.#rate });
    const host = pluginHost({
      nodeId,
      runtime,
      transport,
      clusterName: 'simulated',
      listen: { host: nodeId, port: 1 },
      timing: { discoveryIntervalMs: 500, retryDelayMs: 50 },
      files: this.#disk.of(runtime),
      logger: eventLog?.logger(nodeId) ?? silentLogger,
    });
    const member = this.#member;
    const storage = fileStorage({ dir: 'data', segmentBytes: plan.segmentBytes });
    const peers = nodeIds.map((peer) => formatAddress({ host: peer, port: 1 }));
    const isBootstrapper = nodeId === nodeIds[0] && this.#disks === 1;
    const raft = createRaft({
      peers,
      ...plan.raft,
      ...(plan.images && {
        bootstrapExpect: isBootstrapper ? 1 : nodeIds.length + 1,
        forceBootstrap: isBootstrapper,
      }),
      storage: (own) => new WatchedLog(storage(own), member),
    })({
      ...host.context,
      machine: this.#createMachine(host.context),
      channel: (name, lane) => {
        const channel = host.context.channel(name, lane);
        if (name !== 'raft' && name !== 'raft-entries') return channel;
        const nowMs = (): number => simulation.nowMs;
        const sent = (frame: Uint8Array): void => member.sent(frame);
        return hostileChannel({ channel, self: nodeId, runtime, model: hostile, nowMs, sent });
      },
    });
    eventLog?.record(nodeId, 'starts');
    const process = { runtime, host, raft, clients: new Set<() => void>() };
    this.#process = process;
    // Run in a task of the simulated process, so that its pauses and crashes apply.
    runtime.macrotask(() => void this.#run(process));
  }

  /** Kills the process as `kill -9` would. */
  crash(): void {
    const process = this.#process;
    if (process === undefined) return;
    this.#process = undefined;
    this.#isLeaving = false;
    this.#options.eventLog?.record(this.nodeId, 'ends');
    this.#options.simulation.kill(this.nodeId);
    this.#options.disconnect();
    for (const lost of [...process.clients]) lost();
  }

  /** Cuts the machine's power, which loses some or all unsynced writes. */
  losePower(): void {
    this.crash();
    this.#disk.losePower();
  }

  /** Kills the process and replaces the disk with an empty one. */
  wipe(): void {
    this.#replace(this.#newMember());
  }

  /** Kills the process and replaces the disk with a copy of another node's disk. */
  copy({ disk, member }: Node): void {
    this.#replace(this.#newMember(member.id), disk.image(`${this.nodeId}/copy`));
  }

  image(): Image {
    return { node: this, id: this.#member.id, disk: this.#disk.image(`${this.nodeId}/image`) };
  }

  /** Restarts the node from an image of its own or another node's disk. */
  restore({ node, id, disk }: Image): void {
    this.#replace(this.#newMember(node === this ? undefined : id), disk);
    this.start();
  }

  /** Flips one bit in the newest snapshot, or deletes the state machine's own file. */
  corruptSnapshot(): void {
    const { faults } = this.#disk;
    const found = faults
      .files()
      .findLast(({ path }) => path.endsWith('.snapshot') || path.endsWith(machinePath));
    if (found === undefined) return;
    this.#member.isDamaged = true;
    if (found.path.endsWith(machinePath)) faults.lose(found.path);
    else faults.rot(found.path, found.sizeBytes - 1);
  }

  leave(): void {
    const process = this.#process;
    this.#isLeaving = process !== undefined;
    process?.runtime.macrotask(() => {
      const stopped = process.raft
        .stop({ deadlineMs: graceMs })
        .then(() => process.host.stop({ deadlineMs: graceMs }));
      stopped
        .catch((error: unknown) => this.#onProcessFailure(process, 'could not stop', error))
        .finally(() => {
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

  /**
   * Runs a call in the node's process. Resolves with its result or ActorError, or with undefined if there is
   * no response.
   */
  call<T>(body: (process: Process) => Promise<T>): Promise<T | ActorError | undefined> {
    const { simulation, fail } = this.#options;
    const process = this.#process;
    if (process === undefined) return Promise.resolve(undefined);
    return new Promise((resolve) => {
      const lost = (): void => settle(undefined);
      const timer = simulation.after(responseTimeoutMs, lost);
      const settle = (response: T | ActorError | undefined): void => {
        timer.cancel();
        process.clients.delete(lost);
        resolve(response);
      };
      process.clients.add(lost);
      // Run in a task of the simulated process, so that its pauses and crashes apply.
      process.runtime.input(0, () => {
        body(process).then(settle, (error: unknown) => {
          if (isActorError(error)) settle(error);
          else fail(`${this.nodeId} threw an unexpected error: ${describeError(error)}`);
        });
      });
    });
  }

  /** Makes the next sync fail, which stops the process. */
  failSync(): void {
    this.#isFailing = true;
    this.#disk.faults.failSyncs();
  }

  /** Fills the disk, and returns a function that frees the space again. */
  fillDisk(): () => void {
    const { faults } = this.#disk;
    this.#wasFull = true;
    faults.setFull(true);
    return () => faults.setFull(false);
  }

  /**
   * Corrupts the disk.
   * @param at - The position of the damage, as a fraction of the total size of all files.
   */
  damage(how: Damage, at: number): void {
    const { faults } = this.#disk;
    const files = faults.files().filter(({ sizeBytes }) => sizeBytes > 0);
    let position = Math.floor(at * files.reduce((sum, { sizeBytes }) => sum + sizeBytes, 0));
    const hit = files.find(({ sizeBytes }) => (position -= sizeBytes) < 0);
    if (hit === undefined) return;
    position += hit.sizeBytes;
    this.#member.isDamaged = true;
    if (how === 'rot') faults.rot(hit.path, position, 1 << (position % 8));
    else if (how === 'cut') faults.cut(hit.path, position);
    else if (how === 'loss') faults.lose(hit.path);
    else faults.misdirect(hit.path, position);
  }

  #createMachine({ runtime, files }: PluginHost['context']): StateMachine {
    const { plan, oracle } = this.#options;
    const { paddingBytes, durationMs } = plan.snapshots;
    if (plan.uncommittedMax === 0) {
      const beforeSnapshot = (): Promise<void> => pause(runtime, durationMs);
      return this.#member.createStateMachine(oracle, { paddingBytes, beforeSnapshot });
    }
    // Commits are far more frequent than snapshots, so they are smaller and faster.
    const machine = this.#member.createStateMachine(oracle, { paddingBytes: paddingBytes / 10 });
    const file = new MachineFile(files, () => pause(runtime, durationMs / 10));
    return new SelfStoringMachine(machine, file, plan.uncommittedMax);
  }

  async #run(process: Process): Promise<void> {
    void this.#watchForFailure(process);
    try {
      await process.host.start();
      await process.raft.start();
    } catch (error) {
      this.#onProcessFailure(process, 'could not start', error);
    }
  }

  async #watchForFailure(process: Process): Promise<void> {
    for await (const event of process.raft.events())
      if (event.kind === 'failed')
        this.#onProcessFailure(process, 'stopped after a fatal error', event.error);
  }

  /**
   * Restarts a failed process as an operator would. A failure that no injected disk fault explains is a
   * violation.
   */
  #onProcessFailure(process: Process, what: string, error: unknown): void {
    if (this.#process !== process) return;
    const { simulation, fail } = this.#options;
    // A directory that has lost all its log files can't be told from a foreign one.
    const isCorrupt =
      (isActorError(error, 'ACTOR_STORAGE_CORRUPT') || isActorError(error, 'ACTOR_STORAGE_FOREIGN')) &&
      this.#member.isDamaged;
    // Disk damage may also delete a file that is being created.
    const isExpected = (this.#isFailing || this.#member.isDamaged) && isActorError(error, 'ACTOR_STORAGE_IO');
    // A full disk may prevent a start, but a running node waits for space.
    const isTooFull =
      this.#wasFull && what === 'could not start' && isActorError(error, 'ACTOR_STORAGE_FULL');
    if (!isCorrupt && !isExpected && !isTooFull) fail(`${this.nodeId} ${what}: ${describeError(error)}`);
    simulation.after(restartDelayMs, () => {
      if (this.#process !== process) return;
      if (isCorrupt) this.wipe();
      this.crash();
      this.start();
    });
  }

  /**
   * Kills the process and replaces its disk and member.
   * @param disk - The new disk. It is empty if omitted.
   */
  #replace(member: Member, disk?: SimulatedFiles): void {
    this.crash();
    this.#member.isDamaged = true;
    this.#member = member;
    this.#disk = disk ?? this.#newDisk();
  }

  /** @param original - The id of the member whose disk was copied, if any. */
  #newMember(original?: number): Member {
    const { nodeId, invariants, eventLog } = this.#options;
    this.#disks += 1;
    return new Member(`${nodeId}/${this.#disks}`, invariants, eventLog, original);
  }

  #newDisk(): SimulatedFiles {
    return new SimulatedFiles({ simulation: this.#options.simulation, node: this.#member.name });
  }
}

function describeError(error: unknown): string {
  return error instanceof Error ? (error.stack ?? error.message) : String(error);
}
