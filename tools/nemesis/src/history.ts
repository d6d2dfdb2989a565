// Records what happens in a run. Every event goes to `history.jsonl`, and memory holds only what the checks need.
import { appendFileSync, closeSync, mkdtempSync, openSync, rmSync } from 'node:fs';
import { tmpdir } from 'node:os';
import { join } from 'node:path';
import { Holders } from './checks/holders.ts';
import type { Violation } from './checks/violation.ts';
import { nowMs } from './clock.ts';
import type { Effect, ResourceUsage, Sample } from './messages.ts';

export class Tally {
  readonly counts: Map<string, number> = new Map();

  add(name: string): void {
    this.counts.set(name, this.of(name) + 1);
  }

  of(name: string): number {
    return this.counts.get(name) ?? 0;
  }
}

export class History {
  /** The folder with the history and the logs. */
  readonly dir: string = mkdtempSync(join(tmpdir(), 'nemesis-'));
  readonly acknowledged: Tally = new Tally();
  readonly failures: Tally = new Tally();
  readonly faults: Tally = new Tally();
  /** Counts ownership samples, repeated replies, deploys, and the leaders of mixed clusters. */
  readonly observed: Tally = new Tally();
  readonly holders: Holders = new Holders();
  /** The effects of the workflow runs that await their audit. */
  readonly effects: Map<string, Effect[]> = new Map();
  readonly usages: ResourceUsage[] = [];
  readonly violations: Violation[] = [];
  readonly #file = openSync(this.fileOf('history.jsonl'), 'a');

  get hasFailed(): boolean {
    return this.violations.length > 0;
  }

  fileOf(name: string): string {
    return join(this.dir, name);
  }

  write(event: string, fields: object): void {
    appendFileSync(this.#file, `${JSON.stringify({ atMs: Math.round(nowMs()), event, ...fields })}\n`);
  }

  violate(...violations: readonly Violation[]): void {
    for (const violation of violations) {
      this.violations.push(violation);
      this.write('violation', violation);
    }
  }

  addSample(node: string, sample: Sample): void {
    this.holders.add(node, sample);
    this.observed.add(`samples of ${sample.source}`);
    this.write('sample', {
      node,
      resource: sample.resource,
      token: sample.token,
      fromMs: Math.round(sample.fromMs),
    });
  }

  addEffect(node: string, effect: Effect): void {
    this.effects.get(effect.run)?.push(effect);
    this.write('effect', { node, ...effect });
  }

  remove(): void {
    closeSync(this.#file);
    rmSync(this.dir, { recursive: true, force: true });
  }
}
