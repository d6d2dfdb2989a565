// The worker actors, which receive the workload's tells, asks, streams and watches, and record them in the
// history.

import { type Actor, type ActorRef, actor, restart, stop, type Supervision } from '@actor/core';
import type { ActorLife } from '../history.ts';
import type { SimulatedProcess } from '../simulated-process.ts';
import { Worker, type WorkerMessages } from './contract.ts';
import { isIntact } from './edge-case-values.ts';
import { createCountHandler } from './count-streams.ts';
import { sleep } from './sleep.ts';

export interface WorkerArgs {
  readonly process: SimulatedProcess;
  /** Called when the actor stops permanently, unless its whole system is stopping. */
  readonly onEnd?: () => void;
}

interface WorkerContext {
  readonly self: ActorRef;
  readonly path: string;
  readonly args: { readonly process: SimulatedProcess };
}

export const instanceId = ({ self, path, args }: WorkerContext): ActorLife =>
  `${args.process.id}/${path}@${self.uid}`;

/** Runs a handler, and records its start and finish in the history. */
export async function runRecorded<T>(ctx: WorkerContext, id: number, body: () => T | Promise<T>): Promise<T> {
  recordReceived(ctx, id);
  try {
    return await body();
  } finally {
    recordProcessed(ctx, id);
  }
}

function recordReceived(ctx: WorkerContext, id: number): void {
  const { process } = ctx.args;
  process.record({ kind: 'received', id, process: process.id, by: instanceId(ctx) });
}

export function recordProcessed({ args }: Pick<WorkerContext, 'args'>, id: number): void {
  args.process.record({ kind: 'processed', id });
}

interface State {
  /** The ids of the reliable tells that were applied. */
  readonly added: number[];
}

function createWorker(supervise: Supervision): Actor<WorkerMessages, State, WorkerArgs> {
  return actor(Worker, {
    state: (_: WorkerArgs): State => ({ added: [] }),
    supervise,
    on: {
      note(ctx, { id, luggage }) {
        // Don't record a corrupted message as received. The guarantee checks then report it as lost, which
        // fails the simulation.
        if (!isIntact(luggage)) return;
        recordReceived(ctx, id);
        recordProcessed(ctx, id);
      },
      question: (ctx, { id, forMs, luggage }) =>
        runRecorded(ctx, isIntact(luggage) ? id : 0, async () => {
          if (forMs > 0) await sleep(ctx, forMs);
          return id;
        }),
      count: createCountHandler(recordReceived, recordProcessed),
      who: (ctx, { id }) => runRecorded(ctx, id, () => ({ ref: ctx.self, life: instanceId(ctx) })),
      add(ctx, { id }) {
        const { added } = ctx.state;
        added.push(id);
        ctx.args.process.record({ kind: 'holds', state: instanceId(ctx), ids: [...added] });
      },
      fail(ctx, { id }) {
        recordReceived(ctx, id);
        recordProcessed(ctx, id);
        throw new Error('the workload throws this error on purpose');
      },
      end(ctx, { id }) {
        recordReceived(ctx, id);
        recordProcessed(ctx, id);
        ctx.stop();
      },
    },
    onStop(ctx, reason) {
      if (reason.kind === 'restarting') return;
      ctx.args.process.record({ kind: 'ended', life: instanceId(ctx) });
      if (reason.kind !== 'system-stopped') ctx.args.onEnd?.();
    },
  });
}

/** A worker that restarts after a failure. */
export const worker: Actor<WorkerMessages, State, WorkerArgs> = createWorker(
  restart({ max: 1_000, backoffMaxMs: 100 }),
);
/** A worker that stops after a failure. */
export const shortLivedWorker: Actor<WorkerMessages, State, WorkerArgs> = createWorker(stop());
