// The one workflow of `pnpm sim containment`, so that healthy and troubled runs share its permits, and the entity that
// feeds a run.
import { ask, durable, protocol, type RunEnded, tell } from '@actor/core';
import { workflow } from '@actor/workflow';
import { Archive, Counter } from './entities.ts';

export type JobKind = 'healthy' | 'waiting-undo' | 'stuck' | 'acknowledging' | 'renamed';

export const Job = protocol('job', { run: ask<JobKind>(), note: tell<string>() });
export const Feed = protocol('feed', {
  start: ask<JobKind>(),
  push: ask<number>(),
  cancel: ask(),
  acknowledge: ask(),
  ended: tell<RunEnded<void>>(),
  read: ask<void, { acknowledged: number; ends: string[] }>(),
});

/** About 37 such messages fill a run. */
const note = 'x'.repeat(4_000);

/** Starts the run with its own id, sends it messages and cancels it, all through the outbox. */
export const feed = durable(Feed, {
  state: () => ({ acknowledged: 0, ends: [] as string[] }),
  on: {
    start: (ctx, kind) => ctx.outbox(Job, ctx.entityId).start(kind, { onEnd: 'ended' }),
    push(ctx, count) {
      for (let at = 0; at < count; at += 1) ctx.outbox(Job, ctx.entityId).tell.note(note);
    },
    cancel: (ctx) => ctx.outbox(Job, ctx.entityId).cancel('stopped'),
    acknowledge: (ctx) => void (ctx.state.acknowledged += 1),
    ended: (ctx, { state }) => void ctx.state.ends.push(state),
    read: (ctx) => ctx.state,
  },
});

export const createJob = (isFixed: boolean) =>
  workflow(Job, async (run, kind) => {
    switch (kind) {
      case 'healthy':
        await run.step('work', () => {});
        await run.entities(Counter).get(run.id).ask.add();
        return;
      case 'waiting-undo':
        await run.step('work', () => {}, {
          undo: (_, { entities }) => entities(Archive).get(run.id).ask.take(),
        });
        throw run.cancel('declined');
      case 'stuck':
        return run.step('work', () => Promise.reject(new Error('The service is down.')));
      case 'renamed':
        await run.step(isFixed ? 'think' : 'work', () => {});
        await run.until('note');
        return;
      case 'acknowledging':
        for (;;) {
          await run.until('note');
          await run.entities(Feed).get(run.id).ask.acknowledge();
        }
    }
  });
