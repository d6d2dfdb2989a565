// A schedule is an id that starts a run at each occurrence of a cron expression. If it can't start a run, it
// becomes stuck. It then retries with a backoff, at each later occurrence, and on `retry()`. The later occurrences wait,
// and get their runs in order.

import { message } from '@actor/core';
import { hasEnded, type History } from '../history/history.ts';
import { truncate, toRunError } from '../history/values.ts';
import type { RunRef, ScheduleRequest } from '../handle/messages.ts';
import type { RunError, RunStatus } from '../contract/status.ts';
import { newToken } from '../handle/token.ts';
import { WorkflowError } from '../contract/workflow-error.ts';
import type { RunContext } from '../runs/journal.ts';
import { serializePayload, handleStatusRequest, idTakenError } from './requests.ts';
import type { Runner } from '../runs/runner.ts';

type StoredSchedule = NonNullable<History['schedule']>;

const activeStates = ['running', 'queued', 'waiting', 'sleeping'];
/** As for a reminder, the last of this many waiting occurrences stands for all the rest. */
const heldOccurrencesMax = 100;

export async function schedule(runner: Runner, request: ScheduleRequest): Promise<RunStatus> {
  const { cron, timezone, input, overlap } = request;
  const { journal, host } = runner;
  const { round } = journal.history;
  const before: StoredSchedule = journal.history.schedule ?? {
    token: newToken(host.node.runtime, 3),
    count: 0,
  };
  if (round !== undefined)
    throw idTakenError(runner, "is a run and can't become a schedule. Use a different id");
  const { subject: startedBy = before.startedBy, label = before.label } = request;
  if (before.startedBy !== undefined && before.startedBy !== startedBy)
    throw idTakenError(runner, "is another user's schedule. Use a different id");
  // Validate the input now, but store it untransformed, because each start applies the schema again.
  serializePayload(runner, 'run', input);
  const given = serializePayload(runner, 'run', input, true);
  const isBehind = isBehindSchedule(journal.history);
  // The previous release ends the state `stuck` without starting the occurrences that wait.
  const heldMs = hasEnded(journal.history.summary) ? undefined : before.heldMs;
  journal.applyChange({
    is: 'schedule',
    schedule: { ...before, heldMs, input: given, overlap, startedBy, label },
  });
  journal.queueReminderChange({
    name: 'schedule',
    time: { cron, timezone },
    message: message('workflow-tick'),
  });
  const step = `${cron}${timezone === undefined ? '' : ` ${timezone}`}`.slice(0, 200);
  runner.setSummary(isBehind ? { ...journal.history.summary, step } : { state: 'scheduled', step });
  if (isBehind || heldMs !== undefined) await startScheduledRuns(runner);
  return handleStatusRequest(runner);
}

/** Returns the time of the occurrence that is being handled, or else of the next one. */
export async function readOccurrenceMs(ctx: Pick<RunContext, 'reminders'>): Promise<number | undefined> {
  const dueMs = (await ctx.reminders()).find(({ name }) => name === 'schedule')?.dueMs;
  // Cron times are whole seconds. A reminder adds milliseconds to them after the clock was set back.
  return dueMs && dueMs - (dueMs % 1_000);
}

export async function readScheduleStatus(
  runner: Runner,
  ctx: Pick<RunContext, 'reminders'>,
): Promise<RunStatus> {
  const status = await handleStatusRequest(runner);
  const input = runner.host.node.values.read(runner.journal.history.schedule?.input);
  const dueMs = await readOccurrenceMs(ctx);
  return { ...status, ...(input !== undefined && { input }), ...(dueMs !== undefined && { dueMs }) };
}

/** Returns true if the id is a schedule that has failed to start a run. */
export const isBehindSchedule = ({ schedule: stored, summary }: History): boolean =>
  stored !== undefined && summary.state === 'stuck';

/** Returns true if the schedule might still send a start request with this deduplication key. */
export const mayStillStartRun = ({ schedule: stored }: History, key: string | undefined): boolean =>
  stored !== undefined &&
  key?.startsWith(`${stored.token}-`) === true &&
  Number(key.slice(stored.token.length + 1)) > stored.count;

