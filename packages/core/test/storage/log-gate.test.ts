import { describe, expect, test } from 'vitest';
import { LogGate, type LogBounds, type LogGateOptions, type LogWrite } from '../../src/plugin/index.ts';

const entries = (from: number, to: number) =>
  Array.from({ length: to - from + 1 }, (_, i) => ({
    index: from + i,
    term: 1,
    kind: 0,
    data: new Uint8Array(),
  }));

/** Creates a gate for a storage that holds entries 3 to 5 of group 1. */
function createGate(options: Partial<LogGateOptions> = {}): LogGate {
  const durable = new Map<number, LogBounds>([[1, { base: 2, last: 5 }]]);
  return new LogGate({
    groups: () => [...durable.keys()],
    bounds: (group) => durable.get(group),
    ...options,
  });
}

describe('LogGate', () => {
  test.each<[string, LogWrite]>([
    ['a gap before its entries', { group: 1, entries: entries(7, 7) }],
    ['an entry that already exists', { group: 1, entries: entries(5, 5) }],
    ['a gap between its entries', { group: 1, entries: [...entries(6, 6), ...entries(8, 8)] }],
    [
      'an invalid entry kind',
      { group: 1, entries: [{ index: 6, term: 1, kind: 256, data: new Uint8Array() }] },
    ],
    ['a drop of entries that are already dropped', { group: 1, dropThrough: { index: 1, term: 1 } }],
    ['a truncation before the base', { group: 1, truncateAfter: 1 }],
    ['a truncation after the end', { group: 1, truncateAfter: 6 }],
    ['a fractional term', { group: 1, hardState: { term: 0.5, vote: '', commit: 0 } }],
    ['an invalid group number', { group: -1 }],
  ])('the log gate rejects a whole append that contains %s', (_, write) => {
    const logGate = createGate();
    expect(() => logGate.admit([{ group: 2, entries: entries(1, 1) }, write])).toThrow(
      expect.objectContaining({ code: 'ACTOR_ASSERTION' }),
    );
    logGate.admit([{ group: 2, entries: entries(1, 1) }]);
  });

  test('LogGate checks an append against pending appends until settle() clears them', () => {
    const logGate = createGate();
    logGate.admit([{ group: 1, truncateAfter: 3, entries: entries(4, 9) }]);
    logGate.admit([{ group: 1, entries: entries(10, 10) }]);
    logGate.settle();
    expect(() => logGate.admit([{ group: 1, entries: entries(11, 11) }])).toThrow('got entry 11, expected 6');
  });

  test('LogGate enforces groupsMax, and counts groups whose first append is still pending', () => {
    const logGate = createGate({ groupsMax: 2 });
    logGate.admit([{ group: 2 }]);
    logGate.admit([{ group: 1 }, { group: 2 }]);
    expect(() => logGate.admit([{ group: 3 }])).toThrow(
      expect.objectContaining({ code: 'ACTOR_STORAGE_FULL' }),
    );
  });

  test('the log gate enforces appendMaxBytes and pendingMaxBytes', () => {
    const logGate = createGate({ appendMaxBytes: 100, pendingMaxBytes: 50 });
    logGate.admit([], { bytes: 100, pendingBytes: 0 });
    expect(() => logGate.admit([], { bytes: 101, pendingBytes: 0 })).toThrow(
      expect.objectContaining({ code: 'ACTOR_FRAME_TOO_LARGE' }),
    );
    logGate.admit([], { bytes: 20, pendingBytes: 30 });
    expect(() => logGate.admit([], { bytes: 21, pendingBytes: 30 })).toThrow(
      expect.objectContaining({ code: 'ACTOR_STORAGE_FULL' }),
    );
  });

  test.each([
    [2, 3],
    [5, 6],
    [5, 4],
  ])('the log gate rejects a read of entries %i to %i from a log that holds entries 3 to 5', (from, to) => {
    const logGate = createGate();
    logGate.demandEntries(1, 3, 5);
    expect(() => logGate.demandEntries(1, from, to)).toThrow(
      expect.objectContaining({ code: 'ACTOR_ASSERTION' }),
    );
  });
});
