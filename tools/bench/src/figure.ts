// Summarizes the rounds of a benchmark as a median and range, and formats the result.
import type { Measure } from './section.ts';
import type { Score } from './runner.ts';
import { quantile } from './workload.ts';

export interface Figure {
  /** The median, or the quantile that the measure specifies. */
  readonly value: number;
  readonly min: number;
  readonly max: number;
  /** The value of each round in order, or undefined for a failed round. */
  readonly rounds: readonly (number | undefined)[];
}

/** Summarizes a measure over all rounds. Returns undefined if no round completed. */
export function summarize(score: Score | undefined, measure: Measure): Figure | undefined {
  const rounds = (score?.samples ?? [])
    .map((sample) => sample?.[measure.key])
    .map((value) => value && value / measure.scale);
  const values = rounds.filter((value) => value !== undefined).toSorted((a, b) => a - b);
  const [min] = values;
  const max = values.at(-1);
  if (min === undefined || max === undefined) return undefined;
  return { value: quantile(values, measure.quantile ?? 0.5), min, max, rounds };
}

/** Formats a number with three significant digits and thousands separators. */
export function formatNumber(value: number): string {
  const places = Math.min(2, Math.max(0, 2 - Math.floor(Math.log10(Math.abs(value) || 1))));
  return value.toLocaleString('en-US', { minimumFractionDigits: places, maximumFractionDigits: places });
}

export const formatFigure = (summarize: Figure | undefined): string =>
  summarize === undefined
    ? '–'
    : `${formatNumber(summarize.value)} (${formatNumber(summarize.min)}–${formatNumber(summarize.max)})`;
