// What a run does with each message from outside. A request that comes again has no second effect, and none is answered before what it
// has changed is kept.

import { ActorError, message } from '@actor/core';
import { childEnd, hasEnded, receiptOf } from '../history/history.ts';
import { runHistoryOf } from '../history/run-history.ts';
import { beginningOf, bytesOf, type Kept } from '../history/values.ts';
import {
  type Beginning,
  type CancelRequest,
  checkedPayload,
  type ScheduleRequest,
  type SendRequest,
  type StartRequest,
} from '../messages.ts';
import { repeat } from '../repeat.ts';
import type { RunHistory, RunStatus } from '../status.ts';
import { newToken } from '../token.ts';
import { WorkflowError } from '../workflow-error.ts';
import { refusePolling } from './polling.ts';
import type { Runner } from './runner.ts';
import { sendMs } from './site.ts';

/** The answer is not there yet: the request is put aside until a write keeps one. */
export const later: unique symbol = Symbol('later');
export type Later = typeof later;

const inboxMax = 1_000;
const inboxMaxBytes = 150_000;

const nameOf = ({ host, id }: Runner): string => `${host.workflow.protocol.name} "${id}"`;

/** @throws ACTOR_PAYLOAD_INVALID, WORKFLOW_TOO_LARGE */
function keptPayload({ host }: Runner, name: string, payload: unknown, isChecked = false): Kept {
  const value = isChecked
    ? payload
    : checkedPayload(host.workflow.protocol, name, payload, `The payload of "${name}"`);
  return host.site.values.write(value, name === 'run' ? 'The input' : `The payload of "${name}"`);
}

export const beganMsOf = ({ nowMs }: Runner, { afterMs = 0, atMs = nowMs + afterMs }: Beginning): number =>
  Math.max(nowMs, Math.ceil(atMs));

export async function status(runner: Runner): Promise<RunStatus> {
  await runner.kept();
  return runner.status();
}

export function outcome(runner: Runner): RunStatus | Later {
  const { summary } = runner.journal.kept;
  if (summary.state === 'scheduled') throw taken(runner, 'is a schedule, whose runs have ids of their own');
  return summary.state === 'stuck' || hasEnded(summary) ? runner.status() : later;
}

export function start(
  runner: Runner,
  request: StartRequest,
  isChecked = false,
): Promise<RunStatus | Later> | RunStatus | Later {
  const { parent, waits = false } = request;
  const { history, kept } = runner.journal;
  const input = keptPayload(runner, 'run', request.input, isChecked);
  const first = history.first ?? history.round;
  if (history.schedule !== undefined) throw taken(runner, 'is a schedule');
  if (first === undefined && parent !== undefined && isCalledOff(runner, parent.key))
    throw new WorkflowError('WORKFLOW_CANCELLED', `${nameOf(runner)} was cancelled before its start.`);
  if (first === undefined) runner.beginRound(input, beganMsOf(runner, request), { parent });
  else if (parent !== undefined && parent.key !== history.parent?.key)
    throw taken(runner, 'was started by somebody else');
  else if (!runner.host.site.values.areSame(input, first.input))
    throw taken(runner, 'was started with another input');
  const answer = (): RunStatus | Later => (waits ? outcome(runner) : runner.status());
  return kept.summary.state === 'new' ? runner.kept().then(answer) : answer();
}

/** Without a key, the message is an ordinary tell, whose payload its schema has seen. */
export async function send(
  runner: Runner,
  request: Omit<SendRequest, 'key'> & { readonly key?: string },
): Promise<unknown> {
  const { site, workflow } = runner.host;
  const { history } = runner.journal;
  const { name, key = site.token(), payload } = request;
  const kind = workflow.protocol.methods.get(name)?.kind;
  if (name === 'run' || (kind === undefined && name !== childEnd))
    throw new ActorError('ACTOR_UNKNOWN_MESSAGE', `${nameOf(runner)} takes no message "${name}".`);
  const isOver = hasEnded(history.summary) || history.schedule !== undefined;
  const isUnwanted = name === childEnd && (isOver || !key.startsWith(`${history.round?.token}-`));
  // An end that is not kept may not be one.
  if (isOver || isUnwanted) await runner.kept();
  if (isUnwanted) return undefined;
  const receipt = receiptOf(history, name, key);
  if (isOver && (receipt === undefined || (kind === 'ask' && receipt.answer === undefined)))
    throw new WorkflowError(
      'WORKFLOW_ENDED',
      `${nameOf(runner)} is ${history.summary.state}, and ${kind === 'ask' ? 'answers' : 'takes'} "${name}" no more.`,
    );
  if (receipt === undefined && !history.inbox.some((one) => one.key === key && one.name === name)) {
    if (kind === 'ask') refusePolling(history, runner.host.bounds, name);
    const isKeyed = request.key !== undefined;
    const value =
      name === childEnd
        ? site.values.write(payload, 'The end of a child', inboxMaxBytes)
        : keptPayload(runner, name, payload, !isKeyed);
    const bytes = history.inbox.reduce(
      (sum, one) => sum + bytesOf(one.value) + one.key.length,
      bytesOf(value),
    );
    // The function may wait for this message before it takes the others.
    const isFirst = !history.inbox.some((one) => one.name === name);
    if (!isFirst && (history.inbox.length >= inboxMax || bytes > inboxMaxBytes))
      throw new ActorError(
        'ACTOR_MAILBOX_FULL',
        `${nameOf(runner)} has too many messages that it has not taken.`,
      );
    runner.take({ is: 'message', message: { name, key, value, atMs: runner.nowMs }, isKeyed });
  }
  await runner.kept();
  if (kind !== 'ask') return undefined;
  const answer = receiptOf(history, name, key)?.answer;
  if (answer === undefined) return hasEnded(history.summary) ? send(runner, request) : later;
  await runner.kept();
  return site.values.read(answer.value);
}

