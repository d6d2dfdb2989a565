// Requests from outside for an id that `startAll` has given away. A run that is still in its batch is looked at there. For anything else it
// is handed over, and the request waits for that.

import { hasEnded } from '../history/history.ts';
import { type CancelRequest, fromAnswer, type SeatRequest } from '../messages.ts';
import { mayPass } from '../repeat.ts';
import type { RunContext } from '../runs/journal.ts';
import { later, type Later, taken } from '../runs/requests.ts';
import type { Runner } from '../runs/runner.ts';
import type { RunStatus } from '../status.ts';
import { isBatchId, type Seat, seatOf } from './ids.ts';

export interface Outsider {
  readonly name: string;
  readonly payload: unknown;
  /** As for any other run. */
  readonly handle: () => unknown;
}

/** The entity of a run that is still in its batch. */
export interface Awaiting {
  cancellation?: CancelRequest | undefined;
  /** The requests that wait will be shown to the batch again. */
  asksAgain?: boolean;
}

type Context = RunContext & { readonly args: Awaiting };

const seatMs = 5_000;
const askAgainMs = 2_000;
const ofBatches = ['workflow-status', 'workflow-history', 'workflow-cancel'];
const starts = ['run', 'workflow-start', 'workflow-replace', 'workflow-schedule'];

/** For an entity that has no round. */
export function meet(runner: Runner, ctx: Context, outsider: Outsider): unknown {
  const seat = seatOf(runner.id);
  if (seat !== undefined) return orLater(ctx, meetSeated(runner, ctx.args, seat, outsider));
  if (isBatchId(runner.id) && !ofBatches.includes(outsider.name))
    throw taken(runner, 'is a batch, whose runs have ids of their own');
  return outsider.handle();
}

/** A batch that was away, or had not started, or has moved since, doesn't know that a request waits. */
async function orLater(ctx: Context, meeting: Promise<unknown>): Promise<unknown> {
  const answer = await meeting;
  return answer === later ? recheck(ctx) : answer;
}

/** Returns `later`, and makes sure that the stashed requests are handled again soon. */
export function recheck(ctx: Context): Later {
  if (ctx.args.asksAgain === true) return later;
  ctx.args.asksAgain = true;
  ctx.after(askAgainMs, () => {
    ctx.args.asksAgain = false;
    ctx.unstashAll();
  });
  return later;
}

async function meetSeated(
  runner: Runner,
  entity: Awaiting,
  { batch, at }: Seat,
  { name, payload, handle }: Outsider,
): Promise<unknown> {
  const { site, workflow } = runner.host;
  const { ask } = site.ref(workflow.protocol.name, batch);
  const askBatch = (wish: Omit<SeatRequest, 'at'>): Promise<RunStatus | undefined> =>
    ask['workflow-seat']({ at, ...wish }, { timeoutMs: seatMs });
  if (name === 'workflow-status' || name === 'workflow-result') {
    const status = await askBatch({});
    if (status === undefined) return handle();
    if (name === 'workflow-status' || hasEnded(status)) return status;
  }
  const request = name === 'workflow-cancel' ? ((payload ?? {}) as CancelRequest) : undefined;
  // No run of a batch is a child.
  const cancellation = request?.parentKey === undefined ? request : undefined;
  try {
    if ((await askBatch({ leaves: true, cancels: cancellation && (cancellation.why ?? '') })) !== undefined) {
      entity.cancellation ??= cancellation;
      return later;
    }
  } catch (error) {
    // Nobody sends a tell again.
    if (workflow.protocol.methods.get(name)?.kind === 'tell' && mayPass(fromAnswer(error))) return later;
    throw error;
  }
  if (starts.includes(name)) throw taken(runner, 'is an id that only startAll gives away');
  return handle();
}
