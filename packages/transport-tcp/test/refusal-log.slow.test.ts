import { silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { RefusalLog } from '../src/refusal-log.ts';

test('a refusal reason is logged immediately, then at growing intervals with the suppressed count', async () => {
  const simulation = new Simulation();
  const warned: object[] = [];
  const counted: unknown[] = [];
  const log = new RefusalLog(
    { ...silentLogger, warn: (fields: object | string) => void warned.push(fields as object) },
    simulation.runtime('a'),
    { add: (_, labels) => void counted.push(labels?.['reason']) },
  );
  for (let times = 0; times < 100; times += 1) log.add('malformed', { from: 'x' });
  log.add('version', { from: 'x' });
  // A duplicate is normal when two nodes dial each other simultaneously, so it is not a warning.
  log.add('duplicate', { from: 'x' });
  await simulation.advance(10_001);
  log.add('malformed', { from: 'y' });
  expect(warned).toEqual([
    { reason: 'malformed', suppressed: 0, from: 'x' },
    { reason: 'version', suppressed: 0, from: 'x' },
    { reason: 'malformed', suppressed: 99, from: 'y' },
  ]);
  expect(counted).toHaveLength(103);
  warned.length = 0;
  for (let second = 0; second < 86_400; second += 10) {
    log.add('malformed', { from: 'z' });
    await simulation.advance(10_000);
  }
  // There are ten warnings in the first two and a half hours, then one per hour.
  expect(warned.length).toBeLessThan(35);
});
