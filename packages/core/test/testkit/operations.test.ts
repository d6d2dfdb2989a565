import { describe, expect, test } from 'vitest';

import { ActorError } from '../../src/index.ts';
import {
  type Operation,
  OperationRecorder,
  readOperations,
  Simulation,
  writeOperations,
} from '../../src/testkit/index.ts';
import { callsOf } from '../../src/testkit/operations.ts';

const put = { process: 1, f: 'put', key: 'x', value: 5 };
const get = { process: 2, f: 'get', key: 'x' };

function recorder(): { readonly simulation: Simulation; readonly recorder: OperationRecorder } {
  const simulation = new Simulation();
  return { simulation, recorder: new OperationRecorder(simulation.runtime('client')) };
}

describe('a recorder', () => {
  test('the recorder logs an invocation and its completion, each with its time', async () => {
    const { simulation, recorder: history } = recorder();
    const open = history.invoke(put);
    await simulation.advance(3);
    open.ok();
    const [invocation, completion] = history.operations;
    expect(invocation).toMatchObject({ ...put, type: 'invoke' });
    expect(completion).toMatchObject({ process: 1, type: 'ok', f: 'put', key: 'x', value: null });
    expect((completion?.timeNs ?? 0) - (invocation?.timeNs ?? 0)).toBe(3_000_000);
  });

  test('the recorder ignores a response that arrives after the client gave up', () => {
    const { recorder: history } = recorder();
    const open = history.invoke(get);
    open.info('timeout');
    open.ok(5);
    expect(history.operations.map(({ type, value }) => [type, value])).toEqual([
      ['invoke', null],
      ['info', 'timeout'],
    ]);
  });

  test('OperationRecorder.call returns the response that it records', async () => {
    const { recorder: history } = recorder();
    expect(await history.call(get, () => Promise.resolve(5))).toBe(5);
    expect(history.operations.at(-1)).toMatchObject({ type: 'ok', value: 5 });
  });

  test.each([
    ['fail', 'with an error whose outcome is none', new ActorError('ACTOR_NOT_LEADER', 'no')],
    ['info', 'with an error whose outcome is unknown', new ActorError('ACTOR_NO_QUORUM', 'no')],
    ['info', 'with an error that has no outcome', new Error('broken')],
  ])('the recorder logs %s for a call that ends %s', async (type, _, error) => {
    const { recorder: history } = recorder();
    await expect(history.call(put, () => Promise.reject(error))).rejects.toBe(error);
    expect(history.operations.at(-1)).toMatchObject({ type });
  });
});

describe('a history', () => {
  const begun: Operation = { ...put, type: 'invoke', timeNs: 1 };
  const ended: Operation = { ...begun, type: 'ok', value: null, timeNs: 2 };
  const lines = (...operations: readonly Operation[]): string => writeOperations(operations);

  test('a history survives writing and reading', () => {
    const history = [begun, ended, { ...get, type: 'invoke', value: null, timeNs: 3 } as const];
    expect(readOperations(writeOperations(history))).toEqual(history);
    expect(readOperations('')).toEqual([]);
  });

  test('callsOf pairs each invocation with its completion', () => {
    const other: Operation = { ...begun, process: 2, timeNs: 1 };
    expect(callsOf([begun, other, { ...other, type: 'info' }, ended])).toEqual([
      { invocation: begun, completion: ended, begin: 0, end: 3 },
      { invocation: other, completion: { ...other, type: 'info' }, begin: 1, end: Infinity },
    ]);
  });

  test.each([
    ['invalid JSON', `${lines(begun)}{"process":1,`, 2, /not valid JSON/],
    ['an empty line', `\n${lines(begun)}`, 1, /not valid JSON/],
    ['a line that is not an object', 'null', 1, /not a JSON object/],
    ['a process that is not a number', lines(begun).replace('"process":1', '"process":"a"'), 1, /"process"/],
    ['an unknown type', lines(begun).replace('invoke', 'call'), 1, /"type"/],
    ['a function name that is not a string', lines(begun).replace('"f":"put"', '"f":1'), 1, /"f"/],
    ['a key that is not a string', lines(begun).replace('"key":"x"', '"key":1'), 1, /"key"/],
    ['a missing value', lines(begun).replace('"value":5,', ''), 1, /"value"/],
    ['a fractional time', lines(begun).replace('"timeNs":1', '"timeNs":1.5'), 1, /"timeNs"/],
    ['a decreasing time', lines(begun, { ...ended, timeNs: 0 }), 2, /earlier/],
    ['overlapping calls of one process', lines(begun, begun), 2, /while another is in flight/],
    ['a completion without an invocation', lines(begun, ended, ended), 3, /no pending call of "put" on "x"/],
    [
      'a completion for another function',
      lines(begun, { ...ended, f: 'get' }),
      2,
      /no pending call of "get" on "x"/,
    ],
    [
      'a completion for another key',
      lines(begun, { ...ended, key: 'y' }),
      2,
      /no pending call of "put" on "y"/,
    ],
  ])('a history with %s is rejected with the line number', (_, text, line, why) => {
    expect(() => readOperations(text)).toThrow(
      expect.objectContaining({
        code: 'ACTOR_CONFIG_INVALID',
        details: { line },
        message: expect.stringMatching(why),
      }),
    );
  });
});
