import { inspect } from 'node:util';
import { actor, ActorError, ActorSystem, ask, type Logger, protocol, silentLogger, tell } from '@actor/core';
import { steadyLogger } from '@actor/core/internal';
import { causeChain, pluginHost, reduceError, toTaggedJson } from '@actor/core/plugin';
import { afterEach, expect, test, vi } from 'vitest';

afterEach(() => void vi.restoreAllMocks());

class HttpError extends Error {
  readonly code = 'ERR_BAD_RESPONSE';
  readonly request = { authorization: 'SECRET' };

  toJSON(): object {
    return { request: 'SECRET' };
  }
}
const everything = (value: unknown): string =>
  `${inspect(value, { depth: null, showHidden: true, customInspect: false })}${JSON.stringify(value)}`;

test('a reduced error keeps its type, message, code, stack and causes', () => {
  const thrown = new HttpError('Status 500.', { cause: new TypeError('Too far.', { cause: 'a reason' }) });
  const error = reduceError(thrown);
  expect(error).toMatchObject({ message: 'Status 500.', code: 'ERR_BAD_RESPONSE', stack: thrown.stack });
  expect(error.constructor.name).toBe('HttpError');
  expect(error.cause).toEqual(new TypeError('Too far.', { cause: 'a reason' }));
});

test.each<[string, unknown]>([
  ['an error', new HttpError('no')],
  ['the cause of an ActorError', new ActorError('ACTOR_REMOTE', 'no', { cause: new HttpError('no') })],
  [
    'a detail of an ActorError',
    new ActorError('ACTOR_REMOTE', 'no', { details: { all: [new HttpError()] } }),
  ],
  [
    'an ActorError with a foreign field',
    Object.assign(new ActorError('ACTOR_REMOTE', 'no'), { a: 'SECRET' }),
  ],
  ['a refusal', new ActorError('ACTOR_REFUSED', 'no', { details: { card: 'SECRET' } })],
  ['a member of an AggregateError', new AggregateError([new HttpError('no'), { token: 'SECRET' }])],
  ['a cause that is only data', new Error('no', { cause: { token: 'SECRET' } })],
  ["a validator's error", Object.assign(new Error('no'), { errors: [{ message: 'no', input: 'SECRET' }] })],
  ['an object', { message: 'no', token: 'SECRET' }],
  ['an array', ['SECRET']],
])('%s loses its other fields', (_, thrown) => {
  expect(everything(thrown)).toContain('SECRET');
  expect(everything(reduceError(thrown))).not.toContain('SECRET');
});

test('an ActorError keeps its documented fields', () => {
  const fields = { outcome: 'unknown', retryable: false, details: { node: 'a' } } as const;
  const error = reduceError(new ActorError('ACTOR_NO_ROUTE', 'no', fields));
  expect(error).toBeInstanceOf(ActorError);
  expect(error).toMatchObject({ code: 'ACTOR_NO_ROUTE', ...fields });
});

test('cycles, endless causes, many members and long messages are cut visibly', () => {
  const cyclic = new Error('no');
  cyclic.cause = cyclic;
  expect(reduceError(cyclic).cause).toBe('[Circular]');
  const endless = (): Error => Object.defineProperty(new Error('no'), 'cause', { get: endless });
  expect(causeChain(endless()).slice(32)).toMatchObject([{ message: 'Further errors are omitted.' }]);
  const wide = (): Error =>
    Object.defineProperty(new AggregateError([]), 'errors', { get: () => Array.from({ length: 50 }, wide) });
  expect(everything(reduceError(wide())).match(/\[stack\]/g)?.length).toBeLessThan(100);
  const long = reduceError(new Error('x'.repeat(1e6)));
  expect(long.message).toMatch(/^x{32000}…$/);
  expect(long.stack).toContain('reduce-error.test.ts');
});

function recordingLogger(lines: unknown[]): Logger {
  const child = (bindings: object): Logger => (lines.push(bindings), recordingLogger(lines));
  return { ...silentLogger, warn: (...line: unknown[]) => void lines.push(line), child };
}

