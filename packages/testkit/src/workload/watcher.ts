// An actor that watches short-lived actors on all nodes, and tracks its open watches.

import { type Actor, actor, type ActorRef, protocol } from '@actor/core';
import { type ActorLife, nodeOf } from '../history.ts';
import type { ActorInstance } from './contract.ts';
import { type OperationArgs, ActorOperations } from './actor-operations.ts';
import { instanceId } from './worker.ts';

const Watcher = protocol('testkit-watcher', {});

interface OpenWatch {
  readonly watch: number;
  readonly ref: ActorRef;
}

interface State {
  readonly open: Map<ActorLife, OpenWatch>;
  /**
   * The actor instances that the watcher has discovered, oldest first. Some have stopped, and may have been
   * replaced at the same path.
   */
  readonly known: ActorInstance[];
}

const knownInstancesMax = 12;

export const watcher: Actor<Record<never, never>, State, OperationArgs> = actor(Watcher, {
  state: (_: OperationArgs): State => ({ open: new Map(), known: [] }),
  on: {},
  onStart(ctx) {
    const { process, everyMs } = ctx.args;
    const operations = new ActorOperations(ctx.args, ctx.path);
    const discover = async (): Promise<ActorInstance> => {
      const { nodeId, path } = operations.pickShortLivedPath();
      const instance = await operations.askForInstance(nodeId, path);
      ctx.state.known.push(instance);
      if (ctx.state.known.length > knownInstancesMax) ctx.state.known.shift();
      return instance;
    };
    const watchOne = async (): Promise<void> => {
      const { open, known } = ctx.state;
      const isOld = known.length > 0 && process.random.chance(0.3);
      const { ref, life } = isOld ? process.random.pick(known) : await discover();
      if (open.has(life)) return;
      const nodeId = nodeOf(life);
      const watch = process.nextId();
      const isMember = nodeId === process.nodeId || process.hasFound(nodeId);
      open.set(life, { watch, ref });
      process.record({ kind: 'watched', watch, watcher: instanceId(ctx), target: life, isMember });
      ctx.watch(ref);
    };
    const unwatchOne = (): void => {
      const [entry] = process.random.shuffle([...ctx.state.open]);
      if (entry === undefined) return;
      const [life, { watch, ref }] = entry;
      ctx.state.open.delete(life);
      process.record({ kind: 'unwatched', watch });
      ctx.unwatch(ref);
    };
    const next = (): void => {
      ctx.after(process.random.exponential(everyMs * 2), async () => {
        if (process.calm.aborted) return;
        if (process.random.chance(0.15)) unwatchOne();
        else await watchOne().catch(() => {});
        next();
      });
    };
    next();
  },
  onTerminated(ctx, ref) {
    const { process } = ctx.args;
    const found = [...ctx.state.open].find(
      ([, open]) => open.ref.address === ref.address && open.ref.uid === ref.uid,
    );
    if (found !== undefined) ctx.state.open.delete(found[0]);
    process.record({
      kind: 'terminated',
      watch: found?.[1].watch ?? 0,
      watcher: instanceId(ctx),
      address: ref.address,
    });
  },
});
