// Compares two contenders round by round. The machine's speed drifts during a run, but it is nearly the same
// for the rounds of one pair, so the drift cancels out in their ratio.
import { type Figure, formatNumber } from './figure.ts';
import { quantile } from './workload.ts';

export interface Ratio {
  readonly value: number;
  /** The 95 % confidence interval of `value`, if there are enough rounds for one. */
  readonly interval?: readonly [low: number, high: number];
}

/** With fewer pairs, even their whole range is not a 95 % confidence interval of the median. */
const pairsMin = 6;

/**
 * Returns the median of the ratios of the rounds that both contenders completed. With too few such rounds, it
 * returns the ratio of the two figures.
 */
export function pairedRatio(of: Figure, to: Figure): Ratio {
  const ratios = of.rounds
    .map((value, round) => (value ?? Number.NaN) / (to.rounds[round] ?? Number.NaN))
    .filter((ratio) => !Number.isNaN(ratio))
    .toSorted((a, b) => a - b);
  const { length } = ratios;
  if (length < pairsMin) return { value: of.value / to.value };
  // The number of ratios below the true median is binomial, with a standard deviation of √n / 2.
  const outside = Math.floor((length - 1 - 1.96 * Math.sqrt(length)) / 2);
  const inside = ratios.slice(outside, length - outside);
  return { value: quantile(ratios, 0.5), interval: [quantile(inside, 0), quantile(inside, 1)] };
}

export const formatRatio = ({ value, interval }: Ratio): string =>
  formatNumber(value) + (interval === undefined ? '' : ` [${interval.map(formatNumber).join('–')}]`);
