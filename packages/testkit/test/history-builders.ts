// Builders for the events and histories that the tests of the guarantee checks use.

import type { Observation, Recorded, Violation } from '../src/plugin/index.ts';

/** Builds a history with one observation per millisecond. */
export const history = (...observations: readonly Observation[]): readonly Recorded[] =>
  observations.map((observation, atMs) => ({ ...observation, atMs }));
export const texts = (violations: readonly Violation[]): string[] => violations.map(({ text }) => text);

export const process = 'a#1';
export const by = 'b#1/worker@1';
export const sent = (id: number, what: 'tell' | 'ask' | 'stream' = 'tell'): Observation => ({
  kind: 'sent',
  id,
  what,
  process,
  sender: 'a#1/client',
  receiver: 'b/worker',
});
export const received = (id: number, life = by): Observation => ({
  kind: 'received',
  id,
  process: 'b#1',
  by: life,
});
export const processed = (id: number): Observation => ({ kind: 'processed', id });
export const letter = (id: number, isUnknown: boolean): Observation => ({
  kind: 'dead-letter',
  id,
  process,
  isUnknown,
  reason: isUnknown ? 'link-lost' : 'no-route',
});
export const asked = (id: number, deadlineMs = 100, isSure = false): Observation => ({
  kind: 'asked',
  id,
  process,
  deadlineMs,
  isSure,
});
export const opened = (id: number, to: number): Observation => ({ kind: 'opened', id, process, to });
export const item = (id: number, value: number): Observation => ({ kind: 'item', id, value });
export const settled = (
  id: number,
  rest: Partial<Extract<Observation, { kind: 'settled' }>> = {},
): Observation => ({
  kind: 'settled',
  id,
  how: 'value',
  clockMs: 50,
  heldMs: 0,
  ...rest,
});
export const crashed = (which: string): Observation => ({ kind: 'process-crashed', process: which });
