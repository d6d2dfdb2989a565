// Defines the logger interface. It is structurally compatible with pino, so a pino logger needs no cast and
// core needs no dependency.

import { reduceError, reduceErrorsIn } from '../reduce-error.ts';
import { isError, messageOf } from '../thrown.ts';
import type { NodeId, PeerIdentity } from './node.ts';
import { outsideReplayedCode } from './replayed-code.ts';

export interface LogMethod {
  (fields: object, message?: string): void;
  (message: string): void;
}

/**
 * A structured logger. The library logs membership and leadership changes at
 * `info`, degraded service at `warn`, and single messages at `debug`. Bindings never contain user data.
 */
export interface Logger {
  readonly trace: LogMethod;
  readonly debug: LogMethod;
  readonly info: LogMethod;
  readonly warn: LogMethod;
  readonly error: LogMethod;
  child(bindings: Record<string, unknown>): Logger;
}

/**
 * Returns the log fields for a line about another node. The fields `node` and `incarnation` always identify
 * the node that writes the line, so a peer needs different keys.
 */
export function aboutPeer({ nodeId, incarnation }: Pick<PeerIdentity, 'nodeId' | 'incarnation'>): {
  readonly peer: NodeId;
  readonly peerIncarnation: number;
} {
  return { peer: nodeId, peerIncarnation: incarnation };
}

/**
 * Returns the log fields for a line about an entity or a workflow run: its type as `entities`, and its id as
 * `entity`. The result is empty for the address of any other actor.
 * @experimental
 */
export function aboutEntity(address: string | undefined): {
  readonly entities?: string | undefined;
  readonly entity?: string | undefined;
} {
  const [, entities, entity] = /^entity:\/\/([^/]*)\/(.*)$/s.exec(address ?? '') ?? [];
  return entities === undefined || entity === undefined ? {} : { entities, entity };
}

const noop = (): void => {};

/**
 * A logger that discards everything.
 *
 * @example
 * const system = new ActorSystem({ logger: silentLogger });
 */
export const silentLogger: Logger = {
  trace: noop,
  debug: noop,
  info: noop,
  warn: noop,
  error: noop,
  child: () => silentLogger,
};

/**
 * Returns the default logger outside a node, which prints warnings and errors to the console.
 * @experimental
 */
export function consoleLogger(bindings: object = {}): Logger {
  const method =
    (level: 'warn' | 'error'): LogMethod =>
    (first: object | string, message = '') => {
      const [text, fields] = typeof first === 'string' ? [first, {}] : [message, first];
      const all = reduceFields({ ...bindings, ...fields });
      console[level]('%s', text, ...(Object.keys(all).length > 0 ? [all] : []));
    };
  const child = (more: object): Logger => consoleLogger({ ...bindings, ...more });
  return { ...silentLogger, warn: method('warn'), error: method('error'), child };
}

const levels = ['trace', 'debug', 'info', 'warn', 'error'] as const;

/** A logger that can say in advance whether it would write a line, as pino can. */
type FilteringLogger = Logger & { isLevelEnabled?(level: string): boolean };

/**
 * Wraps the logger of a system, a node or a plugin host, so that every line passes through here. The logger gets each
 * error in its reduced form. If logging a value throws, the line is logged again with its objects converted to strings.
 * @experimental
 */
export function steadyLogger(logger: FilteringLogger): Logger {
  const safe = Object.create(logger) as { -readonly [Name in keyof Logger]: Logger[Name] };
  for (const level of levels)
    safe[level] = (fields: object | string, message?: string): void => {
      try {
        // Reading an error's stack is slow, and most debug lines are not written.
        if (logger[level] === noop || logger.isLevelEnabled?.(level) === false) return;
        if (typeof fields === 'string') outsideReplayedCode(() => logger[level](fields));
        // pino reads this form, but a logger that copies the fields would lose the message and the stack.
        else if (isError(fields)) safe[level]({ err: fields }, message ?? messageOf(fields));
        else
          outsideReplayedCode(() =>
            logger[level](reduceFields(fields), reduceErrorsIn(message) as string | undefined),
          );
      } catch {
        ignoreErrors(() => logger[level](stringifyFields(fields), message));
      }
    };
  safe.child = (bindings) => steadyLogger(logger.child(reduceFields(bindings)));
  return safe;
}

/** The field `err` holds a thrown value, which need not be an error. */
function reduceFields<F extends object>(fields: F): F {
  const { err } = Object(fields) as { readonly err?: unknown };
  const isOtherObject = Object(err) === err && !isError(err);
  return reduceErrorsIn(isOtherObject ? { ...fields, err: reduceError(err) } : fields) as F;
}

function ignoreErrors(body: () => void): void {
  try {
    body();
  } catch {
    // The logger itself is broken, so the error can't be reported.
  }
}

const stringifyFields = (fields: object | string): object =>
  Object.fromEntries(
    Object.entries(fields).map(([key, value]) => [key, typeof value === 'object' ? messageOf(value) : value]),
  );
