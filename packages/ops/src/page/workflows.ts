// Summarizes workflow runs by state. Each run is an entity. This package doesn't depend on `@actor/workflow`,
// so it recognizes a workflow by the names of its messages. This module is pure.

import { compareBySeverity, limitFindings, type Finding } from './finding.ts';
import { numberColumn, type Panel, textColumn, sortBySeverity } from './panel.ts';
import { linkTo } from './route.ts';
import type { Snapshot } from './snapshot.ts';
import { sumOrZero } from './traffic.ts';
import { capitalize, formatCount, pluralize } from './format.ts';

/** The states that a workflow run or a schedule can have before it finishes. */
export const unfinishedStates = ['stuck', 'running', 'queued', 'waiting', 'sleeping', 'scheduled'] as const;

export const isWorkflow = ({
  messages,
}: {
  readonly messages: readonly { readonly name: string }[];
}): boolean => messages.some(({ name }) => name === 'workflow-status');

export function workflowPanel({ workflows = [] }: Snapshot): Panel {
  const unfinishedCount = sumOrZero(
    workflows.flatMap(({ runs }) =>
      unfinishedStates.map((state) => (state === 'scheduled' ? 0 : (runs[state] ?? 0))),
    ),
  );
  const isCounted = workflows.every(({ runs }) =>
    unfinishedStates.every((state) => runs[state] !== undefined),
  );
  const total = isCounted ? pluralize(unfinishedCount, 'unfinished run') : 'Some runs are not counted';
  return {
    id: 'workflows',
    title: 'Workflows',
    summary: workflows.length === 0 ? 'No node hosts workflows' : total,
    columns: [textColumn('Workflow'), ...unfinishedStates.map((state) => numberColumn(capitalize(state)))],
    rows: sortBySeverity(
      workflows.map(({ kind, runs }) => ({
        level: (runs['stuck'] ?? 0) > 0 ? 'warning' : undefined,
        cells: [
          kind,
          ...unfinishedStates.map((state) => (runs[state] === undefined ? '–' : formatCount(runs[state]))),
        ],
      })),
    ),
  };
}

export function workflowFindings({ workflows = [], hasUncheckedTypes }: Snapshot): readonly Finding[] {
  const unknown = { level: 'note', panel: 'workflows', isInconclusive: true } as const;
  const findings = workflows.flatMap(({ kind, runs: { stuck } }): Finding | readonly [] => {
    // An unknown count has the key of a known one, so that stuck runs are not reported as resolved when counting fails.
    const key = `stuck:${kind}`;
    const more = { href: linkTo({ view: 'workflows', kind, state: 'stuck' }), title: 'Stuck runs' };
    if (stuck === 0) return [];
    if (stuck === undefined)
      return { ...unknown, key, more, text: `The number of stuck runs of ${kind} is unknown` };
    const text = `${pluralize(stuck, 'run')} of ${kind} ${stuck === 1 ? 'is' : 'are'} stuck`;
    const advice = 'A stuck run makes no progress until you retry or cancel it.';
    return { key, more, level: 'warning', panel: 'workflows', text, advice };
  });
  if (findings.length === 0 && hasUncheckedTypes === true)
    return [{ ...unknown, key: 'uncounted:runs', text: 'Workflow runs have not been counted yet' }];
  const predicate = findings.some(({ level }) => level === 'note')
    ? 'may have stuck runs'
    : 'have stuck runs';
  return limitFindings(findings.sort(compareBySeverity), 'workflow', predicate);
}

/** Names the state in a run's status. A cancelled run keeps running, or gets stuck, while it undoes its steps. */
export function describeRunState(status: unknown): string {
  const { state, cancelled } = Object(status) as { readonly state: string; readonly cancelled?: unknown };
  if (cancelled === undefined || state === 'cancelled') return state;
  return state === 'stuck' ? 'stuck in undo' : 'being cancelled';
}

export function describeRunStatus(status: unknown): string {
  const state = describeRunState(status);
  return state === 'new' ? 'does not exist' : `is ${state}`;
}
