// Describes a run and the failures of its code to the observer of a rehearsal.

import type { Logger } from '@actor/core';
import { type ObservedRun, workObservers } from '@actor/core/internal';
import type { RunError } from '../contract/status.ts';
import { deadlineCode } from '../history/deadline.ts';
import { childOutcomeMessageName, hasEnded, type History } from '../history/history.ts';
import { toRunError } from '../history/values.ts';
import type { WorkflowHost } from './workflow-node.ts';

export interface HostedRun {
  readonly id: string;
  readonly host: WorkflowHost;
}

const codeOf = ({ code, name }: RunError): string => String(code ?? name);

export function toObservedRun({ host, id }: HostedRun, history: Readonly<History>): ObservedRun {
  const { summary, first, round, parent, seats, inbox } = history;
  const { state, step, limit, error } = summary;
  const isUnknown = (name: string): boolean =>
    name !== childOutcomeMessageName && !host.workflow.protocol.methods.has(name);
  return {
    type: host.workflow.protocol.name,
    id,
    token: (first ?? round)?.token,
    count: seats === undefined ? 1 : hasEnded(summary) ? 0 : seats.filter((seat) => seat === null).length,
    state,
    step,
    limit,
    error: error && { code: codeOf(error), message: error.message },
    parent: parent && `${parent.workflow}/${parent.id}`,
    unknownMessages: hasEnded(summary) ? [] : inbox.map(({ name }) => name).filter(isUnknown),
    cancellation: describeCancellation(host, history),
  };
}

function describeCancellation(
  { node }: WorkflowHost,
  { cancellation, entries, round }: Readonly<History>,
): ObservedRun['cancellation'] {
  if (cancellation === undefined || round === undefined) return undefined;
  const { why, step, failure, after } = cancellation;
  const code = failure === undefined ? undefined : codeOf(toRunError(node.values.readError(failure)));
  const last = entries[after - 1];
  const hasTimedOut = last?.kind === 'until' && last.is === 'done' && last.message === undefined;
  return { why, step, code, isOverdue: hasTimedOut || code === deadlineCode };
}

/** Reports the current state of a run. */
export function reportRun(run: HostedRun, history: Readonly<History>): void {
  workObservers.get(run.host.node.runtime)?.onRun(toObservedRun(run, history));
}

/** Reports a run that has finished inside its batch. */
export function reportDoneInBatch({ host, id }: HostedRun): void {
  const type = host.workflow.protocol.name;
  workObservers.get(host.node.runtime)?.onRun({ type, id, token: undefined, count: 1, state: 'done' });
}

/** Logs a failure of the application's code as a warning, and reports it. */
export function logFailure(
  { id, host, log }: HostedRun & { readonly log: Logger },
  fields: { readonly err: unknown; readonly step?: string; readonly [name: string]: unknown },
  text: string,
): void {
  const { err: error, step } = fields;
  workObservers.get(host.node.runtime)?.onFailure({ type: host.workflow.protocol.name, id, step, error });
  log.warn(fields, text);
}
