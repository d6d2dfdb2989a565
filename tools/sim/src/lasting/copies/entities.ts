// The application of `pnpm sim lasting --copies`. Each call leaves four traces in one write: its number in the state, a
// reminder, an outbox message, and sometimes the start of a workflow run.
import { ask, durable, message, protocol, type RunEnded, tell, view } from '@actor/core';
import { workflow } from '@actor/workflow';

export interface Traces {
  calls: number[];
  reminded: number[];
  received: number[];
  endedRuns: number[];
}

export const Journal = protocol('journal', {
  /** Replies with the position of the call in the list. */
  add: ask<number, number>(),
  read: ask<void, Traces>(),
  calls: view<void, number[]>(),
  remind: tell<number>(),
  receive: tell<number>(),
  ended: tell<RunEnded<number>>(),
});
export const Bystander = protocol('bystander', { add: ask<number, number>() });
const Job = protocol('job', { run: ask<number, number>() });

export const journalIds = Array.from({ length: 12 }, (_, at) => String(at));
export const receiverOf = (id: string): string => String((Number(id) + 1) % journalIds.length);
export const startsRun = (call: number): boolean => call % 5 === 0;

export const journal = durable(Journal, {
  state: (): Traces => ({ calls: [], reminded: [], received: [], endedRuns: [] }),
  views: { calls: ({ state }) => state.calls },
  on: {
    add(ctx, call) {
      ctx.remind(`call-${call}`, { afterMs: 500 * (call % 8) }, message('remind', call));
      ctx.outbox(Journal, receiverOf(ctx.entityId)).tell.receive(call);
      if (startsRun(call)) ctx.outbox(Job, `call-${call}`).start(call, { onEnd: 'ended' });
      return ctx.state.calls.push(call) - 1;
    },
    read: (ctx) => ctx.state,
    remind: (ctx, call) => void ctx.state.reminded.push(call),
    receive: (ctx, call) => void ctx.state.received.push(call),
    ended: (ctx, end) => void ctx.state.endedRuns.push(end.state === 'done' ? end.result : -1),
  },
});

/** It has a store of its own, which never fails. */
export const bystander = durable(Bystander, {
  state: () => ({ count: 0 }),
  on: { add: (ctx) => (ctx.state.count += 1) },
});

export const job = workflow(Job, async (run, call) => {
  await run.step('first', () => {});
  await run.sleep('pause', 2_000);
  return run.step('second', () => call);
});
