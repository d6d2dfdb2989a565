// The workflow of `callEveryMatch`. A wave finds one page of entities by id, calls them, and starts over with the cursor.
//
// A run forgets its undos when it starts over. So a run that can be undone never does: it leaves the waves to children,
// which store their undos in an undo log, and its own undo starts a pass over that log. All are runs of one workflow.

import type { EntityFinder } from '@actor/cluster';
import { type AskSpec, isActorError, type Protocol } from '@actor/core';
import { FinalError, type Run, type WaitOptions } from '@actor/workflow';
import { type Fields, isRange, matches, type MatchMessages } from './match-check.ts';
import { type AddressedCall, splitIntoPages, type UndoLogMessages } from './undo-log.ts';

/** The progress and the result of a bulk call. */
export interface BulkProgress {
  /** The number of entities that matched at the start. */
  readonly total: number;
  /** The number of entities that have handled the ask. */
  readonly called: number;
  /** The number of entities that no longer matched when they were called. */
  readonly skipped: number;
  /** The number of entities that refused the ask. */
  readonly refused: number;
}

/** The options with which a run has started. A deploy doesn't change them, so that each replay takes the same steps. */
export interface Plan {
  readonly call: string;
  readonly undo?: string | undefined;
  readonly waveSize: number;
  readonly pauseMs: number;
  readonly refusalsMax: number;
  readonly keepMs: number;
}

export type Outcome = BulkProgress & { readonly after?: string | undefined; readonly undoId?: string };
type Request = { readonly where: Fields; readonly payload?: unknown };
type CallPass = Request & {
  readonly plan: Plan;
  readonly progress: Outcome;
  readonly wavesLeft: number;
  readonly undoId?: string;
};
type UndoPass = { readonly undoId: string; readonly progress: BulkProgress };
export type Input = Request | { readonly callPass: CallPass } | { readonly undoPass: UndoPass };
export type WaveMessages = { run: AskSpec<Input, Outcome> };
type WaveRun = Run<WaveMessages>;

export interface Parts {
  readonly plan: Plan;
  readonly finder: EntityFinder<Fields>;
  readonly Self: Protocol<WaveMessages>;
  readonly Target: Protocol<MatchMessages>;
  readonly UndoLog: Protocol<UndoLogMessages>;
  /** Starts or joins the undo pass of a run, and waits for it. */
  runUndoPass(runId: string, undoId: string, wait: WaitOptions): Promise<unknown>;
}

export const noProgress: BulkProgress = { total: 0, called: 0, skipped: 0, refused: 0 };
/** A query rejects while a deploy rebuilds its index. These retries take about 15 minutes. */
const queryRetry = { max: 20 };

export async function runWaves(run: WaveRun, input: Input, parts: Parts): Promise<Outcome> {
  if ('callPass' in input) return runCallPass(run, input.callPass, parts);
  if ('undoPass' in input) return runUndoPass(run, input.undoPass, parts);
  const { plan, total } = await run.step(
    'count',
    async ({ signal }) => {
      await findPage(parts, input.where, { limit: 1 }, signal);
      return { plan: parts.plan, total: await parts.finder.count({ where: input.where }, { signal }) };
    },
    // An invalid query cancels the run before it has called any entity.
    { retry: { ...queryRetry, when: (error) => !isActorError(error, 'ACTOR_CONFIG_INVALID') } },
  );
  const pass = { ...input, plan, progress: { ...noProgress, total }, wavesLeft: Infinity };
  return plan.undo === undefined ? runCallPass(run, pass, parts) : runUndoable(run, pass, parts);
}

async function runUndoable(run: WaveRun, pass: CallPass, parts: Parts): Promise<Outcome> {
  const undoId = await run.step('undo log', ({ key }) => key, {
    timeoutMs: Infinity,
    undo: (_, { key, signal }) => parts.runUndoPass(run.id, key, { signal }),
  });
  let { progress } = pass;
  for (let waves = 0; waves === 0 || progress.after !== undefined;) {
    showProgress(run, progress);
    // Each child takes a tenth of the waves so far, so that the history stays short and the progress current.
    const wavesLeft = Math.floor(waves / 10) + 1;
    progress = await run.child('waves', parts.Self, { callPass: { ...pass, progress, wavesLeft, undoId } });
    waves += wavesLeft;
  }
  showProgress(run, progress);
  // The log outlasts its run, so that `undo()` finds it for as long as it finds the run.
  if (pass.plan.keepMs !== Infinity)
    await run
      .entities(parts.UndoLog)
      .get(undoId)
      .ask.expire(pass.plan.keepMs + 86_400_000);
  return { ...progress, undoId };
}

