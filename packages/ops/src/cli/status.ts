// Formats the output of `status` for an on-call engineer: the problems first, then the nodes and their
// components.

import { membersPanel } from '../page/cluster-panels.ts';
import { inconclusiveVerdict, isAllClear } from '../page/finding.ts';
import type { ClusterReport } from '../page/report.ts';
import { componentsPanel } from '../page/components-panel.ts';
import { exitCode } from './shell.ts';
import { colourize, formatFindingLines, type OutputFormat, formatPanelLines, sanitizeText } from './text.ts';

/** Returns true if the report contains no problem that needs action, but at most informational notes. */
const isHealthy = ({ findings }: ClusterReport): boolean => findings.every(({ level }) => level === 'note');

export function formatHeading({ snapshot }: ClusterReport, format: OutputFormat): string {
  const { clusterName = '', by = '', atMs = 0 } = snapshot;
  const time = new Date(atMs).toLocaleTimeString('en-GB');
  return `${colourize(sanitizeText(clusterName), 'bold', format)}, reported by ${sanitizeText(by)} at ${time}`;
}

export function formatProblemLines(report: ClusterReport, format: OutputFormat): readonly string[] {
  const lines = formatFindingLines(report.findings, format);
  if (isAllClear(report.findings)) return [colourize('No problems found.', 'fine', format), ...lines];
  return isHealthy(report) ? [`${inconclusiveVerdict}.`, ...lines] : lines;
}

export function formatStatus(
  report: ClusterReport,
  format: OutputFormat,
): { readonly text: string; readonly code: number } {
  const components = componentsPanel(report.snapshot);
  const lines = [
    formatHeading(report, format),
    '',
    ...formatProblemLines(report, format),
    '',
    ...formatPanelLines(membersPanel(report.snapshot), format),
    ...(components.rows.length > 0 ? ['', ...formatPanelLines(components, format)] : []),
  ];
  return { text: `${lines.join('\n')}\n`, code: isHealthy(report) ? exitCode.ok : exitCode.problem };
}

/** Formats the unmodified snapshot and its findings as JSON. */
export function formatStatusJson(report: ClusterReport): { readonly text: string; readonly code: number } {
  const findings = report.findings.map(({ level, text, advice }) => ({ level, text, advice }));
  const code = isHealthy(report) ? exitCode.ok : exitCode.problem;
  return { text: `${JSON.stringify({ findings, ...report.snapshot })}\n`, code };
}
