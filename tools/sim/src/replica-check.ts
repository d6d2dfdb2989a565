// Compares the replicas of `replicatedState()`, in memory or on disk, and of any release. The result of each entry must
// be the same on all nodes, and so must the whole content after certain entries and at the end of the run.
import { createHash } from 'node:crypto';
import type { ConsensusGroup, LogPlace, MachineStorage, NodeId, Runtime, StateMachine } from '@actor/core';
import type { ConsensusFactory } from '@actor/core/plugin';
import { pause } from '@actor/core/plugin';

const compareEveryEntries = 128;
/** An entry that is no command in any release, and so changes nothing. The contents are compared after it. */
const marker = Uint8Array.of(255);
const finalAttemptsMax = 60;
const finalAttemptMs = 500;

type Situation = 'replicas compared' | 'replicas reopened' | 'snapshots installed' | 'patches applied';

interface Replica {
  readonly nodeId: NodeId;
  readonly name: string;
  readonly runtime: Runtime;
  group?: ConsensusGroup;
  /** The index of the last entry after which the content was compared. */
  comparedIndex: number;
}

export class ReplicaCheck {
  readonly violations: string[] = [];
  readonly counts: Partial<Record<Situation, number>> = {};
  readonly #firstSeen = new Map<string, { readonly nodeId: NodeId; readonly value: string }>();
  /** The replicas of each node's latest process. */
  readonly #replicas = new Map<NodeId, Replica[]>();

  /** Returns a consensus whose named groups are observed. */
  observe(factory: ConsensusFactory): ConsensusFactory {
    return (context) => {
      const [consensus, replicas] = [factory(context), [] as Replica[]];
      const replicate = consensus.replicate?.bind(consensus);
      const { nodeId, runtime } = context;
      this.#replicas.set(nodeId, replicas);
      if (replicate === undefined) return consensus;
      consensus.replicate = async (name, machine) => {
        const replica: Replica = { nodeId, name, runtime, comparedIndex: 0 };
        replica.group = await replicate(name, this.#observeMachine(machine, replica));
        replicas.push(replica);
        return replica.group;
      };
      return consensus;
    };
  }

  /** Compares the contents on the running nodes. Call it after the faults have ended. */
  async compareAtEnd(nodeIds: Iterable<NodeId>): Promise<void> {
    const all = [...nodeIds].flatMap((nodeId) => this.#replicas.get(nodeId) ?? []);
    for (const name of new Set(all.map((replica) => replica.name)))
      await this.#compareGroup(all.filter((replica) => replica.name === name));
  }

  /** Repeats the marker until all replicas have applied the same one, since a snapshot may skip it. */
  async #compareGroup(replicas: readonly Replica[]): Promise<void> {
    const [{ name, runtime, group }] = replicas as [Replica];
    for (let attempt = 0; attempt < finalAttemptsMax; attempt += 1) {
      const receipt = await group?.propose(marker).catch(() => undefined);
      await pause(runtime, finalAttemptMs);
      if (receipt?.kind === 'committed' && replicas.every((one) => one.comparedIndex === receipt.index))
        return;
    }
    const positions = replicas.map(({ nodeId, comparedIndex }) => `${nodeId} at ${comparedIndex}`);
    this.violations.push(`the replicas of ${name} never reached the same entry: ${positions.join(', ')}`);
  }

  #observeMachine(machine: StateMachine, replica: Replica): StateMachine {
    const { storage } = machine;
    /** An entry after which the storage must commit, because only a commit can be read whole. */
    const due: { entry?: LogPlace | undefined } = {};
    return {
      query: (query) => machine.query(query),
      snapshot: () => machine.snapshot(),
      restore: (chunks) => machine.restore(chunks),
      get expandedBytes() {
        return machine.expandedBytes;
      },
      apply: (entry, at) => {
        const { expandedBytes } = machine;
        const result = machine.apply(entry, at);
        if (machine.expandedBytes !== expandedBytes && result[0] === 0) this.#count('patches applied');
        this.#compare('the result of', at, replica, result.join());
        const isDue = at.index % compareEveryEntries === 0 || Buffer.compare(entry, marker) === 0;
        due.entry = isDue ? at : undefined;
        if (isDue && storage === undefined) void this.#compareContent(machine.snapshot(), at, replica);
        return result;
      },
      storage: storage && this.#observeStorage(storage, due, replica),
    };
  }

  #observeStorage(
    storage: MachineStorage,
    due: { entry?: LogPlace | undefined },
    replica: Replica,
  ): MachineStorage {
    return {
      view: () => storage.view(),
      close: () => storage.close(),
      get isFull() {
        return due.entry !== undefined || storage.isFull;
      },
      open: async () => {
        due.entry = undefined;
        const checkpoint = await storage.open();
        if (checkpoint !== undefined) this.#count('replicas reopened');
        return checkpoint;
      },
      install: async (...parameters) => {
        due.entry = undefined;
        await storage.install(...parameters);
        this.#count('snapshots installed');
      },
      commit: async (...parameters) => {
        const { entry } = due;
        due.entry = undefined;
        await storage.commit(...parameters);
        if (entry === undefined) return;
        const view = storage.view();
        await this.#compareContent(view.chunks, entry, replica);
        view.release();
      },
    };
  }

  async #compareContent(chunks: AsyncIterable<Uint8Array>, at: LogPlace, replica: Replica): Promise<void> {
    const hash = createHash('sha256');
    for await (const chunk of chunks) hash.update(chunk);
    if (this.#compare('the content after', at, replica, hash.digest('hex'))) this.#count('replicas compared');
    replica.comparedIndex = Math.max(replica.comparedIndex, at.index);
  }

  /** Returns whether there was a value to compare with. */
  #compare(what: string, { index, term }: LogPlace, { name, nodeId }: Replica, value: string): boolean {
    const subject = `${what} entry ${index} of term ${term} in ${name}`;
    const first = this.#firstSeen.get(subject);
    if (first === undefined) this.#firstSeen.set(subject, { nodeId, value });
    else if (first.value !== value)
      this.violations.push(`${subject} differs between ${first.nodeId} and ${nodeId}`);
    return first !== undefined;
  }

  #count(situation: Situation): void {
    this.counts[situation] = (this.counts[situation] ?? 0) + 1;
  }
}
