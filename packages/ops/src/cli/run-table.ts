// Renders a list of workflow runs as a table, or as rows for JSON output.

import { type Panel, textColumn } from '../page/panel.ts';
import type { ListedRun } from '../page/run-list.ts';
import type { Shell } from './shell.ts';
import { formatPanelLines, plainOutputFormat, sanitizeText } from './text.ts';

const columns = ['workflow', 'id', 'since', 'step', 'error'] as const;
export type RunRow = Readonly<Record<(typeof columns)[number], unknown>>;

export const toRow = (workflow: string, { id, fields }: ListedRun): RunRow => ({
  workflow,
  id,
  since: (fields['since'] as { $date?: string } | undefined)?.$date,
  step: fields['step'],
  error: fields['error'],
});

export const runsPanel = (title: string, summary: string, rows: readonly RunRow[]): Panel => ({
  id: 'workflows',
  title,
  summary,
  columns: columns.map((name) => textColumn(name)),
  rows: rows.map((row) => ({ cells: columns.map((name) => sanitizeText(row[name]) || '–') })),
});

export const formatPanel = (panel: Panel, shell: Shell): string =>
  formatPanelLines(panel, shell.screen ?? plainOutputFormat).join('\n');
