// Collects what a rehearsal finds, and formats it. Problems are grouped by their fields, never by their message.

import type { Logger } from '@actor/core';
import { isError, messageOf } from '@actor/core/plugin';
import { failureLogger } from '../error-log.ts';

/** The entities or runs that have the same problem. */
export interface RehearsalCause {
  /** `unreadable` is an entity that can't be loaded or started. `error` is any other failure that the node has logged. */
  readonly kind: 'unreadable' | 'missing-field' | 'stuck' | 'dead-letter' | 'undelivered' | 'error';
  /** The entity type or workflow. For a message, `type` and `ids` name the receivers. */
  readonly type: string;
  /** The version in which the state is stored. */
  readonly version?: number | undefined;
  /** The name of the message or field. */
  readonly at?: string | undefined;
  /** The error's code, or else its name. */
  readonly code?: string | undefined;
  /** The error message of the first id. */
  readonly message: string;
  /** The other error messages, each after the first id that had it. They don't divide a cause, because they may contain data. */
  readonly otherMessages: readonly string[];
  readonly ids: readonly string[];
  /** The steps at which the runs have failed. They don't divide a cause, because a step's name may contain an id. */
  readonly steps: readonly string[];
}

export type Problem = Omit<RehearsalCause, 'otherMessages' | 'ids' | 'steps'> & {
  readonly id: string;
  readonly step?: string | undefined;
};

/** The result of {@link rehearse}. */
export interface RehearsalReport {
  /** The numbers of entities that were loaded, of open runs that were replayed, and of messages that were waiting. */
  readonly tried: { readonly entities: number; readonly runs: number; readonly messages: number };
  /** Says what the rehearsal has left out. */
  readonly notTried: readonly string[];
  readonly causes: readonly RehearsalCause[];
}

export const formatCount = (count: number): string => count.toLocaleString('en-US');

export function describeError(error: unknown): Pick<Problem, 'code' | 'message'> {
  const code = isError(error) ? String(Reflect.get(error, 'code') ?? error.name) : undefined;
  return { code, message: messageOf(error) };
}

const asText = (value: unknown): string | undefined => (typeof value === 'string' ? value : undefined);

export class Findings {
  readonly tried = { entities: 0, runs: 0, messages: 0 };
  /** The runs that the export had as stuck, as `type/id`. The new code is not why their messages fail. */
  readonly stuckBefore: Set<string> = new Set();
  /** The last failure that each entity has logged, by `type/id`. */
  readonly logged: Map<string, Problem> = new Map();
  readonly logger: Logger = failureLogger((_, { entities, entity, err, step, method }, text) => {
    const [type = '', id = ''] = [entities, entity].map(asText);
    const place = { type, id, step: asText(step), at: asText(method) };
    this.logged.set(`${type}/${id}`, { kind: 'error', ...place, ...describeError(err ?? text) });
  });
  readonly #problems: Problem[] = [];
  readonly #skipped = new Map<string, number>();

  skip(what: string, count = 0): void {
    this.#skipped.set(what, (this.#skipped.get(what) ?? 0) + count);
  }

  add(problem: Problem): void {
    this.#problems.push(problem);
  }

  report(): RehearsalReport {
    // The log repeats the other problems, such as with each attempt before a dead letter.
    for (const { type, id } of this.#problems) this.logged.delete(`${type}/${id}`);
    const groups = new Map<string, [Problem, ...Problem[]]>();
    for (const problem of [...this.#problems, ...this.logged.values()]) {
      const { kind, type, version, at, code, id } = problem;
      if (this.stuckBefore.has(`${type}/${id}`)) continue;
      const key = JSON.stringify([kind, type, version, at, code]);
      if (groups.has(key)) groups.get(key)?.push(problem);
      else groups.set(key, [problem]);
    }
    const causes = Array.from(groups.values(), toCause);
    const notTried = Array.from(this.#skipped, ([what, count]) =>
      count ? `${what}: ${formatCount(count)}` : what,
    );
    return { tried: this.tried, notTried, causes };
  }
}

function toCause(problems: readonly [Problem, ...Problem[]]): RehearsalCause {
  const { kind, type, version, at, code, message } = problems[0];
  const linesByMessage = new Map<string, string>();
  for (const one of problems)
    if (one.message !== message && !linesByMessage.has(one.message))
      linesByMessage.set(one.message, `${one.id}: ${one.message}`);
  const ids = [...new Set(problems.map(({ id }) => id))];
  const steps = [...new Set(problems.flatMap(({ step }) => step ?? []))];
  return { kind, type, version, at, code, message, otherMessages: [...linesByMessage.values()], ids, steps };
}

/** @param idsMax - how many ids and other messages to list for each cause */
export function formatReport({ tried, notTried, causes }: RehearsalReport, idsMax: number): string {
  const list = (all: readonly string[]): string =>
    `${all.slice(0, idsMax).join(', ')}${all.length > idsMax ? ', …' : ''}`;
  const lines: string[] = [];
  for (const { kind, type, version, at, code, message, otherMessages, ids, steps } of causes) {
    const cause = [type || 'the node', version && `version ${version}`, at && `at "${at}"`, code];
    lines.push(`${kind}: ${formatCount(ids.length)} of ${cause.filter(Boolean).join(', ')}`);
    lines.push(`  ${message}`, `  ids: ${list(ids)}`);
    if (steps.length > 0) lines.push(`  steps: ${list(steps)}`);
    if (otherMessages.length > 0) lines.push(`  ${formatCount(otherMessages.length)} other message(s):`);
    for (const other of otherMessages.slice(0, idsMax)) lines.push(`    ${other}`);
  }
  lines.push(
    `Tried ${formatCount(tried.entities)} entities, ${formatCount(tried.runs)} open runs and ${formatCount(tried.messages)} waiting messages.`,
    ...notTried.map((what) => `Left out ${what}`),
    causes.length === 0 ? 'The rehearsal found no problem.' : 'The rehearsal failed.',
  );
  // Ids and messages come from the application's users, and must not control the terminal.
  return lines.map((line) => line.replaceAll(/\p{Cc}/gu, ' ')).join('\n');
}
