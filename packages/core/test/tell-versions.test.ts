import { expect, expectTypeOf, test } from 'vitest';
import {
  type NoRefusals,
  protocol,
  type RefusalInputs,
  refusals,
  type StandardSchema,
  tell,
  type TellSpec,
} from '../src/index.ts';
import { formatStoredName, parseStoredName } from '../src/internal/index.ts';
import { storedNameOf } from '../src/plugin/index.ts';

interface Amount {
  amount: number;
}
const Amount: StandardSchema<Amount> = {
  '~standard': { version: 1, vendor: 'test', validate: (value) => ({ value: value as Amount }) },
};
const options = { version: 2, migrate: (amount: number) => ({ amount }) };

test('a tell takes version and migrate as its last argument, with or without a schema and refusals', () => {
  const closed = refusals({ closed: undefined });
  const { messages } = protocol('shop', {
    inferred: tell(options),
    typed: tell<Amount, { closed: void }>(options),
    checked: tell(Amount, options),
    refusing: tell(undefined, closed, options),
    both: tell(Amount, closed, options),
  });
  expectTypeOf(messages.inferred).toExtend<TellSpec<Amount>>();
  expectTypeOf(messages.typed).toEqualTypeOf<TellSpec<Amount, { closed: void }, Amount, never>>();
  expectTypeOf(messages.checked).toExtend<TellSpec<Amount>>();
  expectTypeOf(messages.both).toEqualTypeOf<
    TellSpec<Amount, { closed: void } & RefusalInputs<{ closed: void }>, Amount, never>
  >();
  expect(messages).toEqual({
    inferred: { kind: 'tell', ...options },
    typed: { kind: 'tell', ...options },
    checked: { kind: 'tell', payload: Amount, ...options },
    refusing: { kind: 'tell', ...closed, ...options },
    both: { kind: 'tell', payload: Amount, ...closed, ...options },
  });
});

test('migrate must return the payload type', () => {
  const wrong = { version: 2, migrate: String };
  // @ts-expect-error a string is not an Amount
  tell<Amount>(wrong);
  // @ts-expect-error a string is not an Amount
  tell(Amount, wrong);
  // @ts-expect-error a string is not an Amount
  expect(tell(Amount, refusals<{ closed: void }>(), wrong)).toMatchObject(wrong);
});

test('a schema with a version property of its own is not taken for the options', () => {
  const schema = { ...Amount, version: 3 };
  expectTypeOf(tell(schema)).toEqualTypeOf<TellSpec<Amount, NoRefusals, Amount, never>>();
  expect(tell(schema)).toEqual({ kind: 'tell', payload: schema });
});

test('tell() rejects a version without migrate, migrate without a version, and an invalid version', () => {
  expect(() => tell({ version: 2 })).toThrow('migrate is required');
  expect(() => tell(Amount, { migrate: options.migrate })).toThrow('version must be at least 2');
  expect(() => tell({ ...options, version: 1.5 })).toThrow('version must be a whole number');
  expect(() => tell({ versoin: 2, migrate: String } as never)).toThrow('versoin is not an option');
});

test('a stored name has a version only from version 2 on', () => {
  const Shop = protocol('shop', { credit: tell(options), close: tell() });
  expect(['credit', 'close', 'constructor'].map((name) => storedNameOf(Shop, name))).toEqual([
    'credit@2',
    'close',
    'constructor',
  ]);
  for (const stored of ['credit', 'credit@2', 'refund:credit@1000000', '$delete', '', 'credit@0'])
    expect(formatStoredName(parseStoredName(stored))).toBe(stored);
});
