import { type Logger, silentLogger } from '@actor/core';
import { Simulation } from '@actor/core/testkit';
import { expect, test } from 'vitest';
import { AuditLog, type Rejection } from '../src/audit-log.ts';

const wrongToken: Rejection = { reason: 'invalid credentials', route: 'POST /leave', right: 'change' };

function floodedLog() {
  const lines: unknown[] = [];
  const logger: Logger = { ...silentLogger, warn: (fields) => void lines.push(fields), child: () => logger };
  const simulation = new Simulation();
  const log = new AuditLog({ logger, runtime: simulation.runtime('a') });
  for (let count = 0; count < 1_000; count += 1) log.reject(wrongToken);
  return { log, lines, simulation };
}

test('a flood of wrong tokens is logged as ten lines and a count each minute', async () => {
  const { log, lines, simulation } = floodedLog();
  expect(lines).toHaveLength(10);
  await simulation.advance(60_000);
  log.reject(wrongToken);
  expect(lines.slice(10)).toEqual([{ reason: 'invalid credentials', omitted: 990 }, wrongToken]);
});

test("a flood of wrong tokens doesn't hide a user who lacks a permission", () => {
  const { log, lines } = floodedLog();
  log.reject({ ...wrongToken, reason: 'missing permission', subject: 'bob' });
  expect(lines.at(-1)).toMatchObject({ subject: 'bob' });
});

test('closing the log writes the count of omitted lines once', async () => {
  const { log, lines, simulation } = floodedLog();
  log.close();
  log.reject(wrongToken);
  await simulation.advance(60_000);
  expect(lines.slice(10)).toEqual([{ reason: 'invalid credentials', omitted: 990 }, wrongToken]);
});

test('a read that keeps being repeated is logged again after ten minutes', async () => {
  const { log, simulation } = floodedLog();
  const logged = [];
  for (let minute = 0; minute <= 20; minute += 1) {
    if (!log.isRepeatedRead('bob', { id: '7' })) logged.push(minute);
    await simulation.advance(60_000);
  }
  expect(logged).toEqual([0, 10, 20]);
});
