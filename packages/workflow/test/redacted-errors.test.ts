import { inspect } from 'node:util';
import { type Logger, silentLogger } from '@actor/core';
import { expect, test } from 'vitest';
import { FinalError, type StepOptions } from '../src/index.ts';
import { jobOf, WalletWorld } from './wallet-world.ts';

/** Runs a step that throws, and returns its run's result, and all that the log, a trace and the status have shown. */
async function fail(error: Error, options: StepOptions<unknown>) {
  const [world, shown] = [new WalletWorld(), [] as unknown[]];
  const log = (...line: unknown[]) => void shown.push(line);
  const logger: Logger = { ...silentLogger, info: log, warn: log, error: log, child: () => logger };
  world.logger = logger;
  world.interceptors = [
    { step: async (_, next) => next().then((answer) => log('error' in answer && answer.error)) },
  ];
  const jobs = await world.boot(
    jobOf((run) =>
      run.step('pay', () => Promise.reject(error), options).catch(({ message }: Error) => message),
    ),
  );
  await world.settle(jobs.get('1').start(''));
  let result: unknown;
  for (let polls = 0; polls < 8; polls++) {
    await world.pass(300);
    const { result: found, ...status } = await world.settle(jobs.get('1').status());
    shown.push(status);
    result = found;
  }
  return { result, shown: inspect(shown, { depth: 8 }) };
}

test.each<[string, Error, StepOptions<unknown>['retry'], string | undefined]>([
  ['is retried', new Error('card 4242'), { max: 1, exhausted: 'throw' }, 'card 4242'],
  ['is final', new FinalError('card 4242'), {}, 'card 4242'],
  [
    'is final by its message',
    new Error('card 4242'),
    { when: (error) => !String(error).includes('4242') },
    'card 4242',
  ],
  ['makes the run stuck', new Error('card 4242'), { max: 0 }, undefined],
])('an error that %s is shown only in its redacted form', async (_, error, retry, expected) => {
  const { result, shown } = await fail(error, { retry, redactError: () => new Error('hidden') });
  expect(result).toBe(expected);
  expect(shown).toContain('hidden');
  expect(shown).not.toContain('card 4242');
});

test('a redactError that throws reveals nothing', async () => {
  const { shown } = await fail(new Error('card 4242'), {
    redactError(error) {
      throw error;
    },
  });
  expect(shown).toContain('its redactError has thrown');
  expect(shown).not.toContain('card 4242');
});
