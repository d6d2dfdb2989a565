// Damages a correct history once for each rule, to prove that the checks can fail. The rule `crash` needs a real
// process, and is tested in short-runs.nightly.int.test.ts.
import { describe, expect, test } from 'vitest';
import { checkCounter, type CounterCall, type CounterHistory } from '../src/checks/counters.ts';
import { checkCoverage } from '../src/checks/coverage.ts';
import { checkGrowth } from '../src/checks/growth.ts';
import { Holders } from '../src/checks/holders.ts';
import { checkProgress } from '../src/checks/progress.ts';
import { checkReplicas } from '../src/checks/replicas.ts';
import { checkTill, type SaleCalls, type TillHistory } from '../src/checks/sales.ts';
import { checkTransfers, type TransferCall } from '../src/checks/transfers.ts';
import type { Violation } from '../src/checks/violation.ts';
import { checkWorkflows, type WorkflowHistory } from '../src/checks/workflows.ts';
import type { Effect } from '../src/messages.ts';

const rulesOf = (violations: readonly Violation[]): string[] => [
  ...new Set(violations.map(({ rule }) => rule)),
];
const ok = <T>(value: T) => ({ isOk: true, value }) as const;
const failed = (outcome: 'none' | 'unknown') => ({ isOk: false, code: 'ACTOR_TIMEOUT', outcome }) as const;

describe('a counter', () => {
  const calls: CounterCall[] = [
    { name: 'add', id: 1, knownCount: 0, response: ok(1) },
    { name: 'add', id: 2, knownCount: 1, response: ok(2) },
    { name: 'add', id: 3, knownCount: 2, response: failed('unknown') },
    { name: 'add', id: 4, knownCount: 2, response: failed('none') },
  ];
  const read = (count: number) => ({
    calls: [...calls, { name: 'read', id: 5, knownCount: 2, response: ok(count) } as const],
  });

  test.each<[string, Partial<CounterHistory>, string[]]>([
    ['passes without an add of unknown outcome', read(2), []],
    ['passes with an add of unknown outcome', { stored: [1, 2, 3] }, []],
    ['passes if such an add arrives after the deletion', { afterDeletion: [3] }, []],
    ['fails without an acknowledged add', { stored: [1] }, ['lost']],
    ['fails with an add twice', { stored: [1, 2, 3, 3] }, ['repeated']],
    ['fails with a refused add', { stored: [1, 2, 4] }, ['refused-but-applied']],
    ['fails with adds in other positions than acknowledged', { stored: [2, 1] }, ['forked']],
    ['fails if a read saw an add that is not stored', read(3), ['forked']],
    ['fails if a read missed an acknowledged add', read(1), ['stale']],
    ['fails if it survives its deletion', { afterDeletion: [1, 2] }, ['not-deleted']],
  ])('%s', (_, changes, rules) => {
    const history = { key: 'counter', calls, stored: [1, 2], afterDeletion: [], ...changes };
    expect(rulesOf(checkCounter(history))).toEqual(rules);
  });
});

describe('a till', () => {
  const sale = (action: SaleCalls['action'], ...responses: SaleCalls['responses']) => ({
    sales: [{ key: 'till', id: 1, action, responses }],
  });

  test.each<[string, Partial<TillHistory>, string[]]>([
    ['passes with equal replies', sale('store', failed('none'), ok('a'), ok('a')), []],
    ['passes if one send may have been stored', sale('store', failed('unknown'), failed('none')), []],
    ['fails with different replies', sale('store', ok('a'), ok('b')), ['unequal-replies']],
    [
      'fails if a reply is gone',
      sale('store', ok('a'), { ...failed('unknown'), code: 'ACTOR_REPLY_EXPIRED' }),
      ['unequal-replies'],
    ],
    ['fails without an answered sale', { stored: [] }, ['lost']],
    ['fails with a sale twice', { stored: [1, 1] }, ['repeated']],
    ['fails if a repeat runs after the deletion', { afterDeletion: [1] }, ['repeated']],
    ['fails with a refused sale', sale('refuse', ok('declined')), ['refused-but-applied']],
  ])('%s', (_, changes, rules) => {
    const history = { key: 'till', ...sale('store', ok('a')), stored: [1], afterDeletion: [], ...changes };
    expect(rulesOf(checkTill(history))).toEqual(rules);
  });
});

