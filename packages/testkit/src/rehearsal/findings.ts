// Collects what a rehearsal finds, and formats it. Problems are grouped by their fields, never by their message.

import { isActorError, type Logger, silentLogger } from '@actor/core';
import { isError, messageOf } from '@actor/core/plugin';

/** What is wrong with one entity or run. */
export interface RehearsalProblem {
  /** `unreadable` is an entity that can't be loaded or started. `error` is any other failure that the node has logged. */
  readonly kind:
    | 'unhosted'
    | 'unreadable'
    | 'missing-field'
    | 'stuck'
    | 'dead-letter'
    | 'undelivered'
    | 'error';
  /** The entity type or workflow. For a message, `type` and `id` name its receiver. */
  readonly type: string;
  readonly id: string;
  /** The version in which the state is stored. */
  readonly version?: number | undefined;
  /** The name of the step, message or field. */
  readonly at?: string | undefined;
  /** The error's code, or else its name. */
  readonly code?: string | undefined;
  readonly message: string;
}

/** The result of {@link rehearse}. */
export interface RehearsalReport {
  /** The numbers of entities that were loaded, of open runs that were replayed, and of messages that were waiting. */
  readonly tried: { readonly entities: number; readonly runs: number; readonly messages: number };
  /** Says what the rehearsal has left out. */
  readonly notTried: readonly string[];
  /** The problems, grouped by all fields but `id` and `message`. The message is that of the first id. */
  readonly causes: readonly (Omit<RehearsalProblem, 'id'> & { readonly ids: readonly string[] })[];
}

export const formatCount = (count: number): string => count.toLocaleString('en-US');

export function describeError(error: unknown): Pick<RehearsalProblem, 'code' | 'message'> {
  const code = isError(error) ? String(Reflect.get(error, 'code') ?? error.name) : undefined;
  return { code, message: messageOf(error) };
}

export class Findings {
  readonly tried = { entities: 0, runs: 0, messages: 0 };
  /** The runs that the export had as stuck, as `type/id`. The new code is not why their messages fail. */
  readonly stuckBefore: Set<string> = new Set();
  readonly #skipped = new Map<string, number>();
  readonly #problems = new Map<string, RehearsalProblem>();

  skip(what: string, count = 0): void {
    this.#skipped.set(what, (this.#skipped.get(what) ?? 0) + count);
  }

  add(problem: RehearsalProblem): void {
    if (problem.kind !== 'stuck' && this.stuckBefore.has(`${problem.type}/${problem.id}`)) return;
    // The default name of a call is "type.ask id", which would give each receiver a group of its own.
    const at = problem.at?.replace(/^([\w-]+\.[\w-]+) .*/s, '$1');
    const key = JSON.stringify([problem.kind, problem.type, problem.id, at, problem.code]);
    if (!this.#problems.has(key)) this.#problems.set(key, { ...problem, at });
  }

  /** Returns a logger that records the failures. A run may be cancelled or deleted later, so only the log has them all. */
  logger(bindings: object = {}): Logger {
    const log =
      (level: string) =>
      (fields: object | string, text = typeof fields === 'string' ? fields : '') => {
        const line: Partial<Record<string, string>> = {
          ...bindings,
          ...(typeof fields === 'object' && fields),
        };
        const { entities: type = '', entity: id = '', err, step, method, suppressedLevel = level } = line;
        if ('cancelCode' in line)
          this.skip(`the later steps of the runs of ${type} that were cancelled (${line['cancelCode']})`, 1);
        const isFailedReminder = 'reminder' in line && !isActorError(err, 'ACTOR_REFUSED');
        if (level !== 'error' && (err === undefined || (suppressedLevel === 'debug' && !isFailedReminder)))
          return;
        const kind = level === 'error' && 'step' in line ? 'stuck' : 'error';
        const at = [step, method].find((name) => typeof name === 'string');
        this.add({ kind, type, id, at, ...describeError(err ?? text) });
      };
    const child = (more: object): Logger => this.logger({ ...bindings, ...more });
    return { ...silentLogger, debug: log('debug'), warn: log('warn'), error: log('error'), child };
  }

  report(ignore: ((problem: RehearsalProblem) => boolean) | undefined): RehearsalReport {
    const causes = new Map<string, Omit<RehearsalProblem, 'id'> & { ids: string[] }>();
    const reported = new Set<string>();
    const isLogged = ({ kind }: RehearsalProblem): number => Number(kind === 'error');
    for (const problem of [...this.#problems.values()].sort((a, b) => isLogged(a) - isLogged(b))) {
      const { id, ...cause } = problem;
      const { kind, type, version, at, code } = cause;
      // One fault is logged several times, such as for each attempt before a dead letter.
      if (kind === 'error' && reported.has(`${type}/${id}`)) continue;
      const isIgnored = ignore?.(problem) === true;
      if (kind === 'error' ? !isIgnored : kind !== 'missing-field') reported.add(`${type}/${id}`);
      if (isIgnored) {
        this.skip('problems that the option "ignore" accepts', 1);
        continue;
      }
      const key = JSON.stringify([kind, type, version, at, code]);
      if (!causes.has(key)) causes.set(key, { ...cause, ids: [] });
      causes.get(key)?.ids.push(id);
    }
    const notTried = Array.from(this.#skipped, ([what, count]) =>
      count ? `${what}: ${formatCount(count)}` : what,
    );
    return { tried: this.tried, notTried, causes: [...causes.values()] };
  }
}

/** @param idsMax - how many ids to list for each cause */
export function formatReport({ tried, notTried, causes }: RehearsalReport, idsMax: number): string {
  const lines = causes.flatMap(({ kind, type, version, at, code, message, ids }) => [
    [
      `${kind}: ${formatCount(ids.length)} of ${type || 'the node'}`,
      version && `version ${version}`,
      at && `at "${at}"`,
      code,
    ]
      .filter(Boolean)
      .join(', '),
    `  ${message}`,
    `  ids: ${ids.slice(0, idsMax).join(', ')}${ids.length > idsMax ? ', …' : ''}`,
  ]);
  return (
    [
      ...lines,
      `Tried ${formatCount(tried.entities)} entities, ${formatCount(tried.runs)} open runs and ${formatCount(tried.messages)} waiting messages.`,
      ...notTried.map((what) => `Left out ${what}`),
      causes.length === 0 ? 'The rehearsal found no problem.' : 'The rehearsal failed.',
    ]
      // Ids and messages come from the application's users, and must not control the terminal.
      .map((line) => line.replaceAll(/\p{Cc}/gu, ' '))
      .join('\n')
  );
}
