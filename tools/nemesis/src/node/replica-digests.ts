// Hashes this node's replicas of `replicatedState()` at a position of the log that the test process chooses. It works
// on any release, because it only wraps the state machines.
import { createHash } from 'node:crypto';
import type { ConsensusGroup, MachineStorage, StateMachine } from '@actor/core';
import type { ConsensusFactory } from '@actor/core/plugin';
import type { ReplicaReport } from '../messages.ts';

/** An entry that is no command in any release, and so changes nothing. The content is hashed after it. */
const marker = Uint8Array.of(255);

export class ReplicaDigests {
  readonly #groupName: string;
  #group: ConsensusGroup | undefined;
  #digest: ReplicaReport['digest'];
  #patchCount = 0;

  constructor(isOnDisk: boolean) {
    this.#groupName = isOnDisk ? 'entity-state:disk' : 'entity-state';
  }

  get report(): ReplicaReport {
    return { digest: this.#digest, patchCount: this.#patchCount };
  }

  /** Makes all nodes hash their replicas, and returns the index at which they do. */
  async mark(): Promise<number> {
    const receipt = await this.#group?.propose(marker);
    if (receipt?.kind !== 'committed') throw new Error('The store has not started.');
    return receipt.index;
  }

  observe(factory: ConsensusFactory): ConsensusFactory {
    return (context) => {
      const consensus = factory(context);
      const replicate = consensus.replicate?.bind(consensus);
      if (replicate === undefined) return consensus;
      consensus.replicate = async (name, machine) =>
        name === this.#groupName
          ? (this.#group = await replicate(name, this.#observeMachine(machine)))
          : replicate(name, machine);
      return consensus;
    };
  }

  #observeMachine(machine: StateMachine): StateMachine {
    const { storage } = machine;
    /** The marker after which the storage must commit, because only a commit can be read whole. */
    let dueIndex: number | undefined;
    const observeStorage = (inner: MachineStorage): MachineStorage => ({
      open: () => inner.open(),
      view: () => inner.view(),
      close: () => inner.close(),
      get isFull() {
        return dueIndex !== undefined || inner.isFull;
      },
      install(...parameters) {
        dueIndex = undefined;
        return inner.install(...parameters);
      },
      commit: async (...parameters) => {
        const index = dueIndex;
        dueIndex = undefined;
        await inner.commit(...parameters);
        if (index === undefined) return;
        const view = inner.view();
        await this.#hash(view.chunks, index).finally(() => view.release());
      },
    });
    return {
      query: (query) => machine.query(query),
      snapshot: () => machine.snapshot(),
      restore: (chunks) => machine.restore(chunks),
      storage: storage && observeStorage(storage),
      get expandedBytes() {
        return machine.expandedBytes;
      },
      apply: (entry, at) => {
        const { expandedBytes } = machine;
        const result = machine.apply(entry, at);
        if (machine.expandedBytes !== expandedBytes && result[0] === 0) this.#patchCount += 1;
        if (Buffer.compare(entry, marker) !== 0) return result;
        if (storage === undefined) void this.#hash(machine.snapshot(), at.index);
        else dueIndex = at.index;
        return result;
      },
    };
  }

  async #hash(chunks: AsyncIterable<Uint8Array>, index: number): Promise<void> {
    const hash = createHash('sha256');
    for await (const chunk of chunks) hash.update(chunk);
    if (index > (this.#digest?.index ?? 0)) this.#digest = { index, hash: hash.digest('hex') };
  }
}
