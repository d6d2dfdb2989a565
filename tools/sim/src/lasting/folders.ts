// The application of the runs of `pnpm sim lasting` that are short of space or memory. Each folder lists the changes
// that it has stored.
import type { ClusterManager } from '@actor/cluster';
import {
  ask,
  collection,
  durable,
  message,
  protocol,
  type Runtime,
  type StateStoreFactory,
  tell,
} from '@actor/core';
import { pause } from '@actor/core/plugin';
import { workflow, workflows } from '@actor/workflow';

export interface Change {
  readonly id: number;
  readonly folder: string;
  /** By how much the state grows. */
  readonly bytes: number;
  readonly waitMs: number;
}

/** What the application does outside its store, on all nodes together. */
export class Effects {
  /** The times at which a handler has started, by the id of its change. */
  readonly attemptsMs = new Map<number, number[]>();
  readonly undoneOrders: string[] = [];
  /** The most memory that the started folders of one node have needed. */
  peakBytes = 0;
}

const Pages = collection<string>('pages');

const Folder = protocol('folder', {
  change: ask<Change, void>(),
  deliver: tell<Change>(),
  send: ask<readonly Change[], void>(),
  plan: ask<{ change: Change; afterMs: number }, void>(),
  addPage: tell<string>(),
  /** Deletes the folder, and sends the changes. */
  erase: ask<readonly Change[], void>(),
  read: ask<void, number[]>(),
});

const Order = protocol('order', { run: ask<string, number>(), paid: tell() });

/** Returns the memory of a loaded folder: its stored text, the decoded one, and the engine's own objects. */
export const memoryOf = (textBytes: number): number => 6_000 + 3 * textBytes;

export function hostFolders(
  cluster: ClusterManager,
  store: StateStoreFactory,
  { runtime, effects, nowMs }: { runtime: Runtime; effects: Effects; nowMs: () => number },
) {
  let loadedBytes = 0;
  async function apply({ state }: { state: { text: string; ids: number[] } }, change: Change): Promise<void> {
    effects.attemptsMs.set(change.id, [...(effects.attemptsMs.get(change.id) ?? []), nowMs()]);
    if (change.waitMs > 0) await pause(runtime, change.waitMs);
    state.text += 'x'.repeat(change.bytes);
    state.ids.push(change.id);
  }
  const folder = durable(Folder, {
    state: () => ({ text: '', ids: [] as number[] }),
    local: () => ({ bytes: 0 }),
    onStart(ctx) {
      loadedBytes += ctx.local.bytes = memoryOf(ctx.state.text.length);
      effects.peakBytes = Math.max(effects.peakBytes, loadedBytes);
    },
    onStop: (ctx) => void (loadedBytes -= ctx.local.bytes),
    on: {
      change: apply,
      deliver: apply,
      send(ctx, changes) {
        for (const change of changes) ctx.outbox(Folder, change.folder).tell.deliver(change);
      },
      plan: (ctx, { change, afterMs }) => ctx.remind(`${change.id}`, { afterMs }, message('deliver', change)),
      addPage: (ctx, text) => void ctx.collection(Pages).append(text),
      erase(ctx, changes) {
        for (const change of changes) ctx.outbox(Folder, change.folder).tell.deliver(change);
        ctx.delete();
      },
      read: (ctx) => ctx.state.ids,
    },
  });
  const order = workflow(Order, async (run, text) => {
    await run.step('book', () => {}, { undo: () => void effects.undoneOrders.push(run.id) });
    await run.until('paid');
    return text.length;
  });
  return {
    folders: cluster.entities(folder, { store, shards: 12 }),
    orders: workflows(cluster, order, { store, shards: 4 }),
  };
}
