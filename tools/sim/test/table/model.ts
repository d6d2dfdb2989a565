// The rules that most models share: how often a call may have taken effect, in its own entity and elsewhere.
import assert from 'node:assert/strict';
import type { Call } from './row.ts';

export type Bounds = readonly [min: number, max: number];

/**
 * Returns how often the call's own entity has its change. A late repeat adds none, because no user makes 1,000 calls,
 * and an entity remembers its last 1,000 keys at any age.
 */
export function timesStored({ outcome }: Call): Bounds {
  if (outcome === 'lost') return [0, 0];
  return [outcome === 'stored' ? 1 : 0, 1];
}

/** Returns how often another entity has the call's change. Only a backup and an erasure reset that entity too. */
export const timesStoredElsewhere = (call: Call): Bounds =>
  call.reset?.by === 'restore' || call.reset?.by === 'removal' ? [1, 1] : timesStored(call);

/** Returns how often an outside service has acted on the call. A call that a backup lacks starts over if it is open. */
export function timesOutside({ outcome, reset, isRepeatedLate }: Call): Bounds {
  const mayStartOver = isRepeatedLate === true || (reset?.by === 'backup' && outcome === 'unknown');
  return [outcome === 'stored' ? 1 : 0, mayStartOver ? 2 : 1];
}

/** Asserts that `texts` has the text of each call as often as `boundsOf` allows, and nothing else. */
export function assertTexts(
  where: string,
  texts: readonly string[],
  calls: readonly Call[],
  boundsOf: (call: Call) => Bounds = timesStored,
): void {
  for (const call of calls) {
    const [min, max] = boundsOf(call);
    const count = texts.filter((text) => text === call.text).length;
    const expected = min === max ? min : `${min} to ${max}`;
    assert(
      count >= min && count <= max,
      `${where} has ${describeCall(call)} ${count} times, not ${expected}`,
    );
  }
  const known = new Set(calls.map(({ text }) => text));
  for (const text of texts) assert(known.has(text), `${where} has "${text}", which the user never sent`);
}

/** Asserts that the texts first appear in the order of their calls. */
export function assertOrder(where: string, texts: readonly string[], calls: readonly Call[]): void {
  const expected = calls.map(({ text }) => text).filter((text) => texts.includes(text));
  assert.deepEqual([...new Set(texts)], expected, `${where} is out of order`);
}

/** Asserts that `text` is that of the last call that is stored, for a value that each call replaces. */
export function assertLatest(where: string, text: string | undefined, calls: readonly Call[]): void {
  const last = calls.findLast(({ outcome }) => outcome === 'stored');
  const later = calls.slice(last?.number).filter(({ outcome }) => outcome === 'unknown');
  assert(
    [last, ...later].some((call) => call?.text === text),
    `${where} has ${text}, not ${last?.text}`,
  );
}

export const describeCall = ({ id, outcome, reset }: Call): string =>
  reset === undefined ? id : `${id} (${outcome} after the ${reset.by})`;
