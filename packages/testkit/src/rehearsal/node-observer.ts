// Receives what the application's code does on the node of a rehearsal. The library reports each failure explicitly. Of
// a log line, only the level and the logger decide what it means, because the application can log any fields.

import { type Logger, silentLogger } from '@actor/core';
import type { ObservedFailure, ObservedReminder, ObservedRun, WorkObserver } from '@actor/core/internal';
import { originalError, messageOf } from '@actor/core/plugin';
import { describeError, keyOf } from './findings.ts';
import type { NetworkGuard } from './network-guard.ts';
import type { Rehearsal } from './context.ts';

/** Observes one process. */
export class NodeObserver implements WorkObserver {
  readonly #rehearsal: Rehearsal;
  readonly #guard: NetworkGuard;
  /** The errors that the library has reported. It also logs them. */
  readonly #reported = new WeakSet<object>();
  /** False during the import, whose node runs none of the application's work. */
  readonly #isRecording: boolean;

  constructor(rehearsal: Rehearsal, guard: NetworkGuard, isRecording: boolean) {
    this.#rehearsal = rehearsal;
    this.#guard = guard;
    this.#isRecording = isRecording;
  }

  onFailure({ type = '', id = '', at, step, error }: ObservedFailure): void {
    if (!this.#isRecording) return;
    if (typeof error === 'object' && error !== null) this.#reported.add(error);
    this.#rehearsal.findings.addFailure({ type, id, at, step, ...describeError(error) });
  }

  onReminder(reminder: ObservedReminder): void {
    this.#rehearsal.outcomes.updateReminder(reminder);
  }

  onRun(run: ObservedRun): void {
    const { findings, outcomes } = this.#rehearsal;
    const { type, id, state, step, error = { message: 'The run is stuck.' } } = run;
    outcomes.updateRun(run);
    if (state === 'stuck') findings.add({ kind: 'stuck', type, id, step, ...error });
  }

  mayRetry(type: string, id: string): boolean {
    return !this.#guard.hasRefused(keyOf({ type, id }));
  }

  /** @param bindings - those of `child`, which name the entity of a `ctx.log` */
  createLogger(bindings: Readonly<Record<string, unknown>> = {}): Logger {
    const { findings } = this.#rehearsal;
    const [type = '', id] = [bindings['entities'], bindings['entity']] as (string | undefined)[];
    const log = (level: 'warn' | 'error', fields: unknown, text?: string): void => {
      const { err } = Object(fields) as { readonly err?: object };
      if (!this.#isRecording || (err !== undefined && this.#reported.has(originalError(err) as object)))
        return;
      const said = typeof fields === 'string' ? fields : text;
      const message = [said, err && messageOf(err)].filter(Boolean).join(': ');
      if (level === 'error')
        findings.addFailure({ type, id: id ?? '', code: describeError(err).code, message });
      else if (id !== undefined) findings.warn({ kind: 'logged', type, id, message });
    };
    return {
      ...silentLogger,
      warn: log.bind(undefined, 'warn'),
      error: log.bind(undefined, 'error'),
      child: (more) => this.createLogger({ ...bindings, ...more }),
    };
  }
}
