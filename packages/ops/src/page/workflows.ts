// Summarizes workflow runs by state. Each run is an entity. This package doesn't depend on `@actor/workflow`,
// so it recognizes a workflow by the names of its messages. This module is pure.

import { limitFindings, type Finding } from './finding.ts';
import { numberColumn, type Panel, textColumn, sortBySeverity } from './panel.ts';
import { linkTo } from './route.ts';
import type { Snapshot } from './snapshot.ts';
import { sumOrZero } from './traffic.ts';
import { formatCount, pluralize } from './format.ts';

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
  return {
    id: 'workflows',
    title: 'Workflows',
    summary:
      workflows.length === 0 ? 'No node hosts workflows' : pluralize(unfinishedCount, 'unfinished run'),
    columns: [
      textColumn('Workflow'),
      ...unfinishedStates.map((state) => numberColumn(`${state[0]?.toUpperCase()}${state.slice(1)}`)),
    ],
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

export function workflowFindings({ workflows = [] }: Snapshot): readonly Finding[] {
  const findings = workflows.flatMap(({ kind, runs: { stuck = 0 } }): Finding[] =>
    stuck === 0
      ? []
      : [
          {
            key: `stuck:${kind}`,
            level: 'warning',
            panel: 'workflows',
            text: `${pluralize(stuck, 'run')} of ${kind} ${stuck === 1 ? 'is' : 'are'} stuck`,
            advice: 'A stuck run makes no progress until you retry or cancel it.',
            more: { href: linkTo({ view: 'workflows', kind }), title: 'Stuck runs' },
          },
        ],
  );
  return limitFindings(findings, 'workflow', 'have stuck runs');
}

/**
 * Describes the status that a run returns after a retry or a cancellation. A cancelled run keeps running
 * while it undoes its steps.
 */
export function describeRunStatus(answer: unknown): string {
  const { state, cancelled } = Object(answer) as { readonly state?: string; readonly cancelled?: string };
  if (state === 'new') return 'does not exist';
  return cancelled !== undefined && state !== 'cancelled' && state !== 'stuck'
    ? 'is being cancelled'
    : `is ${state}`;
}
