// Turns the input of the Find form into queries. An index doesn't declare the types of its fields, so an input
// such as `42` may mean a number or a string. Each possible reading becomes a query of its own.

import { parseIsoTime } from '../failure-filter.ts';

/** The input for one field: a text, or the two bounds that a date picker provides. */
export type FieldInput = readonly string[];

export interface SearchQuery {
  readonly where: object;
  readonly orderBy: string | undefined;
}

interface Reading {
  readonly condition: unknown;
  readonly isRange: boolean;
}

/**
 * Returns one query for each way to read the inputs, or an error message if the index can't serve any of them.
 * An index has at most four fields and an input at most three readings, so there are at most 81 queries.
 */
export function buildSearchQueries(
  list: readonly string[],
  inputs: Readonly<Record<string, FieldInput>>,
): readonly SearchQuery[] | string {
  let combinations: readonly ReadonlyMap<string, Reading>[] = [new Map()];
  for (const name of list) {
    const input = inputs[name] ?? [];
    if (input.every((text) => text === '')) continue;
    combinations = combinations.flatMap((others) =>
      readingsOf(input).map((reading) => new Map(others).set(name, reading)),
    );
  }
  const results = combinations.map((readings) => toQuery(list, readings));
  const queries = results.filter((result) => typeof result !== 'string');
  return queries.length > 0 ? queries : (results[0] as string);
}

function toQuery(list: readonly string[], readings: ReadonlyMap<string, Reading>): SearchQuery | string {
  // A composite index can only sort by the first of its fields that the search doesn't fix to a single value,
  // so sort by that field.
  const orderBy = list.find((name) => readings.get(name)?.isRange ?? true);
  const laterFields = orderBy === undefined ? [] : list.slice(list.indexOf(orderBy) + 1);
  const unusableField = laterFields.find((name) => readings.has(name));
  if (unusableField !== undefined)
    return `To filter by ${unusableField} with this index, enter a single value for ${orderBy}.`;
  const conditions = Array.from(readings, ([name, { condition }]) => [name, condition] as const);
  return { where: Object.fromEntries(conditions), orderBy };
}

function readingsOf(input: FieldInput): readonly Reading[] {
  const [text = ''] = input;
  const exactly = (condition: unknown): Reading => ({ condition, isRange: false });
  const trimmed = text.trim();
  const range = input.length === 2 ? parseRange(input, false) : parseRange(trimmed.split('..'), true);
  if (input.length === 2 && range !== undefined) return [range];
  const value = parseValue(trimmed);
  if (typeof value === 'string') return [exactly(value)];
  const other = value === undefined ? range : exactly(value);
  // A pasted text often has a stray space.
  const texts = [...new Set([text, trimmed])].map(exactly);
  return other === undefined ? texts : [other, ...texts];
}

/** Parses a range of numbers or of dates. One of its bounds may be empty. */
function parseRange(bounds: readonly string[], includesEnd: boolean): Reading | undefined {
  const given = bounds.filter((text) => text !== '');
  if (bounds.length !== 2 || given.length === 0) return undefined;
  const parse = [parseNumber, parseDate].find((one) => given.every((text) => one(text) !== undefined));
  if (parse === undefined) return undefined;
  const [from, end] = bounds.map((text) => parse(text));
  const before = includesEnd && end !== undefined ? valueAfter(end, bounds[1] ?? '') : end;
  return {
    condition: { ...(from !== undefined && { from }), ...(before !== undefined && { before }) },
    isRange: true,
  };
}

/** Returns the first value after a range's end, because an index excludes the end. A day ends at midnight. */
function valueAfter(end: number | { readonly $date: string }, text: string): typeof end {
  if (typeof end === 'number') {
    const bits = new BigInt64Array(Float64Array.of(end || 0).buffer);
    return new Float64Array(bits.map((value) => value + (end < 0 ? -1n : 1n)).buffer)[0] ?? end;
  }
  const date = new Date(end.$date);
  if (text.includes('T')) date.setTime(date.getTime() + 1);
  else date.setDate(date.getDate() + 1);
  return { $date: date.toISOString() };
}

/** Parses a number, a date, a boolean, null or a quoted string. Returns undefined for any other text. */
function parseValue(text: string): unknown {
  try {
    return /^(null|true|false|".*")$/.test(text) ? JSON.parse(text) : (parseNumber(text) ?? parseDate(text));
  } catch {
    return undefined;
  }
}

const parseNumber = (text: string): number | undefined =>
  text.trim() !== '' && Number.isFinite(Number(text)) ? Number(text) : undefined;

/** Parses an ISO date, in the user's time zone unless it names another. */
function parseDate(text: string): { readonly $date: string } | undefined {
  const date = new Date(parseIsoTime(text));
  return Number.isNaN(date.getTime()) ? undefined : { $date: date.toISOString() };
}
