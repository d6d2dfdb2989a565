// `replicatedState()` on the stand-in for LMDB, with a comparison of the replicas. Each node commits at moments of its
// own, and all nodes also commit after certain entries. Their results and their contents at those entries must be equal.
import { replicatedState } from '@actor/cluster';
import { createHash } from 'node:crypto';
import type { LogPlace, MachineStorage, StateMachine, StateStoreFactory } from '@actor/core';
import { simulatedReplica } from '@actor/storage-lmdb';
import type { Violation } from '@actor/testkit';

const compareEveryEntries = 128;

export interface DiskStore {
  readonly store: StateStoreFactory;
  readonly violations: readonly Violation[];
  readonly counts: Readonly<Record<(typeof diskSituations)[number], number>>;
}

export const diskSituations = ['replicas compared', 'replicas reopened', 'snapshots installed'] as const;

export function diskStore(): DiskStore {
  const violations: Violation[] = [];
  const counts = { 'replicas compared': 0, 'replicas reopened': 0, 'snapshots installed': 0 };
  const firstSeen = new Map<string, { readonly nodeId: string; readonly value: string }>();

  /** Returns whether there was a value to compare with. */
  function compare(what: string, nodeId: string, value: string): boolean {
    const first = firstSeen.get(what);
    if (first === undefined) firstSeen.set(what, { nodeId, value });
    else if (first.value !== value)
      violations.push({ promise: 'check', text: `${what} differs between ${first.nodeId} and ${nodeId}` });
    return first !== undefined;
  }

  function observed(machine: StateMachine, storage: MachineStorage, nodeId: string): StateMachine {
    let comparedEntry: string | undefined;
    return {
      query: (query) => machine.query(query),
      snapshot: () => machine.snapshot(),
      restore: (chunks) => machine.restore(chunks),
      apply(entry, at) {
        const result = machine.apply(entry, at);
        compare(`the result of ${nameOf(at)}`, nodeId, result.join());
        comparedEntry = at.index % compareEveryEntries === 0 ? nameOf(at) : undefined;
        return result;
      },
      storage: {
        view: () => storage.view(),
        close: () => storage.close(),
        get isFull() {
          return comparedEntry !== undefined || storage.isFull;
        },
        async open() {
          comparedEntry = undefined;
          const checkpoint = await storage.open();
          if (checkpoint !== undefined) counts['replicas reopened'] += 1;
          return checkpoint;
        },
        async install(chunks, checkpoint) {
          comparedEntry = undefined;
          await storage.install(chunks, checkpoint);
          counts['snapshots installed'] += 1;
        },
        async commit(checkpoint) {
          const entry = comparedEntry;
          comparedEntry = undefined;
          await storage.commit(checkpoint);
          if (entry !== undefined && compare(`the content after ${entry}`, nodeId, await hashOf(storage)))
            counts['replicas compared'] += 1;
        },
      },
    };
  }

  const store: StateStoreFactory = (context) => {
    const { replicate, runtime, nodeId } = context;
    const pendingMaxBytes = Math.ceil(20_000 * 20 ** runtime.random());
    return replicatedState({ storage: simulatedReplica({ dir: 'states', pendingMaxBytes }) })({
      ...context,
      replicate:
        replicate &&
        ((name, machine) =>
          replicate(name, machine.storage ? observed(machine, machine.storage, nodeId) : machine)),
    });
  };
  return { store, violations, counts };
}

const nameOf = ({ index, term }: LogPlace): string => `entry ${index} of term ${term}`;

async function hashOf(storage: MachineStorage): Promise<string> {
  const [view, hash] = [storage.view(), createHash('sha256')];
  for await (const chunk of view.chunks) hash.update(chunk);
  view.release();
  return hash.digest('hex');
}
