// The entity behind `oneAtATime` and `debounce`. It stores the inputs of one key, and starts a run only when
// the previous one has ended. In a debounce, a new input overwrites the one that waits, and is due after a
// delay.
//
// An input is retained until its run has ended. If the run can't start, no handler fails, and the start is
// repeated every minute, so a deploy of a fix is enough to continue.

import { durable, type Entity } from '@actor/core';
import type { Stamp } from './input-order.ts';
import { type QueueMessages, queueProtocol, stampHeader, subjectHeader } from './queue-protocol.ts';
import {
  add,
  addFromOutbox,
  advance,
  type Args,
  cancel,
  checkStarted,
  countInputs,
  deleteCleared,
  erase,
  failedInputOf,
  holdersOf,
  isRunning,
  list,
  type QueueSettings,
  recordStartError,
  release,
  requireRoom,
  resolveFailed,
  setTimers,
  start,
  type State,
  statusOf,
} from './queue-state.ts';

export function queueEntity(
  name: string,
  { version, migrate }: QueueSettings,
): Entity<QueueMessages, State, Args> {
  const Queue = queueProtocol(name, { version, migrate });
  return durable(Queue, {
    state: (_: Args): State => ({ waiting: 0, last: 0, cursor: 0 }),
    views: { status: ({ state }) => statusOf(state) },
    async onStart(ctx) {
      // A stored queue may lack its reminder while a run is open.
      if (isRunning(ctx.state) && !(await ctx.reminders()).some((one) => one.name === 'retry'))
        setTimers(ctx);
      ctx.args.checks.watch(ctx, holdersOf(ctx));
    },
    on: {
      add(ctx, input) {
        requireRoom(ctx, input.subject !== undefined);
        if (input.subject !== undefined)
          return addFromOutbox(ctx, { ...input, subject: input.subject || undefined }, Queue);
        // A handle of the previous release states the subject in the header of that name.
        const subject = (ctx.headers?.[subjectHeader] ?? ctx.headers?.['subject']) || undefined;
        return add(
          ctx,
          { ...input, subject },
          JSON.parse(ctx.headers?.[stampHeader] ?? '{}') as Partial<Stamp>,
          Queue,
        );
      },
      submit(ctx, value) {
        requireRoom(ctx);
        addFromOutbox(ctx, { value, version, subject: ctx.statedSubject }, Queue);
      },
      list,
      cancel,
      erase: async (ctx, { owner, after }) => erase(ctx, owner, after),
      count: async (ctx, { owner, after }) => countInputs(ctx, owner, after),
      failed: failedInputOf,
      resolveFailed,
      async clear(ctx) {
        Object.assign(ctx.state, { waiting: 0, cursor: ctx.state.last });
        // An order that was too high, or has started over, would keep discarding the key's inputs.
        if (ctx.state.newest) ctx.state.newest = { ...ctx.copy(ctx.state.newest), order: undefined };
        await deleteCleared(ctx);
        await advance(ctx);
      },
      deleteCleared,
      async wake(ctx, firings) {
        const { current } = ctx.state;
        // The reminder starts afresh, so that it doesn't catch up after a failure.
        ctx.forget('retry');
        ctx.args.checks.watch(ctx, holdersOf(ctx));
        if (current?.startError !== undefined) start(ctx, current.job);
        await advance(ctx, firings);
      },
      poll: (ctx) => ctx.args.checks.poll(ctx, holdersOf(ctx)),
      // The notice only brings the next check forward. The id may have a newer run by now.
      ended: async (ctx, { id }) => checkStarted(ctx, id),
      async checked(ctx, { runId, hasEnded, unreachable }) {
        if (hasEnded === true) await release(ctx, runId);
        else if (ctx.state.current?.job.runId === runId) ctx.state.current.unreachable = unreachable;
      },
      forceRelease: release,
      async notStarted(ctx, { to, failure }) {
        const { current } = ctx.state;
        if (current?.job.runId !== to) return;
        // A restored queue has inputs whose runs have started since.
        if (failure.reason === 'failed' && failure.code === 'WORKFLOW_ID_TAKEN') return checkStarted(ctx, to);
        if (current.isCancelled === true) ctx.state.current = undefined;
        else recordStartError(ctx, current.job, failure.message);
        await advance(ctx);
      },
    },
  });
}
