// Prints measurements as they complete: each figure with its target, or the full grid of stall scenarios.
import { profiles } from '../../../../packages/gossip/dist/core/index.js';
import type { Figure } from './figure.ts';
import { measures } from './figures.ts';
import { falseDeaths, type StallOptions } from './stalls.ts';

export interface ShowOptions {
  readonly seed: number;
  readonly nodes: number;
  /** The name of a single measurement to run, or undefined for all. */
  readonly row: string | undefined;
}

/** Prints the figures, and returns whether every target was met. */
export function showFigures({ row, ...options }: ShowOptions): boolean {
  const asked = Object.entries(measures).filter(([name]) => row === undefined || name === row);
  if (asked.length === 0)
    throw new TypeError(`Unknown figure. Choose one of: ${Object.keys(measures).join(', ')}.`);
  const shown: Figure[] = [];
  for (const [, measure] of asked) {
    for (const figure of measure(options)) {
      const { profile, claim, target, measured, isMet } = figure;
      console.log(`${isMet ? 'met   ' : 'MISSED'} ${profile.padEnd(5)} ${claim}: ${measured} (${target})`);
      shown.push(figure);
    }
  }
  const met = shown.filter(({ isMet }) => isMet).length;
  console.log(`${met} of ${shown.length} figures met.`);
  return met === shown.length;
}

const stalled = [1, 2, 4, 8, 16, 32];
const stallsMs = [1_000, 2_000, 4_000, 8_000, 16_000, 32_000];

/** Prints the stall grid, and returns whether Lifeguard reduces false positives by a factor of 50 overall. */
export function showGrid({ seed }: Pick<ShowOptions, 'seed'>): boolean {
  let isMet = true;
  for (const profile of ['lan', 'actor'] as const) {
    const how = profile === 'lan' ? 'deaf' : 'blocked';
    console.log(
      `${profile}: false positives among healthy members while others are ${how}, with/without Lifeguard`,
    );
    console.log(
      ['stalled', ...stallsMs.map((ms) => `${ms / 1_000} s`)].map((cell) => cell.padStart(12)).join(''),
    );
    const common = {
      seed,
      settings: profiles[profile],
      isConnected: profile === 'actor',
      how,
    } as const;
    const sums = [0, 0];
    for (const count of stalled) {
      const cells = stallsMs.map((forMs) => {
        const deaths = [true, false].map((hasLifeguard) => {
          const options: StallOptions = { ...common, hasLifeguard };
          return falseDeaths(options, count, forMs);
        });
        deaths.forEach((each, index) => (sums[index] = (sums[index] ?? 0) + each));
        return deaths.join('/');
      });
      console.log([String(count), ...cells].map((cell) => cell.padStart(12)).join(''));
    }
    const [on = 0, off = 0] = sums;
    console.log(`total: ${on} with Lifeguard, ${off} without\n`);
    isMet &&= on * 50 <= off;
  }
  return isMet;
}
