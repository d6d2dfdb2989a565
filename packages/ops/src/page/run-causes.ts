// Groups runs by cause: the step and the error, apart from the ids and numbers in them. The groups are an overview for
// the operator, and never change what a run does. This module is pure.

import { groupBy } from './group-by.ts';

interface IndexedRun {
  readonly id: string;
  readonly fields: Readonly<Record<string, unknown>>;
}

export interface CauseCount {
  /** The value of a filter's `cause` that selects these runs. */
  readonly cause: string;
  /** The step and the error have a `*` for each word in which the runs differ. */
  readonly step: string;
  readonly error: string;
  readonly count: number;
}

/** The index cuts an error at this length, so the end of such an error depends on the lengths of the ids in it. */
const indexedErrorMaxChars = 200;
const cutErrorWordsMax = 16;

/** Splits a text into words and the separators between them. A UUID or an email address is one word. */
function splitWords(text: unknown): readonly string[] {
  if (typeof text !== 'string') return [];
  const parts = text.split(/([\p{L}\p{N}*]+(?:[-_.+@]+[\p{L}\p{N}*]+)*)/u);
  return text.length < indexedErrorMaxChars ? parts : [...parts.slice(0, 2 * cutErrorWordsMax), '…'];
}

/** Returns a run's step and error, with a `*` for its id and for each word that contains a digit or an `@`. */
export const causeOf = ({ id, fields }: IndexedRun): string =>
  [fields['step'], fields['error']]
    .map((text) =>
      splitWords(text)
        .map((word) => (word === id || /[\d@]/.test(word) ? '*' : word))
        .join(''),
    )
    .join(': ');

/** Counts the runs of each cause. The most frequent cause comes first. */
export function countByCause(runs: readonly IndexedRun[]): readonly CauseCount[] {
  return Array.from(groupBy(runs, causeOf), ([cause, group]) => ({
    cause,
    step: commonText(group, 'step'),
    error: commonText(group, 'error'),
    count: group.length,
  })).sort((a, b) => b.count - a.count);
}

function commonText(runs: readonly IndexedRun[], field: string): string {
  return runs
    .reduce(
      (common, { fields }) => splitWords(fields[field]).map((word, at) => (word === common[at] ? word : '*')),
      splitWords(runs[0]?.fields[field]),
    )
    .join('');
}
