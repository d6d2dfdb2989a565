// Tests that describing any thrown value never throws.
import { runInNewContext } from 'node:vm';
import { type Logger, silentLogger } from '@actor/core';
import { isError, messageOf, stackOf, systemCode } from '@actor/core/plugin';
import { errorData, steadyLogger } from '@actor/core/internal';
import { describe, expect, test } from 'vitest';

const fail = (): never => {
  throw new Error('looked at');
};
const unprintable = 'an unprintable value';
const revoked = Proxy.revocable({}, {});
revoked.revoke();
const trap = (name: string): Error =>
  Object.defineProperty(new Error('no'), name, { get: fail, enumerable: true });

const thrownValues: readonly (readonly [string, unknown, string])[] = [
  ['nothing', undefined, 'undefined'],
  ['a string', 'no', 'no'],
  ['a symbol', Symbol('x'), 'Symbol(x)'],
  ['the groups of a regular expression', /(?<id>\d+)/.exec('42')?.groups, unprintable],
  ['a revoked proxy', revoked.proxy, unprintable],
  ['an error of another realm', runInNewContext("new TypeError('no')"), 'no'],
  ['an error whose message getter throws', trap('message'), unprintable],
  ['an error whose stack getter throws', trap('stack'), 'no'],
  ['an error whose code getter throws', trap('code'), 'no'],
  ['an error whose cause getter throws', trap('cause'), 'no'],
];

describe.each(thrownValues)('%s', (_, thrown, message) => {
  test('the thrown value is described without another error', () => {
    expect(messageOf(thrown)).toBe(message);
    expect(stackOf(thrown)).toEqual(expect.any(String));
    expect(errorData(thrown).message).toEqual(expect.any(String));
    expect(systemCode(thrown)).toBeUndefined();
  });

  test('the thrown value is logged even if the logger inspects it', () => {
    const lines: unknown[] = [];
    const inspectingLog = (fields: object | string): void => {
      const { err } = fields as { err: unknown };
      if (typeof err === 'object') lines.push([`${err as Error}`, JSON.stringify({ ...err })]);
      else lines.push(err);
    };
    const logger: Logger = { ...silentLogger, warn: inspectingLog, child: () => logger };
    steadyLogger(logger).child({}).warn({ err: thrown }, 'failed');
    expect(lines).toHaveLength(1);
  });
});

test('an error from another realm is recognized and keeps its name', () => {
  const error: unknown = runInNewContext("new TypeError('no')");
  expect(isError(error)).toBe(true);
  expect(errorData(error)).toMatchObject({ name: 'TypeError', message: 'no' });
});
