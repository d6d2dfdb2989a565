// Renders a list of workflow runs as a table, or as rows for JSON output.

import { type Panel, textColumn } from '../page/panel.ts';
import type { ListedRun } from '../page/run-list.ts';
import type { Shell } from './shell.ts';
import { formatPanelLines, plainOutputFormat, sanitizeText } from './text.ts';

const columns = ['workflow', 'id', 'state', 'user', 'label', 'since', 'step', 'error'] as const;
/** The columns that are shown only if a run has a value for them. */
const optionalColumns = new Set(['state', 'user', 'label']);
export type RunRow = Readonly<Partial<Record<(typeof columns)[number], unknown>>>;

export const toRow = (workflow: string, { id, fields }: ListedRun): RunRow => ({
  workflow,
  id,
  user: fields['startedBy'] ?? undefined,
  label: fields['label'] ?? undefined,
  since: (fields['since'] as { $date?: string } | undefined)?.$date,
  step: fields['step'],
  error: fields['error'],
});

export function runsPanel(title: string, summary: string, rows: readonly RunRow[]): Panel {
  const shown = columns.filter(
    (name) => !optionalColumns.has(name) || rows.some((row) => row[name] !== undefined),
  );
  return {
    id: 'workflows',
    title,
    summary,
    columns: shown.map((name) => textColumn(name)),
    rows: rows.map((row) => ({ cells: shown.map((name) => sanitizeText(row[name]) || '–') })),
  };
}

export const formatPanel = (panel: Panel, shell: Shell): string =>
  formatPanelLines(panel, shell.screen ?? plainOutputFormat).join('\n');
