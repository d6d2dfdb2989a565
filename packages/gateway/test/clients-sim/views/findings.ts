// Collects the violations of a run, and counts how often each rule was checked and each event happened. A rule that
// is never checked would pass forever.
import type { Simulation } from '@actor/core/testkit';

const readerKinds = ['page', 'node', 'http'] as const;
export type ReaderKind = (typeof readerKinds)[number];

const readerRules = ['committed', 'fresh', 'monotonic', 'convergence', 'queueing', 'privacy'] as const;

const rules = [
  ...readerRules.flatMap((rule) => readerKinds.map((kind) => `${rule} (${kind})` as const)),
  'schema (page)',
  'schema (http)',
  'confirmed',
  'own-write',
  'revoked',
  'thrown',
  'forbidden',
  'deleted',
  'interceptor',
  'past-owner',
  'current-owner',
  'presence-state',
  'presence-gap',
  'presence-ghost',
  'presence-convergence',
  'run-committed',
  'run-monotonic',
  'run-own-write',
  'run-convergence',
] as const;
export type Rule = (typeof rules)[number];

const events = [
  'crash',
  'leave',
  'partition',
  'pause',
  'socket cut',
  'socket stalled',
  'socket slow',
  'relayed session',
  'page reload',
  'page offline',
  'page recovered',
  'watch cancelled',
  'ask cancelled',
  'stale view',
  'not live at a reply',
  'save',
  'append',
  'changed state',
  'recorded event',
  'delete',
  'unsaved change',
  'handler crash',
  'rejected write',
  'outbox delivery',
  'outbox rollback',
  'lost database reply',
  'late database write',
  'write found by a reload',
  'owner without views',
  'gateway without the view',
  'owner without a field',
  'presence move',
  'run cancelled',
  'seed without consensus',
  'seed with a large state',
  'seed with a crowd',
] as const;
export type Event = (typeof events)[number];

export type Counts = Map<Rule | Event, number>;

export const createCounts = (): Counts => new Map([...rules, ...events].map((name) => [name, 0]));

export class Findings {
  readonly violations: string[] = [];
  readonly #simulation: Simulation;
  readonly #counts: Counts;

  /** @param counts - The totals of all runs so far, to which this run adds. */
  constructor(simulation: Simulation, counts: Counts) {
    this.#simulation = simulation;
    this.#counts = counts;
  }

  count(name: Rule | Event, times = 1): void {
    this.#counts.set(name, (this.#counts.get(name) ?? 0) + times);
  }

  check(rule: Rule, holds: boolean, describe: () => string): void {
    this.count(rule);
    if (!holds) this.fail(rule, describe());
  }

  fail(rule: Rule | 'survival', text: string): void {
    this.violations.push(`${rule}: ${text} (at ${Math.round(this.#simulation.nowMs)} ms)`);
  }
}
