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
  logger(isRunning: () => boolean, bindings: object = {}): Logger {
    const logger: Logger = {
      ...silentLogger,
      // A node moves the repeated failures of a handler to this level.
      debug: (fields: object | string, message?: string) => {
        if (typeof fields === 'object' && 'suppressedLevel' in fields)
          logger[fields.suppressedLevel === 'error' ? 'error' : 'warn'](fields, message);
      },
      warn: (fields: object | string, message?: string) => {
        if (!isRunning() || typeof fields === 'string' || !('err' in fields)) return;
        const line = formatLine(bindings, fields, message);
        if (!isActorError(fields.err)) this.addError(line);
        else this.addWarning(line);
      },
      error: (fields: object | string, message?: string) => {
        if (isRunning()) this.addError(formatLine(bindings, fields, message));
      },
      child: (more) => this.logger(isRunning, { ...bindings, ...more }),
    };
    return logger;
  }
}

function formatLine(bindings: object, fields: object | string, message = ''): string {
  if (typeof fields === 'string') return formatLine(bindings, {}, fields);
  const { entities, entity, err }: Record<string, unknown> = { ...bindings, ...fields };
  const subject = [entities, entity].filter((part) => typeof part === 'string').join('/');
  return [subject, message, err === undefined ? '' : messageOf(err)].filter(Boolean).join(': ');
}
