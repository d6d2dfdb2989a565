// Validates the names and times that a workflow function passes to `run`.

import type { ActorError } from '@actor/core';
import { optionsError, shown } from '@actor/core/plugin';
import { timeMaxMs } from '../history/step-options.ts';

/**
 * Returns a function that computes the deadline of a wait. A time in the past makes the wait end immediately.
 */
export function createDeadlineCalculator(time: number | Date): (nowMs: number) => number {
  const ms = typeof time === 'object' && time !== null ? Number(time) : time;
  if (typeof ms !== 'number' || !(ms <= timeMaxMs))
    throw invalidArgument('time', 'a number of milliseconds or a Date', time);
  return (nowMs) => Math.max(nowMs, typeof time === 'number' ? nowMs + ms : ms);
}

export function validateStepName(name: unknown): void {
  if (typeof name !== 'string' || !/^[^\0\p{Surrogate}]+$/u.test(name) || name.length > 200)
    throw invalidArgument('name', 'a string of 1 to 200 characters without U+0000', name);
}

export const invalidArgument = (path: string, what: string, value: unknown): ActorError =>
  optionsError([{ path, message: `must be ${what}, not ${shown(value)}` }]);