describe('a group of transfers', () => {
  const calls: TransferCall[] = [ok(undefined), ok(undefined), failed('none')].map((response, index) => ({
    ...{ id: index + 1, from: 'a', to: 'b', cents: 10 },
    response,
  }));

  test.each<[string, { sent?: number[]; received?: number[]; extraCents?: number }, string[]]>([
    ['passes if each debit has its credit', {}, []],
    ['fails without an acknowledged transfer', { sent: [1], received: [1] }, ['lost']],
    ['fails with a transfer twice', { sent: [1, 2, 2], received: [1, 2, 2] }, ['repeated']],
    ['fails with a refused transfer', { sent: [1, 2, 3], received: [1, 2, 3] }, ['refused-but-applied']],
    ['fails without a credit', { received: [1] }, ['unbalanced']],
    ['fails with a credit twice', { received: [1, 2, 2] }, ['unbalanced']],
    ['fails with a credit that has no debit', { received: [1, 2, 3] }, ['unbalanced']],
    ['fails with a wrong balance', { extraCents: 1 }, ['unbalanced']],
    ['fails with credits out of order', { received: [2, 1] }, ['reordered']],
  ])('%s', (_, { sent = [1, 2], received = [1, 2], extraCents = 0 }, rules) => {
    const accounts = new Map([
      ['a', { cents: -10 * sent.length, sent, received: [] }],
      ['b', { cents: 10 * received.length + extraCents, sent: [], received }],
    ]);
    expect(rulesOf(checkTransfers(calls, accounts))).toEqual(rules);
  });
});

describe('a lock or an entity', () => {
  type Row = [holder: string, token: number, fromMs: number, toMs?: number];
  const first: Row[] = [
    ['a', 1, 10],
    ['a', 1, 20],
  ];

  test.each<[string, Row, string[]]>([
    ['passes with a later holder', ['b', 2, 30], []],
    ['passes with a sample that a pause has stretched', ['b', 2, 15, 30], []],
    ['fails with a second holder meanwhile', ['b', 2, 15], ['two-holders']],
    ['fails with a later holder whose token is lower', ['b', 0, 30], ['token-order']],
    ['fails with a later holder whose token is the same', ['b', 1, 30], ['token-order']],
  ])('%s', (_, second, rules) => {
    const holders = new Holders();
    for (const [holder, token, fromMs, toMs = fromMs] of [second, ...first])
      holders.add(holder, { source: 'entity', resource: 'x', holder, token, fromMs, toMs });
    expect(rulesOf(holders.check())).toEqual(rules);
  });
});

describe('a workflow run', () => {
  const result = ['r0', 'r1', 'r2'];
  const effect = (step: number, changes: Partial<Effect> = {}): Effect => ({
    ...{ run: 'order', step, idempotencyKey: `key-${step}`, receipt: `r${step}` },
    ...{ earlierReceipts: result.slice(0, step), requestedMs: step * 10, startedMs: step * 10 + 1 },
    ...changes,
  });
  const effects = [effect(0), effect(1), effect(2)];
  const again = (changes: Partial<Effect>) => ({
    effects: [...effects, effect(1, { receipt: 'r', ...changes })],
  });

  test.each<[string, Partial<WorkflowHistory>, string[]]>([
    ['passes if an interrupted step runs again', again({}), []],
    ['passes if a pause has delayed the body of a step', again({ startedMs: 50 }), []],
    ['fails without a result', { result: undefined }, ['unfinished']],
    ['fails with a result that no step returned', { result: ['r0', 'r1', 'r'] }, ['wrong-result']],
    [
      'fails if a step saw another result of an earlier step',
      again({ earlierReceipts: ['r'] }),
      ['wrong-result'],
    ],
    ['fails if a stored step runs again', again({ requestedMs: 50, startedMs: 51 }), ['step-repeated']],
    ['fails if a step has two keys', again({ idempotencyKey: 'other' }), ['step-key']],
    [
      'fails if two steps share a key',
      { effects: [effect(0), effect(1), effect(2, { idempotencyKey: 'key-1' })] },
      ['step-key'],
    ],
  ])('%s', (_, changes, rules) => {
    expect(rulesOf(checkWorkflows([{ key: 'order', effects, result, ...changes }]))).toEqual(rules);
  });
});

test('a run fails if one kind of operation is too rare', () => {
  const counts = new Map([['add', 3]]);
  expect(checkCoverage(counts, [['add', 3]])).toEqual([]);
  expect(rulesOf(checkCoverage(counts, [['add', 4]]))).toEqual(['too-few']);
  expect(rulesOf(checkCoverage(counts, [['lock', 1]]))).toEqual(['too-few']);
});

test('a run fails if a problem remains after the timeout', async () => {
  expect(await checkProgress('not ready', () => [], -1)).toEqual([]);
  expect(rulesOf(await checkProgress('not ready', () => ['node-1'], -1))).toEqual(['progress']);
});

test.each(['heapBytes', 'diskBytes', 'files'])('a run fails if %s keeps growing', (field) => {
  const usages = (values: number[]) =>
    values.map((value) => ({ heapBytes: 1, diskBytes: 1, files: 1, [field]: value }));
  expect(checkGrowth(usages([1, 8, 10, 11]))).toEqual([]);
  expect(rulesOf(checkGrowth(usages([1, 8, 10, 16])))).toEqual(['growth']);
});

test('replicas must have the same hash', () => {
  const rulesFor = (hash: string): string[] => {
    const reports = new Map([
      ['a', { digest: { index: 7, hash: 'x' }, patchCount: 0 }],
      ['b', { digest: { index: 7, hash }, patchCount: 1 }],
    ]);
    return rulesOf(checkReplicas(reports));
  };
  expect([rulesFor('x'), rulesFor('y')]).toEqual([[], ['unequal-replicas']]);
});
