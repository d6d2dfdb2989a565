// Renders the console's panels (tables) and findings (detected problems) as lines of text, for a terminal or
// a file.

import { type Finding, severityIcons } from '../page/finding.ts';
import type { Panel, Row } from '../page/panel.ts';
import type { Screen, Shell } from './shell.ts';

/** The maximum line width of the output, and whether it may use colours. */
export type OutputFormat = Pick<Screen, 'columns' | 'hasColours'>;
/** The format for a file or a pipe: no width limit and no colours. */
export const plainOutputFormat: OutputFormat = { columns: Infinity, hasColours: false };

const colours = { broken: 31, warning: 33, note: 36, fine: 32, faint: 2, bold: 1 } as const;
const columnGap = 2;
/** The minimum width to which a text column is truncated. Numeric columns are never truncated. */
const textColumnMinChars = 16;

export function colourize(text: string, name: keyof typeof colours, { hasColours }: OutputFormat): string {
  return hasColours && text !== '' ? `\u001B[${colours[name]}m${text}\u001B[0m` : text;
}

/**
 * Replaces control characters, so that a user-supplied name can't inject escape sequences. Returns an empty
 * string for a value that is not a string, which a node of another version may send.
 */
export const sanitizeText = (text: unknown): string =>
  typeof text === 'string' ? text.replaceAll(/\p{Cc}/gu, '�') : '';

/** Prints the data as JSON with `--json`, and otherwise the lines. */
export const printResult = (
  { isJson, shell }: { readonly isJson: boolean; readonly shell: Shell },
  data: object,
  lines: readonly string[],
): void => shell.print(`${isJson ? JSON.stringify(data) : lines.map(sanitizeText).join('\n')}\n`);

/** Escapes the control characters that `JSON.stringify` leaves as they are. JSON stays valid, with the same value. */
export const escapeHighControls = (text: string): string =>
  text.replaceAll(/[\u007F-\u009F]/g, (char) => `\\u00${char.charCodeAt(0).toString(16)}`);

function truncate(text: string, chars: number): string {
  return text.length <= chars ? text : `${text.slice(0, Math.max(0, chars - 1))}…`;
}

/** Renders each finding on its own line, with its advice below it. */
export function formatFindingLines(findings: readonly Finding[], format: OutputFormat): readonly string[] {
  return findings.flatMap(({ level, text, advice }) => [
    ...wrapWords(sanitizeText(text), format.columns - columnGap).map((line, index) =>
      colourize(`${index === 0 ? severityIcons[level] : ' '} ${line}`, level, format),
    ),
    ...wrapWords(sanitizeText(advice ?? ''), format.columns - columnGap).map((line) => `  ${line}`),
  ]);
}

/**
 * Renders a panel's summary line and its table, if it has rows.
 * @param rowsMax - The maximum number of rows. The rest are summarized as "and N more".
 */
export function formatPanelLines(
  { title, summary, columns, rows }: Panel,
  format: OutputFormat,
  rowsMax: number = Infinity,
): readonly string[] {
  const heading = `${colourize(title, 'bold', format)}: ${sanitizeText(summary)}`;
  if (rows.length === 0) return [heading];
  const shown = rows.length > rowsMax ? rows.slice(0, Math.max(0, rowsMax - 1)) : rows;
  const names = columns.map(({ name }) => name.toUpperCase());
  const table = [names, ...shown.map(({ cells }) => cells.map(sanitizeText))];
  const naturalWidths = names.map((_, index) =>
    table.reduce((max, cells) => Math.max(max, (cells[index] ?? '').length), 0),
  );
  const minWidths = naturalWidths.map((width, index) =>
    columns[index]?.isNumber === true ? width : Math.min(width, textColumnMinChars),
  );
  const widths = fitColumns(naturalWidths, minWidths, format.columns - columnGap);
  const lines = table.map((cells) =>
    widths
      .map((width, index) => {
        const cell = truncate(cells[index] ?? '', width);
        return columns[index]?.isNumber === true ? cell.padStart(width) : cell.padEnd(width);
      })
      .join(' '.repeat(columnGap))
      .trimEnd(),
  );
  const [header = '', ...body] = lines;
  const rest = rows.length - shown.length;
  return [
    heading,
    `  ${colourize(header, 'faint', format)}`,
    ...body.map((line, index) => formatRowLine(shown[index], line, format)),
    ...(rest > 0 ? [colourize(`  and ${rest} more`, 'faint', format)] : []),
  ];
}

function formatRowLine(row: Row | undefined, line: string, format: OutputFormat): string {
  return row?.level === undefined
    ? `  ${line}`
    : colourize(`${severityIcons[row.level]} ${line}`, row.level, format);
}

/**
 * Returns column widths that fit the line. Drops the last columns if the minimum widths don't fit, and then
 * shrinks the widest columns.
 */
function fitColumns(
  widths: readonly number[],
  minWidths: readonly number[],
  chars: number,
): readonly number[] {
  const sum = (all: readonly number[]): number =>
    all.reduce((total, width) => total + width + columnGap, -columnGap);
  if (widths.length > 1 && sum(minWidths) > chars)
    return fitColumns(widths.slice(0, -1), minWidths.slice(0, -1), chars);
  const fitted = [...widths];
  for (let excess = sum(fitted) - chars; excess > 0; excess -= 1) {
    const shrinkable = fitted.map((width, index) => (width > (minWidths[index] ?? 0) ? width : 0));
    const widest = Math.max(...shrinkable);
    if (widest === 0) break;
    fitted[shrinkable.indexOf(widest)] = widest - 1;
  }
  return fitted;
}

function wrapWords(text: string, chars: number): readonly string[] {
  const lines: string[] = [];
  for (const word of text.split(' ')) {
    const last = lines.at(-1);
    if (last === undefined || last.length + 1 + word.length > chars) lines.push(word);
    else lines[lines.length - 1] = `${last} ${word}`;
  }
  return text === '' ? [] : lines;
}
