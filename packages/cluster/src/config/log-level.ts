// Wraps a logger so that the current log level is checked for each line. This lets a level change reach child
// loggers that already exist.
//
// The audit log of operator actions, which is a child logger created with `{ audit: true }`, is an exception.
// It logs `info` and above at every `logLevel`, so that an operator can't turn it off by changing a setting.

import type { Logger } from '@actor/core';
import type { LogLevel } from './cluster-config.ts';

const logMethods = ['trace', 'debug', 'info', 'warn', 'error'] as const;
const logLevels: readonly LogLevel[] = [...logMethods, 'silent'];

/**
 * Returns a logger that filters lines by the current level.
 * @param logger - a child logger that only this node uses, because its `level` property is overwritten
 */
export function withDynamicLevel(logger: Logger, currentLevel: () => LogLevel | undefined): Logger {
  const wrapper = Object.create(logger) as { -readonly [Name in keyof Logger]: Logger[Name] };
  const isEnabled = (rank: number): boolean => {
    const level = currentLevel();
    if (level === undefined) return true;
    if ('level' in logger && typeof logger.level === 'string' && logger.level !== level) logger.level = level;
    return rank >= logLevels.indexOf(level);
  };
  for (const [rank, method] of logMethods.entries())
    wrapper[method] = (fields: object | string, message?: string): void => {
      if (!isEnabled(rank)) return;
      if (typeof fields === 'string') logger[method](fields);
      else logger[method](fields, message);
    };
  // `steadyLogger` asks before it prepares a line.
  const { isLevelEnabled } = logger as { isLevelEnabled?: (level: string) => boolean };
  Reflect.set(
    wrapper,
    'isLevelEnabled',
    (level: LogLevel) => isEnabled(logLevels.indexOf(level)) && isLevelEnabled?.call(logger, level) !== false,
  );
  // Without a `logLevel`, a silent logger is the application's own choice to log nothing.
  const auditLevel = (): LogLevel =>
    currentLevel() === undefined && Reflect.get(logger, 'level') === 'silent' ? 'silent' : 'info';
  wrapper.child = (bindings) =>
    withDynamicLevel(logger.child(bindings), bindings['audit'] === true ? auditLevel : currentLevel);
  return wrapper;
}
