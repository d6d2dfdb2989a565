// Formats a section's results: this project next to the baseline and peers with the goal ratios, then its
// variants.
import { formatNumber, summarize, formatFigure, type Figure } from './figure.ts';
import { formatRatio, pairedRatio, type Ratio } from './ratio.ts';
import type { Column, Measure, Section, Workload } from './section.ts';
import type { Score, Scores } from './runner.ts';

type Row = readonly string[];

/** Formats a table with aligned pipes, which is readable in a terminal and valid Markdown. */
export function formatTable(head: Row, rows: readonly Row[]): string {
  const widths = head.map((title, at) =>
    Math.max(3, title.length, ...rows.map((row) => row[at]?.length ?? 0)),
  );
  const line = (row: Row): string =>
    `| ${row.map((cell, at) => (at === 0 ? cell.padEnd(widths[at] ?? 0) : cell.padStart(widths[at] ?? 0))).join(' | ')} |`;
  const rule = `| ${widths.map((width, at) => (at === 0 ? '-'.repeat(width) : `${'-'.repeat(width - 1)}:`)).join(' | ')} |`;
  return [line(head), rule, ...rows.map(line)].join('\n');
}

/** A result compared with its goal. `isMet` is undefined if either is missing. */
interface GoalCheck {
  readonly text: string;
  readonly isMet: boolean | undefined;
}

const sign = (measure: Measure): string => (measure.better === 'more' ? '≥' : '≤');

function checkGoal(measure: Measure, result: Ratio | undefined, wanted: number | undefined): GoalCheck {
  if (result === undefined) return { text: '–', isMet: undefined };
  if (wanted === undefined) return { text: formatRatio(result), isMet: undefined };
  const isMet = measure.better === 'more' ? result.value >= wanted : result.value <= wanted;
  return { text: `${formatRatio(result)} (${sign(measure)} ${formatNumber(wanted)})`, isMet };
}

function ratioOf(measure: Measure, ours: Figure | undefined, other: Figure | undefined): Ratio | undefined {
  if (ours === undefined || other === undefined) return undefined;
  // A quantile across rounds, such as the slowest failover, has no counterpart in a single pair.
  return measure.quantile === undefined ? pairedRatio(ours, other) : { value: ours.value / other.value };
}

const named = (section: Section, role: Column['role']): readonly Column[] =>
  section.columns.filter((column) => column.role === role);

/** Returns "yes" if every ratio in the goal is met, or else lists the missed ones. */
function formatGoalResult(checks: Readonly<Record<string, GoalCheck | undefined>>): string {
  const named = Object.entries(checks).filter(([, check]) => check !== undefined);
  if (named.length === 0 || named.some(([, check]) => check?.isMet === undefined)) return '–';
  const missed = named.filter(([, check]) => check?.isMet === false).map(([name]) => name);
  return missed.length === 0 ? 'yes' : `no: ${missed.join(', ')}`;
}

type FigureLookup = (column: string) => Figure | undefined;

function* measures(section: Section, scores: Scores): Generator<readonly [Workload, Measure, FigureLookup]> {
  for (const workload of section.workloads)
    for (const measure of workload.measures)
      yield [workload, measure, (column) => summarize(scores.get(workload.name)?.get(column), measure)];
}

function best(measure: Measure, figures: readonly (Figure | undefined)[]): Figure | undefined {
  const order = measure.better === 'more' ? 1 : -1;
  return figures.filter((value) => value !== undefined).toSorted((a, b) => order * (b.value - a.value))[0];
}

function mainTable(section: Section, scores: Scores, rounds: number): string {
  const columns = (['ours', 'floor', 'peer'] as const).flatMap((role) => named(section, role));
  const rows = [...measures(section, scores)].map(([workload, measure, figureFor]) => {
    const { goal = {} } = measure;
    const ours = figureFor('ours');
    const peers = named(section, 'peer').map(({ name }) => figureFor(name));
    const toFloor = checkGoal(measure, ratioOf(measure, ours, figureFor('floor')), goal.toFloor);
    const bestPeer = best(measure, peers);
    const toPeer = checkGoal(measure, ratioOf(measure, ours, bestPeer), goal.toPeer);
    const peerName = ours && bestPeer && named(section, 'peer')[peers.indexOf(bestPeer)]?.name;
    return [
      `${measure.label}, ${measure.unit}`,
      ...columns.map(({ name }) => formatFigure(figureFor(name))),
      toFloor.text,
      peerName === undefined ? toPeer.text : `${peerName}: ${toPeer.text}`,
      goal.at === undefined ? '' : `${sign(measure)} ${formatNumber(goal.at)}`,
      formatGoalResult({
        floor: goal.toFloor === undefined ? undefined : toFloor,
        peer: goal.toPeer === undefined ? undefined : toPeer,
        figure: goal.at === undefined ? undefined : checkGoal(measure, ours, goal.at),
      }),
      String(rounds * (workload.repeats ?? 1)),
    ];
  });
  const head = [
    section.title,
    ...columns.map(({ name }) => name),
    'ours ÷ floor (goal)',
    'ours ÷ best peer (goal)',
    'goal',
    'met',
    'n',
  ];
  return formatTable(head, rows);
}

function variantTable(section: Section, scores: Scores): string {
  const columns = named(section, 'variant');
  if (columns.length === 0) return '';
  const rows = [...measures(section, scores)].map(([, measure, figureFor]) => [
    `${measure.label}, ${measure.unit}`,
    ...columns.map(({ name }) => formatFigure(figureFor(name))),
    ...section.comparisons.map(({ of, to, goal }) => {
      const ownGoal = measure.better === 'more' ? goal : undefined;
      const wanted = ownGoal ?? (to === 'floor' ? measure.goal?.toFloor : undefined);
      return checkGoal(measure, ratioOf(measure, figureFor(of), figureFor(to)), wanted).text;
    }),
  ]);
  const head = [
    `${section.title}, other conditions`,
    ...columns.map(({ name }) => name),
    ...section.comparisons.map(({ of, to }) => `${of} ÷ ${to}`),
  ];
  return formatTable(head, rows);
}

function describeFailures({ errors }: Score): string | undefined {
  return errors.length === 0 ? undefined : `${errors.length} failed: ${errors[0]}`;
}

function describeShortWarmUp({ warmUp }: Score): string | undefined {
  if (warmUp === undefined || warmUp.completed >= warmUp.wanted) return undefined;
  return `${Math.floor(warmUp.completed)} of ${Math.ceil(warmUp.wanted)} operations`;
}

/** Lists the scores that have a description, or returns an empty string if there are none. */
function notes(
  title: string,
  section: Section,
  scores: Scores,
  describe: (score: Score) => string | undefined,
): string {
  const lines = section.workloads.flatMap(({ name, measures: [measure] }) =>
    [...(scores.get(name) ?? [])].flatMap(([column, score]) => {
      const text = describe(score);
      return text === undefined ? [] : [`- ${column}, ${measure?.label ?? name}: ${text}`];
    }),
  );
  return lines.length === 0 ? '' : [`${title}:`, ...lines].join('\n');
}

export const table = (section: Section, scores: Scores, rounds: number): string =>
  [
    mainTable(section, scores, rounds),
    variantTable(section, scores),
    notes('Warm-ups that were cut short', section, scores, describeShortWarmUp),
    notes('Failed rounds', section, scores, describeFailures),
  ]
    .filter(Boolean)
    .join('\n\n');
