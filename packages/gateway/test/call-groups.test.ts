import { expect, test } from 'vitest';
import { CallGroups } from '../src/http/call-groups.ts';

function setUp(callsMax: number) {
  const macrotasks: (() => void)[] = [];
  const groups = new CallGroups({ macrotask: (body) => void macrotasks.push(body) }, callsMax);
  const started: number[] = [];
  const enter = async (...calls: number[]): Promise<void> => {
    for (const call of calls) void Promise.resolve(groups.enter()).then(() => started.push(call));
    await Promise.resolve();
  };
  const runMacrotask = async (): Promise<void> => {
    macrotasks.shift()?.();
    await Promise.resolve();
  };
  return { groups, macrotasks, started, enter, runMacrotask };
}

test('calls that never overlap start at once, and need no macrotask', () => {
  const { groups, macrotasks } = setUp(32);
  expect(groups.enter()).toBeUndefined();
  groups.leave();
  expect(groups.enter()).toBeUndefined();
  expect(macrotasks).toEqual([]);
});

test('calls that arrive while another is open start together and in order, in the next macrotask', async () => {
  const { started, enter, runMacrotask } = setUp(32);
  await enter(1, 2, 3);
  expect(started).toEqual([1]);
  await runMacrotask();
  expect(started).toEqual([1, 2, 3]);
});

test('a group starts as soon as it reaches the limit on calls, and later calls form another', async () => {
  const { started, enter, runMacrotask } = setUp(2);
  await enter(1, 2, 3, 4);
  expect(started).toEqual([1, 2, 3]);
  await runMacrotask();
  expect(started).toEqual([1, 2, 3]);
  await enter(5);
  expect(started).toEqual([1, 2, 3, 4, 5]);
});
