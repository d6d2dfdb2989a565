import { silentLogger } from '@actor/core';
import { expect, test } from 'vitest';
import { type DuplicateAction, DuplicateDetector } from '../../src/clustering/ownership/duplicate-process.ts';
import type { Host } from '../../src/clustering/ownership/host.ts';

const seat = { machine: 'm', host: '127.0.0.1', port: 1, process: 'own' };
const common = { origin: '', metadata: {}, appVersion: '', knows: 1, kinds: [], supersedes: 0 };
const own: Host = { ...common, id: 5, nodeId: 'a', incarnation: 100, seat };
const other = { ...own, seat: { ...seat, process: 'other' } };
const newer = { ...other, id: 6, incarnation: 200 };
const older = { ...other, id: 6, incarnation: 50 };

function createDetector(host: Host) {
  const successors: Host[] = [];
  const detector = new DuplicateDetector({
    host: own,
    hosts: () => [host],
    longestLeaseMs: () => 100,
    logger: silentLogger,
    onReplaced: (successor) => successors.push(successor),
  });
  return { detector, successors };
}

test.each<readonly [string, DuplicateAction | 'stop', Host]>([
  ['its own record', undefined, own],
  ['another node', undefined, { ...newer, nodeId: 'b', supersedes: 5 }],
  ['a predecessor whose clock was ahead', undefined, { ...newer, id: 4 }],
  ['a newer process that has seen this one', 'stop', { ...newer, supersedes: 5 }],
  ['a newer process of an earlier release', 'stop', { ...newer, supersedes: undefined }],
  ['a newer process that may have crashed before this one started', 'register', { ...newer, supersedes: 4 }],
  ['a later process whose clock is behind', 'register', older],
  ['a process that started in the same millisecond', 'rejoin', other],
])('the reaction of a process to %s is %s', (_, reaction, host) => {
  const { detector, successors } = createDetector(host);
  const action = detector.check(own.id);
  expect(successors.length > 0 ? 'stop' : action).toBe(reaction);
});

test('a process registers again only once to report an older process', () => {
  const { detector } = createDetector(older);
  expect([detector.check(own.id), detector.check(own.id)]).toEqual(['register', undefined]);
  expect(detector.supersedes).toBe(older.id);
});

test('a rejected process stops only after one leader has kept the newer process for four leases', () => {
  const { detector, successors } = createDetector(newer);
  const retry = (term: number): boolean => detector.shouldRetry(newer.incarnation, term, 200);
  expect([1, 1, 2, 2].map(retry)).not.toContain(false);
  expect(successors).toEqual([]);
  expect(retry(2)).toBe(false);
  expect(successors).toEqual([newer]);
});
