// What the cluster does, again and again. On a screen each look takes the place of the last one; into a pipe they follow each other.

import { mailboxes, protocols, rates, waiting } from '../page/actor-panels.ts';
import { members } from '../page/cluster-panels.ts';
import type { Look } from '../page/look.ts';
import type { Panel } from '../page/panel.ts';
import { parts } from '../page/parts-panel.ts';
import { traffic } from '../page/traffic.ts';
import { heading, troubleLines } from './status.ts';
import { type Paper, panelLines } from './text.ts';

/** Of the screen, so that a long list of troubles leaves room for what they are about. */
const troubleShare = 0.4;
/** A title, the names of columns, and a row or two. */
const panelMinRows = 4;

/** @param rows - so many lines there are */
export function topLines(seen: Look, paper: Paper, rows: number = Infinity): readonly string[] {
  const { snapshot, earlier } = seen;
  const now = traffic(snapshot, earlier[0]);
  const troubles = troubleLines(seen, paper).slice(0, Math.max(1, Math.floor(rows * troubleShare)));
  const lines = [heading(seen, paper), ...troubles];
  const panels = [
    beside(members(snapshot), rates(now)),
    waiting(snapshot),
    protocols(now),
    mailboxes(snapshot),
    ...[parts(snapshot)].filter((panel) => panel.rows.length > 0),
  ];
  for (const [at, panel] of panels.entries()) {
    const left = rows - lines.length - 1;
    if (left < panelMinRows) break;
    // The others want to be seen, too.
    const share = Math.max(panelMinRows, Math.ceil(left / Math.min(2, panels.length - at)));
    if (panel.rows.length > 0) lines.push('', ...panelLines(panel, paper, share - 2));
  }
  return lines;
}

/** Both are about the same things, which the first column names. */
function beside(left: Panel, right: Panel): Panel {
  const others = new Map(right.rows.map(({ cells: [name = '', ...cells] }) => [name, cells]));
  const none = right.columns.slice(1).map(() => '–');
  return {
    ...left,
    columns: [...left.columns, ...right.columns.slice(1).map((one) => ({ ...one, name: `${one.name}/s` }))],
    rows: left.rows.map((row) => ({
      ...row,
      cells: [...row.cells, ...(others.get(row.cells[0] ?? '') ?? none)],
    })),
  };
}