async function runCallPass(run: WaveRun, pass: CallPass, parts: Parts): Promise<Outcome> {
  const {
    where,
    payload,
    plan,
    undoId,
    progress: { after, ...before },
  } = pass;
  showProgress(run, before);
  if (after !== undefined && plan.pauseMs > 0) await run.sleep('pause', plan.pauseMs);
  const { ids, next } = await run.step(
    'find',
    ({ signal }) => findPage(parts, where, { after, limit: plan.waveSize }, signal),
    { retry: queryRetry },
  );
  const calls = ids.map((id) => ({ id, ask: plan.call, undo: plan.undo, payload, where }));
  const { progress, undos, refusal } = await callWave(run, calls, before, parts);
  if (progress.refused > plan.refusalsMax)
    throw new FinalError(
      `${progress.refused} entities refused "${plan.call}", but refusalsMax is ${plan.refusalsMax}. ${refusal?.message}`,
      { cause: refusal },
    );
  if (undoId !== undefined)
    for (const page of splitIntoPages(undos))
      // Until the run starts over, each call has its own undo.
      await run
        .entities(parts.UndoLog)
        .get(undoId)
        .ask.push(page, {
          undo: async (_, { entities }) => void (await entities(parts.UndoLog).get(undoId).ask.pop()),
        });
  if (next === undefined) return progress;
  if (pass.wavesLeft === 1) return { ...progress, after: next };
  return run.again({
    callPass: { ...pass, progress: { ...progress, after: next }, wavesLeft: pass.wavesLeft - 1 },
  });
}

async function runUndoPass(
  run: WaveRun,
  { undoId, progress: before }: UndoPass,
  parts: Parts,
): Promise<Outcome> {
  showProgress(run, before);
  const calls = await run.entities(parts.UndoLog).get(undoId).ask.pop();
  if (calls === undefined) return before;
  const { progress } = await callWave(run, calls, { ...before, total: before.total + calls.length }, parts);
  return run.again({ undoPass: { undoId, progress } });
}

/** Pages by id, because a call may change any other field, which would move its entity to a later page. */
async function findPage(
  { finder }: Parts,
  where: Fields,
  page: { after?: string | undefined; limit: number },
  signal: AbortSignal,
) {
  const exact = Object.fromEntries(Object.entries(where).filter(([, condition]) => !isRange(condition)));
  const { items, next } = await finder.find({ where: exact, orderBy: 'id', ...page }, { signal });
  return { ids: items.filter((item) => matches(item, where)).map(({ id }) => id), next };
}

async function callWave(
  run: WaveRun,
  calls: readonly AddressedCall[],
  before: BulkProgress,
  { Target }: Parts,
) {
  const replies = await Promise.all(
    calls.map(({ id, ...call }) =>
      run
        .entities(Target)
        .get(id)
        .ask['call-if-match'](call, {
          undo:
            call.undo === undefined
              ? undefined
              : (reply, { entities }) =>
                  reply?.undo &&
                  entities(Target)
                    .get(id)
                    .ask['call-if-match'](reply.undo)
                    .then(
                      () => {},
                      (error) => void asRefusal(error),
                    ),
        })
        .then(
          (reply) => reply && { undos: reply.undo === undefined ? [] : [{ ...reply.undo, id }] },
          asRefusal,
        ),
    ),
  );
  const progress = { ...before };
  const undos: AddressedCall[] = [];
  let refusal: Error | undefined;
  for (const reply of replies) {
    if (reply === undefined) progress.skipped += 1;
    else if ('undos' in reply) {
      progress.called += 1;
      undos.push(...reply.undos);
    } else {
      progress.refused += 1;
      refusal ??= reply;
    }
  }
  showProgress(run, progress);
  return { progress, undos, refusal };
}

function asRefusal(error: unknown): Error {
  if (isActorError(error, 'ACTOR_REFUSED')) return error;
  throw error;
}

const showProgress = (run: WaveRun, { total, called, skipped, refused }: BulkProgress): void =>
  run.progress({ total, called, skipped, refused });
