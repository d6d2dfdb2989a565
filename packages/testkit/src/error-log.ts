// Collects the warnings and errors that the nodes of a test log, so that the test can fail with them.

import { isActorError, type Logger, silentLogger } from '@actor/core';
import { messageOf } from '@actor/core/plugin';

const linesMax = 5;

export class ErrorLog {
  /** The first distinct unexpected errors. They include logged errors and errors thrown by application code. */
  readonly errors: Set<string> = new Set();
  /** The latest warnings about the library's own errors, which crashes and deploys cause too. */
  readonly warnings: string[] = [];
  readonly #expected: readonly RegExp[];

  constructor(expected: readonly RegExp[]) {
    this.#expected = expected;
  }

  addError(line: string): void {
    if (this.errors.size < linesMax && !this.#expected.some((one) => line.search(one) >= 0))
      this.errors.add(line);
  }

  addWarning(line: string): void {
    if (this.warnings.push(line) > linesMax) this.warnings.shift();
  }

  /** Returns a logger for one process. It ignores what the process logs once `isRunning` returns false. */
  logger(isRunning: () => boolean): Logger {
    return failureLogger((level, { entities, entity, err }, message) => {
      if (!isRunning()) return;
      const subject = [entities, entity].filter((part) => typeof part === 'string').join('/');
      const line = [subject, message, err === undefined ? '' : messageOf(err)].filter(Boolean).join(': ');
      if (level === 'warn' && isActorError(err)) this.addWarning(line);
      else this.addError(line);
    });
  }
}

/** Returns a logger that reports every error, and every warning that has an `err`. */
export function failureLogger(
  onFailure: (level: 'warn' | 'error', fields: Readonly<Record<string, unknown>>, message: string) => void,
  bindings: object = {},
): Logger {
  const log = (level: string, fields: object | string, message = ''): void => {
    if (typeof fields !== 'object' || fields === null) return log(level, {}, fields);
    // A node logs the repeated failures of a handler at the debug level, and states their own level.
    const ownLevel = 'suppressedLevel' in fields ? fields.suppressedLevel : level;
    if (ownLevel === 'error' || (ownLevel === 'warn' && 'err' in fields))
      onFailure(ownLevel, { ...bindings, ...fields }, message);
  };
  return {
    ...silentLogger,
    debug: log.bind(undefined, 'debug'),
    warn: log.bind(undefined, 'warn'),
    error: log.bind(undefined, 'error'),
    child: (more) => failureLogger(onFailure, { ...bindings, ...more }),
  };
}
