// Receives what the application's code does on the node of a rehearsal. The library reports each failure explicitly. Of
// a log line, only the level and the logger decide what it means, because the application can log any fields.

import { type Interceptor, type Logger, silentLogger } from '@actor/core';
import {
  aboutEntity,
  type ObservedFailure,
  type ObservedReminder,
  type ObservedRun,
  type WorkObserver,
} from '@actor/core/internal';
import { originalError, messageOf } from '@actor/core/plugin';
import type { EntityChecks } from './entity-checks.ts';
import { describeError, keyOf } from './findings.ts';
import type { NetworkGuard } from './network-guard.ts';
import type { Rehearsal } from './context.ts';

export class NodeObserver implements WorkObserver {
  phase: 'import' | 'check' | 'run' | 'undo' = 'import';
  readonly #checks: EntityChecks;
  readonly #rehearsal: Rehearsal;
  readonly #guard: NetworkGuard;
  /** The errors that the library has reported. It also logs them. */
  readonly #reported = new WeakSet<object>();

  constructor(rehearsal: Rehearsal, checks: EntityChecks, guard: NetworkGuard) {
    this.#rehearsal = rehearsal;
    this.#checks = checks;
    this.#guard = guard;
  }

  /** The import runs none of the application's work. The last phase cancels runs, which may rightly fail other code. */
  get #isRecording(): boolean {
    return this.phase === 'check' || this.phase === 'run';
  }

  readonly interceptor: Interceptor = {
    handle: ({ recipient, name }, next) => {
      const { entities: type = '', entity: id = '' } = aboutEntity(recipient);
      if (this.#isRecording) this.#checks.countDelivery(keyOf({ type, id }), name);
      return next();
    },
    step: async ({ workflow: type, runId: id, kind, name: step }, next) => {
      const answer = await next();
      if (kind !== 'undo') return;
      const { findings, outcomes } = this.#rehearsal;
      outcomes.markUndoTried({ type, id, step });
      if (this.phase === 'undo' && 'error' in answer)
        findings.add({ kind: 'undo', type, id, step, ...describeError(answer.error) });
    },
  };

  readonly beforeRead = async (key: string): Promise<void> => {
    if (this.phase !== 'import') await this.#checks.beforeRead(key);
  };

  onFailure({ type = '', id = '', at, step, error }: ObservedFailure): void {
    if (!this.#isRecording) return;
    if (typeof error === 'object' && error !== null) this.#reported.add(error);
    this.#rehearsal.findings.addFailure({ type, id, at, step, ...describeError(error) });
  }

  onReminder(reminder: ObservedReminder): void {
    if (!this.#isRecording) return;
    this.#rehearsal.outcomes.updateReminder(reminder);
    this.#checks.markReminded(keyOf(reminder), reminder.message);
  }

  onRun(run: ObservedRun): void {
    if (!this.#isRecording) return;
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
