// Waits for a cluster on PostgreSQL to recover, and describes a run that has failed.
import { setTimeout as pause } from 'node:timers/promises';
import { type Job, replayCommand } from '../job.ts';
import type { Clients } from './clients.ts';

const shownMax = 5;

/** Waits until a call of every kind that started after `sinceMs` has succeeded. */
export async function waitForAllKinds(
  clients: Clients,
  sinceMs: number,
  withinMs: number,
  when: string,
): Promise<void> {
  const missing = (): string => clients.missingSince(sinceMs).join(', ');
  await until(
    () => missing() === '',
    withinMs,
    () => `no ${missing()} succeeds within ${Math.round(withinMs)} ms ${when}`,
  );
}

export async function until(
  isTrue: () => boolean,
  withinMs: number,
  why: string | (() => string),
): Promise<void> {
  const endMs = performance.now() + withinMs;
  while (!isTrue()) {
    if (performance.now() > endMs) throw new Error(typeof why === 'string' ? why : why());
    await pause(20);
  }
}

export function describeViolations(job: Job, violations: readonly string[], faults: number): string {
  return [
    `Seed ${job.seed} violates the invariants of a cluster on PostgreSQL:`,
    ...violations.slice(0, shownMax).map((text) => `  ${text}`),
    `  ${faults} faults.`,
    `  To run it again: ${replayCommand(job)}`,
  ].join('\n');
}
