// Writes a node's log to its standard output, which the test redirects to a file.
import { inspect } from 'node:util';
import type { Logger } from '@actor/core';
import { nowMs } from '../clock.ts';

/** Returns a logger whose lines start with the time on the clock of the history. */
export function lineLogger(bindings: object = {}): Logger {
  const write = (level: string) => (fields: object | string, message?: string) => {
    const [text, details] = typeof fields === 'string' ? [fields, {}] : [message, fields];
    const shown = inspect({ ...bindings, ...details }, { breakLength: Infinity, depth: 4 });
    console.log(`${nowMs().toFixed(0)} ${level} ${text} ${shown.replaceAll(/\n\s*/g, ' ')}`);
  };
  return {
    trace: () => {},
    debug: () => {},
    info: write('info'),
    warn: write('warn'),
    error: write('error'),
    child: (more) => lineLogger({ ...bindings, ...more }),
  };
}