/**
 * Starts a run for each occurrence that waits. If this is repeated after a failure, before the schedule has stored its new
 * count, it uses the same run ids, so no second run starts.
 * @param occurrenceMs - The occurrence that is due, unless a stuck schedule is only retrying.
 */
export async function startScheduledRuns(
  runner: Runner,
  { occurrenceMs, discardsFirst }: { occurrenceMs?: number | undefined; discardsFirst?: boolean } = {},
): Promise<void> {
  const { schedule: before, summary } = runner.journal.history;
  if (before === undefined || hasEnded(summary)) return;
  const { step, missedMs } = summary;
  const known = [missedMs, ...(before.heldMs ?? []), occurrenceMs].filter((ms) => ms !== undefined);
  // An earlier release may not have stored the time of the occurrence.
  const waiting = known.length === 0 ? [undefined] : [...new Set(known)];
  if (waiting.splice(heldOccurrencesMax + 1).length > 0)
    runner.log.warn(
      {},
      `${heldOccurrencesMax} occurrences of the schedule wait; this one is merged with the last`,
    );
  if (discardsFirst === true) waiting.shift();
  let [count, error]: [number, RunError | undefined] = [before.count, undefined];
  try {
    for (; waiting.length > 0; waiting.shift())
      if (before.overlap === 'skip' && (await isLastRunActive(runner, { ...before, count })))
        runner.log.info({}, 'the schedule skipped an occurrence because its previous run is still active');
      else count = await startRun(runner, before, count + 1, waiting[0]);
  } catch (cause) {
    error = toRunError(cause);
    // This rejects if the activation has ended. The next one then repeats the occurrence, so the schedule isn't stuck.
    await runner.flush();
    runner.log.warn({ err: cause }, 'the schedule failed to start its run and will retry later');
  }
  await runner.flush();
  const [first, ...later] = waiting;
  const heldMs = later.length === 0 ? undefined : later.filter((ms) => ms !== undefined);
  if (count !== before.count || heldMs?.join() !== before.heldMs?.join())
    runner.journal.applyChange({ is: 'schedule', schedule: { ...before, count, heldMs } });
  if (error === undefined) runner.setSummary({ state: 'scheduled', step });
  else if (summary.state !== 'stuck' || first !== missedMs)
    runner.setSummary({ state: 'stuck', step, error, missedMs: first });
  // Write from within the handler, so that the write also records that this occurrence of the reminder was
  // handled.
  await (error === undefined ? runner.write() : runner.flush());
}

const buildStartKey = ({ token }: StoredSchedule, count: number): string => `${token}-${count}`;

const getScheduledRunAskMethods = ({ host, id }: Runner, key: string): RunRef['ask'] =>
  host.node.getRunRef(host.workflow.protocol.name, `${truncate(id, 240)}/${key}`).ask;

async function isLastRunActive(runner: Runner, stored: StoredSchedule): Promise<boolean> {
  if (stored.count === 0) return false;
  const ask = getScheduledRunAskMethods(runner, buildStartKey(stored, stored.count));
  const { state } = await runner.host.node.send((options) => ask['workflow-status'](undefined, options));
  return activeStates.includes(state);
}

/** Resolves with `count`. */
async function startRun(
  runner: Runner,
  stored: StoredSchedule,
  count: number,
  scheduledMs: number | undefined,
): Promise<number> {
  const { node } = runner.host;
  const key = buildStartKey(stored, count);
  const ask = getScheduledRunAskMethods(runner, key);
  const request = {
    input: node.values.read(stored.input),
    key,
    holder: runner.id,
    scheduledMs,
    subject: stored.startedBy,
    label: stored.label,
  };
  try {
    await node.send((options) => ask['workflow-start'](request, options));
  } catch (error) {
    // Ignore WORKFLOW_ID_TAKEN. It means that an earlier attempt has already started this run, with the input
    // that the schedule had at that time.
    if (!(error instanceof WorkflowError) || error.code !== 'WORKFLOW_ID_TAKEN') throw error;
  }
  return count;
}
