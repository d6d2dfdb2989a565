/* oxlint-disable unicorn/no-single-promise-in-promise-methods, typescript/await-thenable -- the subject of these tests */

import { expect, test } from 'vitest';
import { raceOfEntrant } from '../src/replay/race-entrants.ts';

const isEnteringRace = (promise: object): boolean => raceOfEntrant(promise) !== undefined;
const capturedRace = Promise.race.bind(Promise);

/** Returns whether a promise was entering a race when `subscribe` called its `then`. */
async function isEntering(subscribe: (promise: Promise<number>) => Promise<unknown>): Promise<boolean[]> {
  const seen: boolean[] = [];
  const promise = Promise.resolve(1);
  const then = promise.then.bind(promise);
  // oxlint-disable-next-line unicorn/no-thenable -- this is a promise
  void Object.assign(promise, { then: (...all: []) => (seen.push(isEnteringRace(promise)), then(...all)) });
  await subscribe(promise);
  return [...seen, isEnteringRace(promise)];
}

test('a promise enters a race only if it is passed directly to Promise.race or Promise.any', async () => {
  expect(await isEntering((one) => Promise.race([one]))).toEqual([true, false]);
  expect(await isEntering((one) => capturedRace([one]))).toEqual([true, false]);
  expect(await isEntering((one) => Promise.any(new Set([one])))).toEqual([true, false]);
  expect(await isEntering((one) => Promise.all([one]))).toEqual([false, false]);
  expect(await isEntering((one) => Promise.race([Promise.all([one])]))).toEqual([false, false]);
  function* lazily(one: Promise<number>) {
    yield one.then(String);
  }
  expect(await isEntering((one) => Promise.race(lazily(one)))).toEqual([false, false]);
});

test('the wrapped functions behave like the built-in ones', async () => {
  class Special<T> extends Promise<T> {}
  expect(Special.race([1])).toBeInstanceOf(Special);
  expect([Promise.race.name, Promise.any.length]).toEqual(['race', 1]);
  await expect(Promise.race(5 as never)).rejects.toBeInstanceOf(TypeError);
  await expect(Promise.any([])).rejects.toBeInstanceOf(AggregateError);
  expect(await Promise.any([Promise.reject(new Error('no')), 2])).toBe(2);
});
