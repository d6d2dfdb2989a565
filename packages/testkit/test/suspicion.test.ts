// Tests the check that a busy node is not declared dead.
import { describe, expect, test } from 'vitest';
import { checkSuspicion } from '../src/plugin/index.ts';
import { type Fault } from '@actor/core/testkit';
import { history, process, texts } from './history-builders.ts';

describe('checkSuspicion', () => {
  const pause = (node: string, forMs: number): Fault => ({
    kind: 'pause',
    atMs: 0,
    forMs,
    node,
    suspended: false,
  });
  const lost = history({ kind: 'node-lost', process, nodeId: 'b', why: 'unreachable' });

  test('checkSuspicion accepts the loss of a node that was partitioned, killed or paused for a long time', () => {
    const partition: Fault = { kind: 'partition', atMs: 0, forMs: 1, groups: [['a'], ['b']] };
    expect(checkSuspicion(lost, { faults: [partition] })).toEqual([]);
    expect(checkSuspicion(lost, { faults: [{ kind: 'crash', atMs: 0, forMs: 1, node: 'b' }] })).toEqual([]);
    expect(checkSuspicion(lost, { faults: [pause('b', 3_000)] })).toEqual([]);
  });

  test('checkSuspicion reports the loss of a healthy node, even if the observer was paused', () => {
    const [missing, sleeper] = [{ faults: [] }, { faults: [pause('a', 3_000), pause('b', 300)] }];
    for (const schedule of [missing, sleeper]) {
      expect(texts(checkSuspicion(lost, schedule))).toEqual([
        'a#1 lost b at 0 ms (unreachable), although no fault had isolated that node.',
      ]);
    }
  });
});