test('a logger gets reduced errors wherever they are in a line, and the other fields as they are', () => {
  const lines: unknown[] = [];
  const logger = steadyLogger(recordingLogger(lines)).child({ lastError: new HttpError('bound') });
  const cyclic: Record<string, unknown> = { results: [{ reason: new HttpError('nested') }] };
  cyclic['self'] = cyclic;
  const plain = { order: { id: 7 } };
  for (const fields of [
    new HttpError('alone'),
    { err: { message: 'thrown', token: 'SECRET' } },
    cyclic,
    plain,
  ])
    logger.warn(fields, 'failed');
  expect(everything(lines)).toMatch(/bound.*alone.*thrown.*nested/s);
  expect(everything(lines)).not.toContain('SECRET');
  expect((lines.at(-1) as unknown[])[0]).toBe(plain);
});

test('a logger gets reduced errors inside maps and sets', () => {
  const lines: unknown[] = [];
  const clean = new Map([['ids', new Set([7])]]);
  const byHost = new Map<unknown, unknown>([['a', new Set([new HttpError('member')])]]);
  byHost.set(new HttpError('key'), byHost);
  steadyLogger(recordingLogger(lines)).warn({ byHost, clean }, 'failed');
  expect(everything(lines)).toMatch(/Map.*Set.*member.*key/s);
  expect(everything(lines)).not.toContain('SECRET');
  expect((lines[0] as [{ clean: unknown }])[0].clean).toBe(clean);
});

test("an error inside a reply doesn't carry an object that a handler has thrown", async () => {
  const system = new ActorSystem({ logger: silentLogger });
  const Api = protocol('api', { call: ask() });
  const thrown = { message: 'Status 500.', request: { authorization: 'SECRET' } };
  const ref = system.spawn(actor(Api, { on: { call: () => Promise.reject(thrown as never) } }));
  const stored = toTaggedJson(await Promise.allSettled([ref.ask.call()]));
  expect(stored).toContain('Status 500.');
  expect(stored).not.toContain('SECRET');
  await system.stop();
});

test('a line that the logger would drop is not prepared', () => {
  const stack = vi.fn();
  const logger = steadyLogger({ ...recordingLogger([]), isLevelEnabled: () => false });
  logger.warn({ err: Object.defineProperty(new Error('no'), 'stack', { get: stack }) }, 'failed');
  expect(stack).not.toHaveBeenCalled();
});

const Gate = protocol('gate', { enter: tell(), count: ask() });

test('a system without a logger prints a failure, and only its caller gets the original error', async () => {
  const warn = vi.spyOn(console, 'warn').mockImplementation(() => {});
  const thrown = new HttpError('an empty ticket');
  const system = new ActorSystem();
  const events = system.events();
  const fail = (): never => {
    throw thrown;
  };
  const gate = system.spawn(actor(Gate, { on: { enter: fail, count: fail } }));
  gate.tell.enter();
  const error = (await gate.ask.count().catch((caught: unknown) => caught)) as Error;
  const shown: unknown[] = [system.failures()];
  await system.stop();
  for await (const event of events) shown.push(event);

  expect(error.cause).toBe(thrown);
  for (const text of [everything(warn.mock.calls), everything(shown), inspect(error, { depth: null })]) {
    expect(text).toContain('an empty ticket');
    expect(text).not.toContain('SECRET');
  }
});

test('a system without a logger prints an error that is logged in place of the fields', async () => {
  const printed = vi.spyOn(console, 'error').mockImplementation(() => {});
  await using system = new ActorSystem();
  const count = ({ log }: { log: Logger }) => log.error(new HttpError('no socket'), 'failed');
  await system.spawn(actor(Gate, { on: { enter() {}, count } })).ask.count();
  expect(everything(printed.mock.calls)).toMatch(/failed.*no socket/s);
  expect(everything(printed.mock.calls)).not.toContain('SECRET');
});

test('a plugin host without a logger prints the errors of its plugins', () => {
  const printed = vi.spyOn(console, 'error').mockImplementation(() => {});
  const transport = ({ logger }: { logger: Logger }): never => {
    logger.child({ plugin: 'mine' }).error({ err: new HttpError('no socket') }, 'failed');
    throw new Error('The test ends here.');
  };
  expect(() => pluginHost({ nodeId: 'a', clusterName: 'shop', transport })).toThrow('ends here');
  expect(everything(printed.mock.calls)).toMatch(/failed.*mine.*no socket/s);
  expect(everything(printed.mock.calls)).not.toContain('SECRET');
});
