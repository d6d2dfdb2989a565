// The entity of a run. Its state is the history, and its handlers only pass requests on: the function runs beside them. It understands
// `run` and the tells of the workflow's protocol as they are, so any ref or gateway can send those.

import {
  type Actor,
  actor,
  ActorError,
  type HandlerContext,
  type Handlers,
  type Messages,
  protocol,
  resume,
} from '@actor/core';
import { Batch } from './batches/batch.ts';
import { type Awaiting, meet } from './batches/outsiders.ts';
import * as batches from './batches/requests.ts';
import { apply, type Change, emptyHistory, type History } from './history/history.ts';
import { asRefusal, resultOf, runMessages, type RunMessages, type StartRequest } from './messages.ts';
import * as requests from './runs/requests.ts';
import { Runner } from './runs/runner.ts';
import type { Host } from './runs/site.ts';

/** What one life of the entity has beside its state. */
export interface Life extends Awaiting {
  runner?: Runner;
  /** Where the entity is one. */
  batch?: Batch;
}

type Context = HandlerContext<Messages, History, Life>;
type Request<P> = (runner: Runner, payload: P, ctx: Context) => unknown;

const own: {
  readonly [K in keyof RunMessages]: Request<Parameters<Handlers<RunMessages, History, Life>[K]>[1]>;
} = {
  'workflow-start': (runner, request) => requests.start(runner, request),
  'workflow-status': (runner) => (runner.stall.isOn ? runner.status() : requests.status(runner)),
  'workflow-result': requests.outcome,
  'workflow-history': requests.history,
  'workflow-send': requests.send,
  'workflow-retry': requests.retry,
  'workflow-cancel': requests.cancel,
  'workflow-schedule': requests.schedule,
  async 'workflow-turn'(runner, { limit, turn }) {
    runner.invite(turn);
    await runner.kept();
    return runner.host.site.places.holder(limit, turn);
  },
  'workflow-batch'(runner, request, ctx) {
    const start = batches.start(runner, request);
    if (start !== undefined) ctx.args.batch = new Batch(runner, ctx, start);
    return runner.kept();
  },
  'workflow-seat': (runner, request, ctx) => batches.seat(runner, ctx.args.batch, request),
  'workflow-adopt': (runner, request, ctx) => {
    // What has waited for the run goes before what has come since.
    ctx.unstashAll();
    return batches.adopt(runner, request, ctx.args.cancellation);
  },
  'workflow-has-page': (runner, id) =>
    runner.kept().then(() => runner.journal.kept.pages?.includes(id) === true),
  'workflow-wake'(runner, wakeMs) {
    runner.wake(wakeMs);
    return runner.kept();
  },
  'workflow-tick': requests.tick,
};

async function run(runner: Runner, input: unknown): Promise<unknown> {
  const status = await requests.start(runner, { input, waits: true }, true);
  return status === requests.later
    ? status
    : resultOf(`${runner.host.workflow.protocol.name} "${runner.id}"`, status);
}

/** Entities send these to each other. */
const inner = ['batch', 'seat', 'adopt', 'turn', 'has-page', 'wake', 'tick'].map(
  (name) => `workflow-${name}`,
);

function withBatches(name: string, request: Request<never>): Request<never> {
  if (inner.includes(name)) return request;
  return (runner, payload, ctx) => {
    if (runner.journal.history.round !== undefined) return request(runner, payload, ctx);
    return meet(runner, ctx, { name, payload, handle: () => request(runner, payload, ctx) });
  };
}

export function runActor(host: Host, stopTimeoutMs: number): Actor<Messages, History, Life> {
  const { name: kind, messages } = host.workflow.protocol;
  const tells = Object.entries(messages).filter(([, spec]) => spec.kind === 'tell');
  const told =
    (name: string): Request<unknown> =>
    (runner, payload) =>
      requests.send(runner, { name, payload }).catch((error: unknown) => {
        runner.log.warn({ err: error, message: name }, 'a message for a run is not kept');
        throw error;
      });
  const all = { ...own, run, ...Object.fromEntries(tells.map(([name]) => [name, told(name)])) };
  const handler = (name: string, request: Request<never>) => async (ctx: Context, payload: unknown) => {
    const runner = ctx.args.runner as Runner;
    runner.isWatched ||=
      name === 'workflow-start' ? (payload as StartRequest).waits === true : !inner.includes(name);
    try {
      const result = request(runner, payload as never, ctx);
      const answer = await (result instanceof Promise ? runner.stall.guard(result) : result);
      return answer === requests.later ? ctx.stash() : answer;
    } catch (error) {
      throw asRefusal(kind, error);
    }
  };
  const understood: Messages = { run: messages.run, ...Object.fromEntries(tells), ...runMessages };
  return actor(protocol(kind, understood), {
    state: (_: Life) => emptyHistory(),
    apply(history, changes: readonly Change[]) {
      for (const change of changes) apply(history, change);
    },
    on: Object.fromEntries(
      Object.entries(all).map(([name, request]) => [name, handler(name, withBatches(name, request))]),
    ) as never,
    supervise: resume(),
    stopTimeoutMs,
    onStart(ctx) {
      const { batch } = ctx.state;
      const runner = (ctx.args.runner = new Runner(ctx, host));
      if (batch !== undefined) ctx.args.batch = new Batch(runner, ctx, batch);
    },
    onStop: (ctx) => ctx.args.runner?.end(ended),
  });
}

const ended = new ActorError('ACTOR_TERMINATED', 'The run goes on elsewhere.', { outcome: 'unknown' });