export function retry(runner: Runner): Promise<RunStatus> {
  if (runner.journal.history.summary.state === 'stuck') runner.retry();
  return status(runner);
}

export async function cancel(runner: Runner, request: CancelRequest = {}): Promise<RunStatus> {
  const { why = 'no reason was given', undo = true, parentKey } = request;
  const { journal } = runner;
  const { summary, parent } = journal.history;
  if (parentKey !== undefined && parentKey !== parent?.key) {
    if (summary.state === 'new') await callOff(runner, parentKey);
    return { state: 'new', sinceMs: 0 };
  }
  if (summary.state === 'scheduled') journal.remind({ name: 'schedule', time: null });
  if (summary.state !== 'new' && !hasEnded(summary))
    runner.cancel(why.slice(0, 1_000), undo, request.defersUndo === true);
  return status(runner);
}

/** The start of a child may still be on its way. So its end is kept as a message, which goes with time, or when another run takes the id. */
function callOff(runner: Runner, key: string): Promise<void> {
  const end = { name: childEnd, key, atMs: runner.nowMs };
  if (!isCalledOff(runner, key) && runner.journal.history.inbox.length < inboxMax)
    runner.take({ is: 'message', message: end, isKeyed: false });
  return runner.kept();
}

const isCalledOff = ({ journal }: Runner, key: string): boolean =>
  journal.history.inbox.some((one) => one.name === childEnd && one.key === key);

export async function history(runner: Runner): Promise<RunHistory> {
  if (!runner.pages.isLoaded) await runner.pages.load();
  const told = runHistoryOf(runner.id, runner.journal.history);
  await runner.kept();
  return told;
}

export function schedule(runner: Runner, { cron, timezone, input }: ScheduleRequest): Promise<RunStatus> {
  const { journal, host } = runner;
  const { round, schedule: before = { token: newToken(host.site.runtime, 3), count: 0 } } = journal.history;
  if (round !== undefined) throw taken(runner, 'is a run');
  // Each start shows the input to its schema, so it is kept as it was given.
  keptPayload(runner, 'run', input);
  journal.change({ is: 'schedule', schedule: { ...before, input: keptPayload(runner, 'run', input, true) } });
  journal.remind({ name: 'schedule', time: { cron, timezone }, message: message('workflow-tick') });
  runner.summarize({
    state: 'scheduled',
    step: `${cron}${timezone === undefined ? '' : ` ${timezone}`}`.slice(0, 200),
  });
  return status(runner);
}

/** A tick that comes again before it is counted starts the same run. */
export async function tick(runner: Runner): Promise<void> {
  const { site, workflow } = runner.host;
  const { schedule: before, summary } = runner.journal.history;
  if (before === undefined || summary.state !== 'scheduled') return;
  const count = before.count + 1;
  const { ask } = site.ref(workflow.protocol.name, `${beginningOf(runner.id, 240)}/${before.token}-${count}`);
  const request = { input: site.values.read(before.input) };
  try {
    await repeat(site.runtime, { timeoutMs: sendMs }, (terms) => ask['workflow-start'](request, terms));
  } catch (error) {
    // It has started, and the input of the schedule has changed since.
    if (!(error instanceof WorkflowError) || error.code !== 'WORKFLOW_ID_TAKEN') throw error;
  }
  await runner.kept();
  runner.journal.change({ is: 'schedule', schedule: { ...before, count } });
  // By the handler itself, so that the write keeps which time it has handled.
  await runner.write();
}

export const taken = (runner: Runner, why: string): WorkflowError =>
  new WorkflowError('WORKFLOW_ID_TAKEN', `${nameOf(runner)} ${why}.`);
