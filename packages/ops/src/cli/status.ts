// How the cluster is, for somebody who was just woken up: first what is wrong, then the nodes and their parts.

import { members } from '../page/cluster-panels.ts';
import type { Look } from '../page/look.ts';
import { parts } from '../page/parts-panel.ts';
import { exitCode } from './shell.ts';
import { colour, findingLines, type Paper, panelLines, plain } from './text.ts';

/** Whether somebody has to do something. */
const isWell = ({ findings }: Look): boolean => findings.every(({ level }) => level === 'note');

export function heading({ snapshot }: Look, paper: Paper): string {
  const { clusterName = '', by = '', atMs = 0 } = snapshot;
  const at = new Date(atMs).toLocaleTimeString('en-GB');
  return `${colour(plain(clusterName), 'bold', paper)}, seen by ${plain(by)} at ${at}`;
}

export function troubleLines(seen: Look, paper: Paper): readonly string[] {
  const lines = findingLines(seen.findings, paper);
  return isWell(seen) ? [colour('Nothing is wrong.', 'fine', paper), ...lines] : lines;
}

export function status(seen: Look, paper: Paper): { readonly text: string; readonly code: number } {
  const opened = parts(seen.snapshot);
  const lines = [
    heading(seen, paper),
    '',
    ...troubleLines(seen, paper),
    '',
    ...panelLines(members(seen.snapshot), paper),
    ...(opened.rows.length > 0 ? ['', ...panelLines(opened, paper)] : []),
  ];
  return { text: `${lines.join('\n')}\n`, code: isWell(seen) ? exitCode.fine : exitCode.trouble };
}

/** The snapshot as it came, with what is wrong. */
export function statusJson(seen: Look): { readonly text: string; readonly code: number } {
  const findings = seen.findings.map(({ level, text, advice }) => ({ level, text, advice }));
  const code = isWell(seen) ? exitCode.fine : exitCode.trouble;
  return { text: `${JSON.stringify({ findings, ...seen.snapshot })}\n`, code };
}
