import { expect, test } from 'vitest';
import { type StoredRun, buildTimeline } from '../src/page/timeline.ts';

const stepsOf = (state: string, rest: Partial<StoredRun>): readonly string[] =>
  buildTimeline({ summary: { state }, sinceMs: 0, entries: [], ...rest }).map(
    ({ title, is }) => `${title}: ${is}`,
  );

test('the timeline shows a started step as running, and hides internal history entries', () => {
  expect(
    stepsOf('running', {
      entries: [{ kind: 'format', name: 'hashed keys', is: 'done', atMs: 0 }],
      waits: {
        'step 1 pay': { tries: 0, start: { process: 'p' } },
        'step 1 mail': { tries: 1, dueMs: 5, start: {} },
      },
    }),
  ).toEqual(['pay: running', 'mail: waiting']);
});

test('a running workflow that has not recorded the start of a step shows a placeholder for the running step', () => {
  expect(stepsOf('running', {})).toEqual(['the next step: running']);
});

test('a step that the engine could not finish is shown as stuck', () => {
  const fault = { name: 'WorkflowError', message: 'too large' };
  expect(stepsOf('stuck', { waits: { 'step 1 pay': { tries: 0, fault } } })).toEqual(['pay: stuck']);
});

test('a step that has used up its attempts is stuck, until a cancellation abandons it', () => {
  const entries = [{ kind: 'strict', name: 'a strict run', is: 'done', atMs: 0 }] as const;
  const wait = { tries: 0, fault: { name: 'Error', message: 'down' } };
  const waits = { 'step 1 ship': wait };
  const cancellation = { why: 'late' };
  expect(stepsOf('stuck', { entries, waits })).toEqual(['ship: stuck']);
  expect(stepsOf('stuck', { entries, cancellation, waits: { ...waits, 'undo 1 pay': wait } })).toEqual([
    'ship: abandoned',
    'undo pay: stuck',
  ]);
});

test('an abandoned step comes before the undos that have followed it', () => {
  const entries = [{ kind: 'undo', name: 'pay', is: 'done', atMs: 9 }] as const;
  const waits = { 'step 1 ship': { tries: 1, dueMs: 99 } };
  expect(stepsOf('stuck', { entries, waits, cancellation: { why: 'late' } })).toEqual([
    'ship: abandoned',
    'undo pay: done',
  ]);
});

test('the timeline has no start for a call, whose duration is not recorded', () => {
  const entries = [
    { kind: 'step', name: 'plain', is: 'done', atMs: 30, tookMs: 10 },
    { kind: 'call', name: 'wallet.pay ann', is: 'done', atMs: 50 },
  ] as const;
  const steps = buildTimeline({ summary: { state: 'done' }, sinceMs: 0, entries });
  expect(steps.map(({ fromMs }) => fromMs)).toEqual([20, undefined]);
});
